{{- if .Values.dataLog.enabled }}
{{- $scheme := ternary "HTTP" "HTTPS" (empty .Values.tls.secretName) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "kv.name" . }}-log
  labels: {{- include "kv.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "kv.name" . }}-nodes
  replicas: 1
  selector:
    matchLabels: {{- include "kv.logLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kv.logLabels" . | nindent 8 }}
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '9121'
        prometheus.io/scheme: {{ lower $scheme }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "kv.podSettings" . | nindent 6 }}
      automountServiceAccountToken: false
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "kv.nodeLabels" . | nindent 20 }}
      containers:
        - name: log
          {{- include "kv.containerSettings" . | nindent 10 }}
          args:
            - log
            - start
            - --dir=/data/log
            - --host=0.0.0.0
            - --port=7379
            - --announce=$(POD).{{ include "kv.domain" . }}
            - --join={{ include "kv.addresses" . }}
            - --admin-host=0.0.0.0
            - --admin-port=9121
            - --password-file=/etc/kv/auth/password
            - --secret-file=/etc/kv/auth/secret
            - --log-ack={{ .Values.dataLog.ack }}
            - --keep-days={{ .Values.dataLog.keepDays }}
            - --compress
            {{- with .Values.dataLog.keepBytes }}
            - --keep-bytes={{ . }}
            {{- end }}
            {{- if .Values.tls.secretName }}
            - --tls-cert=/etc/kv/tls/tls.crt
            - --tls-key=/etc/kv/tls/tls.key
            - --tls-ca=/etc/kv/tls/ca.crt
            - --tls-only
            {{- end }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # These are for commands such as `kubectl exec POD -- kv restore /data/log`.
            - {name: KV_NODE, value: {{ include "kv.addresses" . | quote }}}
            - name: KV_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ include "kv.authSecret" . }}, key: password}}
            {{- if .Values.tls.secretName }}
            - {name: KV_CA, value: /etc/kv/tls/ca.crt}
            {{- end }}
          ports:
            - {name: cluster, containerPort: 7379}
            - {name: peer, containerPort: 17379}
            - {name: admin, containerPort: 9121}
          readinessProbe:
            httpGet: {path: /readyz, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet: {path: /livez, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 30
          resources: {{ toJson .Values.dataLog.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: auth, mountPath: /etc/kv/auth, readOnly: true}
            {{- if .Values.tls.secretName }}
            - {name: tls, mountPath: /etc/kv/tls, readOnly: true}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: auth
          secret: {secretName: {{ include "kv.authSecret" . }}, defaultMode: 0440}
        {{- with .Values.tls.secretName }}
        - name: tls
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.dataLog.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.dataLog.size }}}
{{- end }}
