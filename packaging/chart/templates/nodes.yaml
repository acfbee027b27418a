{{- include "klog.check" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "klog.labels" . }}
  annotations: { klog/controllers: {{ quote .Values.controllers }} }
spec:
  serviceName: {{ .Release.Name }}-nodes
  replicas: {{ .Values.replicas }}
  # The first start waits for all controllers. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "klog.labels" . }}
  template:
    metadata:
      labels: {{ include "klog.labels" . }}
      annotations:
        klog/config: {{ include (print .Template.BasePath "/config.yaml") . | sha256sum | quote }}
        {{- if .Values.security.anonymous }}
        prometheus.io/scrape: "true"
        prometheus.io/port: "9644"
        {{- end }}
        {{- range $key, $value := .Values.podAnnotations }}
        {{ $key }}: {{ quote $value }}
        {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 300
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      securityContext: {{ toJson .Values.podSecurityContext }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity:
        podAntiAffinity:
          {{- $term := printf "{ topologyKey: %s, labelSelector: { matchLabels: %s } }" .Values.antiAffinity.topologyKey (include "klog.labels" .) }}
          {{- if .Values.antiAffinity.required }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: {{ $term }} }]
          {{- end }}
      containers:
        - name: klog
          image: "{{ required "set image.repository" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          command: [bash, /etc/klog/config/start]
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_HOST, value: "$(POD_NAME).{{ include "klog.domain" . }}" }
            - { name: KLOG_BOOTSTRAP_SERVERS, value: "$(POD_HOST):11092" }
            - { name: KLOG_PROFILE, value: node }
            - { name: XDG_CONFIG_HOME, value: /etc }
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - { name: clients, containerPort: 9092 }
            - { name: metrics, containerPort: 9644 }
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
          # The port is open during a recovery, and with a failed disk: a restart helps with neither.
          livenessProbe:
            tcpSocket: { port: metrics }
            failureThreshold: 6
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/kafka/data }
            - { name: tmp, mountPath: /tmp }
            - { name: config, mountPath: /etc/klog/config }
            - { name: config, mountPath: /etc/klog/profiles }
            {{- range $at, $name := .Values.secretFiles }}
            - { name: secret-{{ $at }}, mountPath: /etc/klog/secrets/{{ $name }} }
            {{- end }}
            {{- if not .Values.security.anonymous }}
            - { name: tls, mountPath: /etc/klog/tls }
            - { name: logins, mountPath: /etc/klog/logins }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        - { name: config, configMap: { name: {{ .Release.Name }} } }
        {{- range $at, $name := .Values.secretFiles }}
        - { name: secret-{{ $at }}, secret: { secretName: {{ $name }}, defaultMode: 0440 } }
        {{- end }}
        {{- if not .Values.security.anonymous }}
        - { name: tls, secret: { secretName: {{ .Values.security.tlsSecret }}, defaultMode: 0440 } }
        - { name: logins, secret: { secretName: {{ .Values.security.loginSecret }}, defaultMode: 0440 } }
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.storage.size }} } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "klog.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "klog.labels" . }}
