# Gives each pod a DNS name.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kv.name" . }}-nodes
  labels: {{- include "kv.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  # The data-log node needs a name in the same domain, which the nodes' certificate covers.
  selector: {{- include (ternary "kv.labels" "kv.nodeLabels" .Values.dataLog.enabled) . | nindent 4 }}
  ports:
    - {name: cluster, port: 7379}
    - {name: peer, port: 17379}
    - {name: admin, port: 9121}
---
# For applications. Any ready node serves every database.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kv.name" . }}
  labels: {{- include "kv.labels" . | nindent 4 }}
spec:
  selector: {{- include "kv.nodeLabels" . | nindent 4 }}
  ports:
    - {name: standalone, port: 6379}
    - {name: cluster, port: 7379}
{{- if .Values.sentinel.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kv.name" . }}-sentinel
  labels: {{- include "kv.labels" . | nindent 4 }}
spec:
  selector: {{- include "kv.nodeLabels" . | nindent 4 }}
  ports:
    - {name: sentinel, port: 26379}
{{- end }}
