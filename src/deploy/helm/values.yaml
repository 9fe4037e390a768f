# src/docs/deployment.md explains this chart.

image:
  # Build it with src/deploy/Dockerfile, and push it where your cluster can pull it.
  repository: kv
  # Default: the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of pods. Three or more survive the loss of any one.
nodes: 3
# Replicas of each bucket, and when a write reaches the disks. Both apply only when the cluster is created.
# To change them later, use `kv cluster replicas` and `kv cluster fsync`.
bucketReplicas: 1
fsync: everysec
# The number of the database that is spread over all nodes, such as 0. It applies only when the cluster is created.
# To change it later, use `kv database spread`.
spreadDatabase: ''

resources:
  requests: {cpu: '1', memory: 4Gi}
  limits: {memory: 4Gi}
# The limit for keys and values, as a share of the container's memory limit or as a size.
maxMemory: 60%
maxMemoryPolicy: noeviction

# More directives, in redis.conf syntax. They come last, so they override the chart's own.
config: ''

storage:
  # Allow three and a half times the data of one node.
  size: 10Gi
  className: ''

auth:
  # A Secret of yours with the keys `password` (of the user default) and `secret` (for the nodes).
  # Default: the name of the StatefulSet.
  secretName: ''

users:
  # A Secret of yours with the key `users.acl`, in the format of Redis' aclfile. A new cluster starts with these users.
  secretName: ''

tls:
  # A Secret of yours with the keys `tls.crt`, `tls.key` and `ca.crt`, as cert-manager writes it.
  # If you set it, all ports accept only TLS.
  secretName: ''

sentinel:
  enabled: false
  masterName: mymaster
  # The key in the auth Secret that has the password of the sentinel port. With '' the port needs none.
  passwordKey: password

# `kv proxy` as a service, which hides node failures from its clients.
# For a proxy in the application's own pod, see src/deploy/proxy-sidecar.yaml.
proxy:
  enabled: false
  replicas: 2
  # The proxy's own user, and the key in the auth Secret that has its password.
  # The user needs only +kvbatch|nodes +kvbatch|tunnel.
  user: default
  passwordKey: password
  # With tls.secretName: a Secret of the same kind and CA, with a certificate for the proxies' service.
  # Do not reuse the nodes' Secret: with their key, a proxy could impersonate a node.
  tlsSecretName: ''
  # What a client gets when its write may or may not have run: error or close. With '' the cluster's setting applies.
  onUnknownOutcome: ''
  resources:
    requests: {cpu: 250m, memory: 128Mi}

# A data-log node, which keeps every change of the cluster on a volume of its own.
dataLog:
  enabled: false
  # With sync, writes wait until they are on the data-log node's disk.
  ack: async
  # The node deletes files older than keepDays, and old files above the total size keepBytes (such as 40gb), once
  # they are no longer needed. It stops when its volume is full.
  keepDays: 7
  keepBytes: ''
  size: 50Gi
  className: ''
  resources:
    requests: {cpu: 250m, memory: 256Mi}

zones:
  # A label of the Kubernetes nodes, such as topology.kubernetes.io/zone.
  # Pods and the copies of each bucket are spread over its values.
  # Reading the label needs a ClusterRole. With '' each machine is a zone.
  label: ''

disruptionBudget:
  enabled: true
  maxUnavailable: 1

backup:
  enabled: false
  schedule: '0 3 * * *'
  # The number of backups to keep. Older ones are deleted after each backup that succeeds.
  keep: 7
  # The user that takes the backup, and the key in the auth Secret that has its password.
  user: default
  passwordKey: password
  # A PersistentVolumeClaim of yours. With '' the chart creates one, which stays after `helm uninstall`.
  claimName: ''
  size: 20Gi
  className: ''
  resources: {}

# A pod that is removed hands its buckets over first, which takes minutes for many GB.
terminationGracePeriodSeconds: 600
clusterDomain: cluster.local
podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ''
