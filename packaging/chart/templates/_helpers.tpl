{{- define "klog.labels" -}}
{ app.kubernetes.io/name: klog, app.kubernetes.io/instance: {{ quote .Release.Name }} }
{{- end }}

{{- define "klog.domain" -}}
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "klog.check" }}
{{- $security := .Values.security }}
{{- if ne (len (compact (list $security.tlsSecret $security.loginSecret))) (ternary 0 2 $security.anonymous) }}
{{- fail "set either security.tlsSecret and security.loginSecret, or security.anonymous=true" }}
{{- end }}
{{- if and .Values.external.host $security.anonymous }}
{{- fail "external.host needs TLS and logins" }}
{{- end }}
{{- if not (has .Values.external.type (list "LoadBalancer" "NodePort")) }}
{{- fail "external.type must be LoadBalancer or NodePort" }}
{{- end }}
{{- if and .Values.external.host (eq .Values.external.type "LoadBalancer") (not (contains "{n}" .Values.external.host)) }}
{{- fail "external.host needs {n}: each node has its own load balancer" }}
{{- end }}
{{- if or (ne (mod .Values.controllers 2) 1) (lt (int .Values.replicas) (int .Values.controllers)) }}
{{- fail "controllers must be odd, and at most replicas" }}
{{- end }}
{{- $known := list "image" "replicas" "controllers" "storage" "security" "external" "config" "env" "secretFiles" "resources" "antiAffinity" "nodeSelector" "tolerations" "podAnnotations" "podSecurityContext" "global" "enabled" }}
{{- range keys .Values }}
{{- if not (has . $known) }}
{{- fail (printf "the chart has no value %s; `helm show values` lists the values" .) }}
{{- end }}
{{- end }}
{{- $nested := dict "image" "repository tag pullSecrets" "storage" "size className" "security" "tlsSecret loginSecret anonymous" "external" "host type firstNodePort annotations" "antiAffinity" "required topologyKey" }}
{{- range $section, $names := $nested }}
{{- range keys (get $.Values $section) }}
{{- if not (has . (splitList " " $names)) }}
{{- fail (printf "the chart has no value %s.%s, only: %s" $section . $names) }}
{{- end }}
{{- end }}
{{- end }}
{{- if contains ":" .Values.external.host }}
{{- fail "external.host takes no port" }}
{{- end }}
{{- range $key, $value := .Values.config }}
{{- if kindIs "map" $value }}
{{- fail (printf "config.%s is nested; with --set, escape the dots: 'config.log\\.retention\\.hours=24'" $key) }}
{{- end }}
{{- if and (kindIs "float64" $value) (ge $value 9e15) }}
{{- fail (printf "put config.%s in quotes: Helm rounds such a large number" $key) }}
{{- end }}
{{- if has $key (list "log.dirs" "log.dir" "metadata.log.dir" "node.id" "broker.id" "process.roles") }}
{{- fail (printf "config cannot set %s: each pod has its node's id and data on its volume" $key) }}
{{- end }}
{{- end }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | dig "metadata" "annotations" "klog/controllers" "" }}
{{- if and $installed (ne $installed (toString .Values.controllers)) }}
{{- fail (printf "controllers cannot change: the cluster has %s" $installed) }}
{{- end }}
{{- end }}

{{/* The broker keys. The start script sets the variables. */}}
{{- define "klog.config" }}
{{- $servers := list }}
{{- range until (int .Values.controllers) }}
{{- $servers = append $servers (printf "%s-%d.%s:10092" $.Release.Name . (include "klog.domain" $)) }}
{{- end }}
node.id: ${env:NODE}
process.roles: ${env:ROLES}
listeners: ${env:LISTENERS}
advertised.listeners: ${env:ADVERTISED}
controller.quorum.auto.join.enable: ${env:VOTES}
controller.quorum.bootstrap.servers: {{ join "," $servers }}
controller.listener.names: CONTROLLER
inter.broker.listener.name: NODES
log.dirs: /var/lib/kafka/data/klog
default.replication.factor: {{ min 3 .Values.controllers }}
min.insync.replicas: {{ min 2 .Values.controllers }}
klog.metrics.listener: 0.0.0.0:9644
{{- if .Values.security.anonymous }}
listener.security.protocol.map: CLIENTS:PLAINTEXT,NODES:PLAINTEXT,CONTROLLER:PLAINTEXT
klog.allow.anonymous.listeners: true
{{- else }}
listener.security.protocol.map: CLIENTS:SASL_SSL,EXTERNAL:SASL_SSL,NODES:SSL,CONTROLLER:SSL
ssl.keystore.location: /etc/klog/tls/tls-combined.pem
ssl.truststore.location: /etc/klog/tls/ca.crt
listener.name.controller.ssl.client.auth: required
listener.name.nodes.ssl.client.auth: required
sasl.enabled.mechanisms: PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
{{- range compact (list "clients" (and .Values.external.host "external")) }}
listener.name.{{ . }}.plain.sasl.jaas.config: org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="${dir:/etc/klog/logins:admin-password}";
{{- end }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: {{ list "User:admin" "User:CN=klog-node" (get .Values.config "super.users") | compact | join ";" | quote }}
klog.metrics.ssl.listener: CLIENTS
klog.metrics.token.file: /etc/klog/logins/metrics-token
{{- end }}
{{- end }}
