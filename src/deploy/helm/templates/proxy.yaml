{{- if .Values.proxy.enabled }}
{{- $name := printf "%s-proxy" (include "kv.name" .) }}
{{- if ne (empty .Values.tls.secretName) (empty .Values.proxy.tlsSecretName) }}
{{- fail "Set both tls.secretName and proxy.tlsSecretName, or neither: the proxy has a certificate of its own, from the same CA as the nodes." }}
{{- end }}
{{- $scheme := ternary "HTTP" "HTTPS" (empty .Values.tls.secretName) }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "kv.labels" . | nindent 4 }}
spec:
  selector: {{- include "kv.proxyLabels" . | nindent 4 }}
  ports:
    - {name: proxy, port: 6379}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "kv.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.proxy.replicas }}
  selector:
    matchLabels: {{- include "kv.proxyLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kv.proxyLabels" . | nindent 8 }}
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
                  matchLabels: {{- include "kv.proxyLabels" . | nindent 20 }}
      containers:
        - name: proxy
          {{- include "kv.containerSettings" . | nindent 10 }}
          args:
            - proxy
            - --host=0.0.0.0
            - --admin-host=0.0.0.0
            - --admin-port=9121
            {{- with .Values.proxy.onUnknownOutcome }}
            - --on-unknown-outcome={{ . }}
            {{- end }}
            {{- if .Values.tls.secretName }}
            - --ca=/etc/kv/tls/ca.crt
            - --tls-ca=/etc/kv/tls/ca.crt
            - --tls-cert=/etc/kv/tls/tls.crt
            - --tls-key=/etc/kv/tls/tls.key
            - --tls-only
            {{- end }}
          env:
            # The first pods are enough to find the others, so a change of `nodes` restarts no proxy.
            - name: KV_NODE
              value: '{{ range $i := until (min 3 .Values.nodes | int) }}{{ if $i }},{{ end }}{{ include "kv.name" $ }}-{{ $i }}.{{ include "kv.domain" $ }}:6379{{ end }}'
            - {name: KV_USER, value: {{ .Values.proxy.user | quote }}}
            - name: KV_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ include "kv.authSecret" . }}, key: {{ .Values.proxy.passwordKey }}}}
          ports:
            - {name: proxy, containerPort: 6379}
            - {name: admin, containerPort: 9121}
          readinessProbe:
            httpGet: {path: /readyz, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /livez, port: admin, scheme: {{ $scheme }}}
            timeoutSeconds: 5
          # The service must stop sending clients before the proxy stops accepting them.
          lifecycle:
            preStop: {exec: {command: [sleep, '5']}}
          resources: {{ toJson .Values.proxy.resources }}
      {{- with .Values.proxy.tlsSecretName }}
          volumeMounts:
            - {name: tls, mountPath: /etc/kv/tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: {{ . }}, defaultMode: 0440}
      {{- end }}
{{- end }}
