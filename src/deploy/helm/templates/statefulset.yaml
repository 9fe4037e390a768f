{{- $scheme := ternary "HTTP" "HTTPS" (empty .Values.tls.secretName) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "kv.name" . }}
  labels: {{- include "kv.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "kv.name" . }}-nodes
  replicas: {{ .Values.nodes }}
  # No node is ready before the others run, so all must start at once. Updates still go one by one.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "kv.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kv.nodeLabels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "kv.conf" . | sha256sum | quote }}
        kubectl.kubernetes.io/default-container: kv
        prometheus.io/scrape: 'true'
        prometheus.io/port: '9121'
        prometheus.io/scheme: {{ lower $scheme }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "kv.podSettings" . | nindent 6 }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "kv.nodeLabels" . | nindent 20 }}
      {{- if .Values.zones.label }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: {{ .Values.zones.label }}
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "kv.nodeLabels" . | nindent 14 }}
      serviceAccountName: {{ include "kv.name" . }}
      initContainers:
        - name: zone
          {{- include "kv.containerSettings" . | nindent 10 }}
          command: [node, /etc/kv/config/zone.mjs]
          args: ['$(MACHINE)', {{ .Values.zones.label | quote }}, /etc/kv/api/token, /etc/kv/zone/zone.conf]
          env:
            - name: MACHINE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - {name: NODE_EXTRA_CA_CERTS, value: /etc/kv/api/ca.crt}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: config, mountPath: /etc/kv/config, readOnly: true}
            - {name: api, mountPath: /etc/kv/api, readOnly: true}
            - {name: zone, mountPath: /etc/kv/zone}
      {{- end }}
      containers:
        - name: kv
          {{- include "kv.containerSettings" . | nindent 10 }}
          args: [node, start, --config, /etc/kv/config/kv.conf]
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: KV_ANNOUNCE, value: '$(POD).{{ include "kv.domain" . }}'}
            {{- if not .Values.zones.label }}
            - name: KV_ZONE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            {{- end }}
            {{- if and (gt (int .Values.bucketReplicas) 0) (ne .Values.fsync "no") }}
            # A variable, not a directive, so that the chart can also start kv 0.7.
            - {name: KV_ON_STOP, value: restart}
            {{- end }}
            # KV_NODE and KV_CA are for commands such as `kubectl exec POD -- kv cluster check`.
            - {name: KV_NODE, value: '$(KV_ANNOUNCE):7379'}
            - name: KV_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ include "kv.authSecret" . }}, key: password}}
            {{- if .Values.tls.secretName }}
            - {name: KV_CA, value: /etc/kv/tls/ca.crt}
            {{- end }}
          ports:
            - {name: standalone, containerPort: 6379}
            - {name: cluster, containerPort: 7379}
            - {name: peer, containerPort: 17379}
            - {name: admin, containerPort: 9121}
            {{- if .Values.sentinel.enabled }}
            - {name: sentinel, containerPort: 26379}
            - {name: replica, containerPort: 6380}
            {{- end }}
          # A node may take an hour to load its data.
          startupProbe:
            httpGet: {path: /livez, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 720
          # A restarted node is ready when all buckets have their replicas, so an update never stops the last copy.
          readinessProbe:
            httpGet: {path: /readyz, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet: {path: /livez, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/kv/config, readOnly: true}
            - {name: auth, mountPath: /etc/kv/auth, readOnly: true}
            {{- if .Values.users.secretName }}
            - {name: users, mountPath: /etc/kv/users, readOnly: true}
            {{- end }}
            {{- if .Values.tls.secretName }}
            - {name: tls, mountPath: /etc/kv/tls, readOnly: true}
            {{- end }}
            {{- if .Values.zones.label }}
            - {name: zone, mountPath: /etc/kv/zone, readOnly: true}
            {{- end }}
      volumes:
        # For commands such as `kubectl exec POD -- kv export`.
        - {name: tmp, emptyDir: {}}
        - name: config
          configMap: {name: {{ include "kv.name" . }}}
        - name: auth
          secret: {secretName: {{ include "kv.authSecret" . }}, defaultMode: 0440}
        {{- with .Values.users.secretName }}
        - name: users
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.tls.secretName }}
        - name: tls
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
        {{- if .Values.zones.label }}
        - name: zone
          emptyDir: {}
        # Only the init container gets a token.
        - name: api
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap: {name: kube-root-ca.crt}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
