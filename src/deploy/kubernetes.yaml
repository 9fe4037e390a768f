# Three nodes without Helm. The chart in helm/ adds TLS, users, Sentinel, zones and backups.
# Create the password and the cluster secret first:
#   kubectl create secret generic kv --from-literal=password="$(openssl rand -base64 24)" --from-literal=secret="$(openssl rand -base64 24)"
#   kubectl apply -f src/deploy/kubernetes.yaml
apiVersion: v1
kind: Service
metadata:
  name: kv
  labels: {app: kv}
spec:
  clusterIP: None
  # Nodes find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {app: kv}
  ports:
    - {name: client, port: 7379}
    - {name: peer, port: 17379}
    - {name: admin, port: 9121}
---
# For applications that expect one Redis server.
apiVersion: v1
kind: Service
metadata:
  name: kv-standalone
  labels: {app: kv}
spec:
  selector: {app: kv}
  ports:
    - {name: standalone, port: 6379}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kv
spec:
  # Evict only one pod at a time, because a bucket has two copies.
  maxUnavailable: 1
  selector:
    matchLabels: {app: kv}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kv
spec:
  serviceName: kv
  replicas: 3
  # No node is ready before the others run, so all must start at once. Updates still go one by one.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: kv}
  template:
    metadata:
      labels: {app: kv}
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '9121'
    spec:
      # On SIGTERM the node hands its buckets over. The pod must not be killed before that is done.
      terminationGracePeriodSeconds: 600
      # The image runs as user 1000, who must be able to write to a new volume.
      securityContext:
        {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, fsGroupChangePolicy: OnRootMismatch}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: kv}
      containers:
        - name: kv
          image: kv:0.10.0
          env:
            - name: KV_ANNOUNCE
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            # Pods on one machine must not hold all copies of a bucket.
            - name: KV_ZONE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - {name: KV_HOST, value: 0.0.0.0}
            - {name: KV_STANDALONE_PORT, value: '6379'}
            - {name: KV_ADMIN_HOST, value: 0.0.0.0}
            - {name: KV_ADMIN_PORT, value: '9121'}
            - {name: KV_DATA_DIR, value: /data/node}
            - {name: KV_SAVE_FILE, value: /data/kv.save}
            - {name: KV_MAX_MEMORY, value: 60%}
            # Before you remove a pod by scaling down, run:
            #   kubectl exec POD -- kv exec --password-file /etc/kv/password CONFIG SET on-stop leave
            - {name: KV_ON_STOP, value: restart}
            - {name: KV_PASSWORD_FILE, value: /etc/kv/password}
            - {name: KV_SECRET_FILE, value: /etc/kv/secret}
          args: [node, start, --bootstrap-expect, '3', --join, 'kv-0.kv:7379,kv-1.kv:7379,kv-2.kv:7379']
          ports:
            - {name: standalone, containerPort: 6379}
            - {name: client, containerPort: 7379}
            - {name: peer, containerPort: 17379}
            - {name: admin, containerPort: 9121}
          # A node may take an hour to load its data.
          startupProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 5
            failureThreshold: 720
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: '1', memory: 4Gi}
            limits: {memory: 4Gi}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: keys, mountPath: /etc/kv, readOnly: true}
      volumes:
        - name: keys
          secret: {secretName: kv, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
# Proxies as a service: they hide node failures from their clients. A client still notices when its proxy fails.
# To avoid that too, see proxy-sidecar.yaml.
apiVersion: v1
kind: Service
metadata:
  name: kv-proxy
  labels: {app: kv-proxy}
spec:
  selector: {app: kv-proxy}
  ports:
    - {name: proxy, port: 6379}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kv-proxy
spec:
  replicas: 2
  selector:
    matchLabels: {app: kv-proxy}
  template:
    metadata:
      labels: {app: kv-proxy}
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '9121'
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000}
      containers:
        - name: proxy
          image: kv:0.10.0
          args: [proxy, --node, 'kv-standalone:6379', --host, 0.0.0.0, --admin-host, 0.0.0.0, --admin-port, '9121']
          env:
            - name: KV_PASSWORD
              valueFrom: {secretKeyRef: {name: kv, key: password}}
          ports:
            - {name: proxy, containerPort: 6379}
            - {name: admin, containerPort: 9121}
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /livez, port: admin}
          # The service must stop sending clients before the proxy stops accepting them.
          lifecycle:
            preStop: {exec: {command: [sleep, '5']}}
          resources:
            requests: {cpu: 250m, memory: 128Mi}
