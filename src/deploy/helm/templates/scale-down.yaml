{{- /* Kubernetes sends SIGTERM both to restart a pod and to remove it.
Before an upgrade removes pods, this job sets them to leave the cluster when they stop. */ -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "kv.name" . }}-scale-down
  labels: {{- include "kv.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  template:
    metadata:
      labels: {{- include "kv.labels" . | nindent 8 }}
    spec:
      {{- include "kv.podSettings" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      containers:
        - name: scale-down
          {{- include "kv.containerSettings" . | nindent 10 }}
          command: [sh, -c]
          # The surplus pods have the highest numbers. The search ends after three in a row do not answer.
          args:
            - |
              i={{ .Values.nodes }} missed=0
              while [ $missed -lt 3 ]; do
                pod={{ include "kv.name" . }}-$i.{{ include "kv.domain" . }}:7379
                if kv exec --node $pod CONFIG SET on-stop leave; then missed=0; else missed=`expr $missed + 1`; fi
                i=`expr $i + 1`
              done
          env:
            - name: KV_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ include "kv.authSecret" . }}, key: password}}
            {{- if .Values.tls.secretName }}
            - {name: KV_CA, value: /etc/kv/tls/ca.crt}
          volumeMounts:
            - {name: tls, mountPath: /etc/kv/tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: {{ .Values.tls.secretName }}, items: [{key: ca.crt, path: ca.crt}]}
            {{- end }}
