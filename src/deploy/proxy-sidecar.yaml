# An application with `kv proxy` in its pod, for the cluster of kubernetes.yaml.
# With the Helm chart, the cluster's service is kv:6379.
# The application connects to 127.0.0.1:6379, and the proxy hides node failures from it.
# Sidecar containers need Kubernetes 1.29.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: app
spec:
  selector:
    matchLabels: {app: app}
  template:
    metadata:
      labels: {app: app}
    spec:
      initContainers:
        # The proxy starts before the application, and stops after it.
        - name: kv-proxy
          restartPolicy: Always
          image: kv:0.10.0
          args: [proxy, --node, 'kv-standalone:6379', --admin-host, 0.0.0.0, --admin-port, '9121']
          env:
            # The proxy's own login reads no keys, so it is safer to set KV_USER to a user
            # that has only +kvbatch|nodes +kvbatch|tunnel.
            - name: KV_PASSWORD
              valueFrom: {secretKeyRef: {name: kv, key: password}}
          startupProbe:
            httpGet: {path: /livez, port: 9121}
            periodSeconds: 1
            failureThreshold: 30
          livenessProbe:
            httpGet: {path: /livez, port: 9121}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
      containers:
        - name: app
          image: your-application
          env:
            - {name: REDIS_URL, value: 'redis://127.0.0.1:6379/0'}
            - name: REDIS_PASSWORD
              valueFrom: {secretKeyRef: {name: kv, key: password}}
