# Three nodes. What clients need, and what nodes need to know to be let in, is in a secret of yours:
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
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kv
spec:
  # One at a time: a bucket has two copies.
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
  # All may start at once: after an outage of all none is ready before a majority is back, and would wait for the one before it for ever. At the first
  # start kv-0 founds the cluster, and the others try until it is there. Updates go one by one all the same.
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
      # SIGTERM hands the buckets over; until that is done the pod must not be killed.
      terminationGracePeriodSeconds: 600
      # The node runs as user 1000, to whom a new volume does not belong.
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
          image: kv:0.7.0
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            # The machine: pods on the same one are not to have all copies of a bucket.
            - name: MACHINE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          # `exec`: the node is process 1, so that SIGTERM reaches it. kv-0 founds the cluster at its first start, unless another node answers
          # (exit code 5 is that none does): then its disk is new, and the cluster is not.
          command: ['sh', '-c']
          args:
            - >-
              join="--join kv-0.kv:7379,kv-1.kv:7379,kv-2.kv:7379";
              if [ "$POD" = kv-0 ] && [ ! -e /data/member ]; then
              node /kv/bin/run.js cluster status --node kv-1.kv:7379,kv-2.kv:7379 --password-file /etc/kv/password >/dev/null 2>&1;
              [ $? -ne 5 ] || join=; fi;
              touch /data/member;
              exec node /kv/bin/run.js node start --host 0.0.0.0 --announce "$POD_IP" --zone "$MACHINE" --data-dir /data/node --save-file /data/kv.save
              --password-file /etc/kv/password --secret-file /etc/kv/secret --admin-host 0.0.0.0 --admin-port 9121 $join
          ports:
            - {name: client, containerPort: 7379}
            - {name: peer, containerPort: 17379}
            - {name: admin, containerPort: 9121}
          # The admin port answers once a savefile is loaded: of many GB that takes minutes, and nobody must kill the node meanwhile.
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
