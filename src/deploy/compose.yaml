# Three nodes on one machine. From this folder:
#
#   docker build -f Dockerfile -t kv:0.10.0 ../..
#   printf 'KV_PASSWORD=%s\nKV_SECRET=%s\n' "$(openssl rand -hex 24)" "$(openssl rand -hex 32)" > .env && chmod 600 .env
#   docker compose up --detach --wait
#   docker compose exec kv1 kv cluster check
#
# Applications in this project connect to proxy:6379, which hides the failure of any node, or to kv:6379.
# Applications on the host connect to the proxy at 127.0.0.1:6382, or to a node at 6379, 6380 or 6381.
# `docker compose --profile log up` adds a data-log node.
name: kv

x-node: &node
  image: kv:0.10.0
  pull_policy: never
  command: [node, start, --bootstrap-expect, '3', --join, 'kv1:7379,kv2:7379,kv3:7379']
  restart: unless-stopped
  # A stopping node hands its buckets over first.
  stop_grace_period: 10m
  mem_limit: 2g
  secrets: [secret]
  networks:
    default: {aliases: [kv]}
  healthcheck: &ready
    test: [CMD, node, -e, "fetch('http://127.0.0.1:9121/readyz').then((answer) => process.exit(answer.ok ? 0 : 1))"]
    interval: 5s
    start_period: 1h

x-environment: &environment
  KV_HOST: 0.0.0.0
  KV_STANDALONE_PORT: 6379
  KV_ADMIN_HOST: 0.0.0.0
  KV_ADMIN_PORT: 9121
  KV_DATA_DIR: /data
  KV_MAX_MEMORY: 60%
  # A stopped container stays a member, and keeps its copies for its next start.
  KV_ON_STOP: restart
  KV_PASSWORD: ${KV_PASSWORD:?write it to .env}
  KV_SECRET_FILE: /run/secrets/secret

services:
  kv1:
    <<: *node
    environment: {<<: *environment, KV_ANNOUNCE: kv1}
    volumes: ['kv1:/data']
    ports: ['127.0.0.1:6379:6379']
  kv2:
    <<: *node
    environment: {<<: *environment, KV_ANNOUNCE: kv2}
    volumes: ['kv2:/data']
    ports: ['127.0.0.1:6380:6379']
  kv3:
    <<: *node
    environment: {<<: *environment, KV_ANNOUNCE: kv3}
    volumes: ['kv3:/data']
    ports: ['127.0.0.1:6381:6379']
  proxy:
    image: kv:0.10.0
    pull_policy: never
    command: [proxy, --host, 0.0.0.0, --admin-port, '9121']
    restart: unless-stopped
    stop_grace_period: 20s
    environment:
      KV_NODE: kv1:6379,kv2:6379,kv3:6379
      # The proxy's own login reads no keys. The proxy does not get the cluster secret.
      KV_PASSWORD: ${KV_PASSWORD:?write it to .env}
    healthcheck: *ready
    ports: ['127.0.0.1:6382:6379']
  log:
    image: kv:0.10.0
    pull_policy: never
    profiles: [log]
    command:
      - log
      - start
      - --dir=/data/log
      - --host=0.0.0.0
      - --announce=log
      - --join=kv1:7379,kv2:7379,kv3:7379
      - --admin-port=9121
      - --password-file=/run/secrets/password
      - --secret-file=/run/secrets/secret
      - --keep-days=7
      - --compress
    restart: unless-stopped
    secrets: [password, secret]
    healthcheck: *ready
    volumes: ['log:/data']

volumes:
  log:
  kv1:
  kv2:
  kv3:

secrets:
  password: {environment: KV_PASSWORD}
  secret: {environment: KV_SECRET}
