{{- if .Values.backup.enabled }}
{{- $name := printf "%s-backup" (include "kv.name" .) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels: {{- include "kv.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        metadata:
          labels:
            {{- include "kv.labels" . | nindent 12 }}
            app.kubernetes.io/component: backup
        spec:
          {{- include "kv.podSettings" . | nindent 10 }}
          automountServiceAccountToken: false
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "kv.containerSettings" . | nindent 14 }}
              command: [sh, -ec]
              args:
                - |
                  cd /backups
                  [ -z "$RESTORE" ] || exec kv restore "$RESTORE"
                  kv backup "kv-`date -u +%Y%m%dT%H%M%SZ`.backup"
                  ls -r kv-*.backup | tail -n +{{ add1 .Values.backup.keep }} | xargs -r rm
                  ls kv-*.backup
              env:
                - {name: KV_NODE, value: {{ include "kv.addresses" . | quote }}}
                - {name: KV_USER, value: {{ .Values.backup.user | quote }}}
                - name: KV_PASSWORD
                  valueFrom: {secretKeyRef: {name: {{ include "kv.authSecret" . }}, key: {{ .Values.backup.passwordKey }}}}
                {{- if .Values.tls.secretName }}
                - {name: KV_CA, value: /etc/kv/tls/ca.crt}
                {{- end }}
              resources: {{ toJson .Values.backup.resources }}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: tmp, mountPath: /tmp}
                {{- if .Values.tls.secretName }}
                - {name: tls, mountPath: /etc/kv/tls, readOnly: true}
                {{- end }}
          volumes:
            - {name: tmp, emptyDir: {}}
            - name: backups
              persistentVolumeClaim: {claimName: {{ .Values.backup.claimName | default $name }}}
            {{- with .Values.tls.secretName }}
            - name: tls
              secret: {secretName: {{ . }}, items: [{key: ca.crt, path: ca.crt}]}
            {{- end }}
{{- if not .Values.backup.claimName }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  labels: {{- include "kv.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.backup.className }}
  storageClassName: {{ . }}
  {{- end }}
  resources:
    requests: {storage: {{ .Values.backup.size }}}
{{- end }}
{{- end }}
