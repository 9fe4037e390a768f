# Alert rules for Prometheus. They take each scrape job to be one cluster.
groups:
  - name: kv
    rules:
      - alert: KvBucketsUnavailable
        expr: max by (job) (kv_cluster_buckets_served) < 16384
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: 'Clients of {{ $labels.job }} cannot reach some or all of their data.'
          description: Run kv cluster check. It names the buckets and the fix.

      - alert: KvNoLeader
        expr: max by (job) (kv_raft_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} has no leader, and serves nothing.'
          description: Start the voters that are down. kv cluster check names them.

      - alert: KvNoNodeAnswers
        expr: max by (job) (up) == 0 and on (job) max by (job) (max_over_time(kv_build_info[1d]))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'No node of {{ $labels.job }} answers Prometheus.'
          description: Check that the nodes run, and that their admin ports can be reached.

      - alert: KvNodeNotServing
        expr: kv_cluster_joined == 0 or kv_cluster_lease_held == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} runs, but serves nothing.'
          description: It may be cut off from the leader. Its /readyz?verbose says why.

      - alert: KvMemberDown
        expr: max by (job) (kv_cluster_members_down) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A member of {{ $labels.job }} is down.'
          description: Start it again, or remove it with kv node remove.

      - alert: KvReplicasMissing
        expr: max by (job) (kv_cluster_buckets_under_replicated) > 0 unless max by (job) (kv_moves_in_progress) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Buckets of {{ $labels.job }} lack replicas, and none are being made.'
          description: The loss of one more node may lose data. Run kv cluster check.

      - alert: KvNoRoomForReplicas
        expr: max by (job) (kv_cluster_buckets_without_room) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'No node of {{ $labels.job }} has the memory for the missing replicas.'
          description: Add a node, delete keys, or raise maxmemory. kv cluster check says how much is missing.

      - alert: KvWritesRefused
        expr: kv_writes_refused == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} refuses writes: {{ $labels.reason }}.'
          description: Run kv cluster check. It names the cause and the fix.

      - alert: KvDiskFailing
        expr: kv_disk_ok == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} cannot write to its data dir.'
          description: Free space or fix the disk. Do not restart the node, because its memory is newer than its disk.

      # A cache is meant to be full, so a node that evicts is left out.
      - alert: KvMemoryNearlyFull
        expr: kv_memory_used_bytes / (kv_memory_max_bytes > 0) > 0.9 unless increase(kv_evicted_keys_total[1h]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} uses over 90% of its memory limit, and evicts nothing.'
          description: It may soon refuse writes. Add memory or nodes, or delete keys.

      - alert: KvClientsNearLimit
        expr: kv_clients_connected / kv_clients_max > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has over 90% of the connections that it allows.'
          description: Look for a leak with CLIENT LIST, or raise maxclients.

      - alert: KvFileDescriptorsNearLimit
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) kv_build_info
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} uses over 80% of its file descriptors.'
          description: Raise ulimit -n or LimitNOFILE, and restart the node.

      - alert: KvNodeBusy
        expr: rate(kv_event_loop_active_seconds_total[5m]) > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The core of {{ $labels.instance }} is over 90% busy.'
          description: kv buckets top shows the busy buckets. Add nodes or cores.

      - alert: KvEventLoopSlow
        expr: kv_event_loop_delay_seconds{quantile="0.99"} > 0.02
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Requests on {{ $labels.instance }} often wait more than 20 ms.'
          description: LATENCY DOCTOR and SLOWLOG GET show the cause.

      - alert: KvCertificateExpiring
        expr: kv_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of {{ $labels.instance }} expires within 14 days.'
          description: Replace its files. The node reloads them without a restart.

      - alert: KvInternalErrors
        expr: increase(kv_faults_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'A request has failed inside {{ $labels.instance }}.'
          description: kv events --kind fault names it, and the log of the node has the details.

      - alert: KvAccessDenied
        expr: sum by (job) (rate(kv_access_denied_total[5m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} keeps denying logins or commands.'
          description: ACL LOG on each node names the users and the reasons.

      - alert: KvBackupTooOld
        expr: time() - max by (job) (kv_backup_last_success_timestamp_seconds) > 26 * 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} has had no successful backup for 26 hours.'
          description: kv events --kind backup lists the last tries, and why they failed.

      - alert: KvDataLogLagging
        expr: max by (job, log) (kv_log_lag_seconds) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The data log {{ $labels.log }} is more than 5 s behind.'
          description: Check the disk and the network of the data-log node.

      - alert: KvDataLogGap
        expr: increase(kv_log_gaps_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'The data log on {{ $labels.instance }} has missed changes.'
          description: It took snapshots instead, so it cannot restore to a time inside the gap.

  - name: kv-proxy
    rules:
      - alert: KvProxyDown
        expr: up == 0 and on (job, instance) max_over_time(kv_proxy_info[1d])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The proxy {{ $labels.instance }} does not answer Prometheus.'
          description: Check that it runs. Its applications cannot reach kv without it.

      - alert: KvProxyHasNoNode
        expr: max by (job, instance) (kv_proxy_node_up) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: 'The proxy {{ $labels.instance }} reaches no node.'
          description: Its log names the problem with each node. If kv cluster check passes, check the network and TLS.

      - alert: KvProxyFailsRequests
        expr: increase(kv_proxy_unknown_outcomes_total[5m]) + increase(kv_proxy_no_master_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'The proxy {{ $labels.instance }} has answered CLUSTERDOWN or outcome unknown.'
          description: kv events shows the outage that it could not hide.

      - alert: KvProxyDropsClients
        expr: increase(kv_proxy_disconnects_total{reason=~"input_limit|output_limit|evicted|refused|login|no_node"}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'The proxy {{ $labels.instance }} has disconnected clients ({{ $labels.reason }}).'
          description: The page about the proxy in the manual explains each reason.

      - alert: KvProxyNearMaxClients
        expr: kv_proxy_clients / kv_proxy_max_clients > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The proxy {{ $labels.instance }} has over 90 % of the clients that it accepts.'
          description: Raise --max-clients, or close leaked connections with kv config set timeout 300.

      - alert: KvProxyCannotHideFailures
        expr: kv_proxy_topology_known == 0 or kv_proxy_batches_enabled == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The proxy {{ $labels.instance }} cannot list the nodes, or cannot repeat writes.'
          description: Give it a user with +kvbatch|nodes +kvbatch|tunnel, and finish any migration or upgrade.
