# The bootstrap address for clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "klog.labels" . }}
spec:
  selector: {{ include "klog.labels" . }}
  ports: [{ name: clients, port: 9092 }]
---
# The nodes need each other's names to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{ include "klog.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "klog.labels" . }}
  ports:
    - { name: clients, port: 9092 }
    - { name: controller, port: 10092 }
    - { name: nodes, port: 11092 }
    - { name: metrics, port: 9644 }
{{- $external := .Values.external }}
{{- if $external.host }}
{{- range until (int .Values.replicas) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ . }}-external
  labels: {{ include "klog.labels" $ }}
  annotations: {{ toJson $external.annotations | replace "{n}" (toString .) }}
spec:
  type: {{ $external.type }}
  # A node may lead some partitions while others catch up.
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: {{ $.Release.Name }}-{{ . }} }
  ports:
    - name: external
      port: 9094
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort . }}
      {{- end }}
{{- end }}
{{- end }}
