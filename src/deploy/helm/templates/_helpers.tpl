{{/* The name of the StatefulSet. It leaves room for the suffixes of a CronJob's pods. */}}
{{- define "kv.name" -}}
{{- ternary .Release.Name (printf "%s-kv" .Release.Name) (contains "kv" .Release.Name) | trunc 45 | trimSuffix "-" -}}
{{- end }}

{{/* What follows a pod's name in its DNS name. */}}
{{- define "kv.domain" -}}
{{ include "kv.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The cluster ports of all pods, with commas. */}}
{{- define "kv.addresses" -}}
{{- range $i := until (int .Values.nodes) }}{{ if $i }},{{ end }}{{ include "kv.name" $ }}-{{ $i }}.{{ include "kv.domain" $ }}:7379{{ end -}}
{{- end }}

{{- define "kv.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "kv.authSecret" -}}
{{ .Values.auth.secretName | default (include "kv.name" .) }}
{{- end }}

{{- define "kv.labels" -}}
app.kubernetes.io/name: kv
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the nodes, and not the pods of backups. */}}
{{- define "kv.nodeLabels" -}}
{{ include "kv.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "kv.proxyLabels" -}}
{{ include "kv.labels" . }}
app.kubernetes.io/component: proxy
{{- end }}

{{- define "kv.logLabels" -}}
{{ include "kv.labels" . }}
app.kubernetes.io/component: log
{{- end }}

{{- define "kv.podSettings" -}}
# Otherwise Kubernetes sets KV_* variables for each service whose name starts with kv.
enableServiceLinks: false
# The image runs as user 1000, who must be able to write to a new volume.
securityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "kv.containerSettings" -}}
image: {{ include "kv.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* A change of this text restarts the pods, one after the other. */}}
{{- define "kv.conf" -}}
bind *
cluster-enabled yes
port 7379
standalone-port 6379
admin-host 0.0.0.0
admin-port 9121
data-dir /data/node
replicas {{ .Values.bucketReplicas }}
fsync {{ .Values.fsync }}
{{- if ne (toString .Values.spreadDatabase) "" }}
spread {{ .Values.spreadDatabase }}
{{- end }}
maxmemory {{ .Values.maxMemory }}
maxmemory-policy {{ .Values.maxMemoryPolicy }}
secret-file /etc/kv/auth/secret
{{- if .Values.users.secretName }}
aclfile /etc/kv/users/users.acl
{{- end }}
{{- if .Values.tls.secretName }}
tls-cert /etc/kv/tls/tls.crt
tls-key /etc/kv/tls/tls.key
tls-ca /etc/kv/tls/ca.crt
tls-only yes
{{- end }}
{{- if .Values.sentinel.enabled }}
sentinel-port 26379
replica-port 6380
sentinel-name {{ .Values.sentinel.masterName }}
{{- with .Values.sentinel.passwordKey }}
sentinel-password-file /etc/kv/auth/{{ . }}
{{- end }}
{{- end }}
{{- if .Values.zones.label }}
include /etc/kv/zone/zone.conf
{{- end }}
include /etc/kv/config/nodes.conf
{{ .Values.config }}
{{- end }}
