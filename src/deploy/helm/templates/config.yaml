{{- if and (hasSuffix "%" .Values.maxMemory) (not (dig "limits" "memory" "" .Values.resources)) }}
{{- fail "maxMemory is a share of the container's memory limit. Set resources.limits.memory, or give maxMemory a size." }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kv.name" . }}
  labels: {{- include "kv.labels" . | nindent 4 }}
data:
  kv.conf: |
    {{- include "kv.conf" . | nindent 4 }}
  # A separate file, so that changing the number of nodes does not restart the running pods.
  nodes.conf: |
    bootstrap-expect {{ .Values.nodes }}
    join {{ include "kv.addresses" . }}
  {{- if .Values.zones.label }}
  zone.mjs: |
    {{- .Files.Get "zone.mjs" | nindent 4 }}
  {{- end }}
