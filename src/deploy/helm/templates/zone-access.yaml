{{- if .Values.zones.label }}
{{- $role := printf "%s-%s-zone" .Release.Namespace (include "kv.name" .) }}
# Lets the init container read the labels of its machine.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "kv.name" . }}
  labels: {{- include "kv.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  labels: {{- include "kv.labels" . | nindent 4 }}
rules:
  - {apiGroups: [''], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  labels: {{- include "kv.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "kv.name" . }}, namespace: {{ .Release.Namespace | quote }}}
{{- end }}
