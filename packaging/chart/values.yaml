image:
  # Where you have pushed the image. Required.
  repository: ""
  # The default is the chart's version.
  tag: ""
  # For example [{name: regcred}].
  pullSecrets: []

# Before you lower this number, run `klog cluster remove` for the last nodes.
replicas: 3
# The first nodes are also the controllers. This number cannot change after the installation.
controllers: 3

storage:
  size: 100Gi
  className: ""

# Set both secrets, or `anonymous`.
security:
  # Has tls-combined.pem (key and certificate of CN=klog-node) and ca.crt.
  tlsSecret: ""
  # Has admin-password and metrics-token.
  loginSecret: ""
  # No TLS and no logins: every pod may read, write and delete everything.
  anonymous: false

# One service for each node, for clients outside of Kubernetes. {n} is the node's number.
external:
  # For example kafka-{n}.example.com. Empty: no access from outside.
  host: ""
  # LoadBalancer, on port 9094; or NodePort, on firstNodePort + n.
  type: LoadBalancer
  firstNodePort: 30094
  annotations: {}

# Broker keys, such as `log.retention.hours: 24`. They override those of the chart; super.users adds to them.
config: {}
# Variables of the container, in Kubernetes' form. A broker key can use one as ${env:NAME}.
env: []
# The names of secrets with further files, such as a keytab. Each appears in /etc/klog/secrets/NAME.
secretFiles: []

resources:
  requests: { cpu: 500m, memory: 2Gi }

antiAffinity:
  # false lets nodes share a machine if there are too few.
  required: true
  topologyKey: kubernetes.io/hostname
nodeSelector: {}
tolerations: []
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
