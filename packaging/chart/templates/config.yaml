{{- /* Nothing here depends on `replicas`, so growing and shrinking restart no node. */ -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "klog.labels" . }}
data:
  klog.yaml: |
    {{- range $key, $value := mergeOverwrite (include "klog.config" . | fromYaml) (omit .Values.config (ternary "" "super.users" .Values.security.anonymous)) }}
    {{ $key }}: {{ toJson $value }}
    {{- end }}
  start: |
    set -aeu
    NODE=${POD_HOST%%.*}
    NODE=${NODE##*-}
    ROLES=broker VOTES=false
    LISTENERS=CLIENTS://:9092,NODES://:11092
    ADVERTISED=CLIENTS://$POD_HOST:9092,NODES://$POD_HOST:11092
    if ((NODE < {{ .Values.controllers }})); then
        ROLES+=,controller VOTES=true
        LISTENERS+=,CONTROLLER://:10092
        ADVERTISED+=,CONTROLLER://$POD_HOST:10092
    fi
    {{- with .Values.external }}
    {{- if .host }}
    LISTENERS+=,EXTERNAL://:9094
    ADVERTISED+=,EXTERNAL://{{ replace "{n}" "${NODE}" .host }}:{{ if eq .type "NodePort" }}$(({{ .firstNodePort }} + NODE)){{ else }}9094{{ end }}
    {{- end }}
    {{- end }}
    exec klog serve --config /etc/klog/config/klog.yaml
  # The profile for commands in a pod.
  node.properties: |
    {{- if .Values.security.anonymous }}
    security.protocol=PLAINTEXT
    {{- else }}
    security.protocol=SSL
    ssl.keystore.location=/etc/klog/tls/tls-combined.pem
    ssl.truststore.location=/etc/klog/tls/ca.crt
    {{- end }}
