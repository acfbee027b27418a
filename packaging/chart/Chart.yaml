apiVersion: v2
name: klog
description: A cluster of klog, a Kafka-compatible broker
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.25.0-0"
