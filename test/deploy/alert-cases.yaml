# For `promtool test rules`. Each case lists all alerts that fire, so it also shows that the others stay quiet.
rule_files: [../../src/deploy/monitoring/alerts.yaml]
evaluation_interval: 30s

tests:
  - name: a short failover, a full cache, copying, no limit and other programs raise nothing
    interval: 30s
    input_series:
      - {series: 'kv_build_info{job="kv", instance="a"}', values: 1x60}
      - {series: 'up{job="kv", instance="a"}', values: 1x60}
      - {series: 'up{job="kv", instance="b"}', values: 0x60}
      - {series: 'up{job="other", instance="x"}', values: 0x60}
      - {series: 'kv_cluster_buckets_served{job="kv", instance="a"}', values: 16384x10 11000 16384x50}
      - {series: 'kv_cluster_buckets_served{job="kv", instance="b"}', values: 0x60}
      - {series: 'kv_raft_has_leader{job="kv", instance="a"}', values: 1x10 0 1x50}
      - {series: 'kv_cluster_buckets_under_replicated{job="kv", instance="a"}', values: 500x60}
      - {series: 'kv_moves_in_progress{job="kv", instance="a", kind="copy"}', values: 20x60}
      - {series: 'kv_moves_in_progress{job="kv", instance="a", kind="master"}', values: 0x60}
      - {series: 'kv_memory_used_bytes{job="kv", instance="a"}', values: 100x60}
      - {series: 'kv_memory_max_bytes{job="kv", instance="a"}', values: 100x60}
      - {series: 'kv_evicted_keys_total{job="kv", instance="a"}', values: 0+5x60}
      - {series: 'kv_memory_used_bytes{job="kv", instance="b"}', values: 100x60}
      - {series: 'kv_memory_max_bytes{job="kv", instance="b"}', values: 0x60}
      - {series: 'process_open_fds{job="other", instance="x"}', values: 99x60}
      - {series: 'process_max_fds{job="other", instance="x"}', values: 100x60}
    promql_expr_test:
      - {expr: 'max_over_time(ALERTS{alertstate="firing"}[30m])', eval_time: 30m, exp_samples: []}

  - name: the cluster is in trouble
    interval: 30s
    input_series:
      - {series: 'kv_cluster_buckets_served{job="kv", instance="a"}', values: 11000x20}
      - {series: 'kv_raft_has_leader{job="kv", instance="a"}', values: 0x20}
      - {series: 'kv_cluster_joined{job="kv", instance="a"}', values: 1x20}
      - {series: 'kv_cluster_lease_held{job="kv", instance="a"}', values: 0x20}
      - {series: 'kv_cluster_members_down{job="kv", instance="a"}', values: 1x20}
      - {series: 'kv_cluster_buckets_under_replicated{job="kv", instance="a"}', values: 500x20}
      - {series: 'kv_moves_in_progress{job="kv", instance="a", kind="copy"}', values: 0x20}
      - {series: 'kv_log_lag_seconds{job="kv", instance="a", log="l"}', values: 9x20}
      - {series: 'kv_log_gaps_total{job="kv", instance="l"}', values: 0x10 1x10}
      - {series: 'kv_cluster_buckets_without_room{job="kv", instance="a"}', values: 500x20}
      - {series: 'kv_writes_refused{job="kv", instance="a", reason="memory"}', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KvBucketsUnavailable"}', value: 1}
          - {labels: '{alertname="KvNoLeader"}', value: 1}
          - {labels: '{alertname="KvNodeNotServing"}', value: 1}
          - {labels: '{alertname="KvMemberDown"}', value: 1}
          - {labels: '{alertname="KvReplicasMissing"}', value: 1}
          - {labels: '{alertname="KvNoRoomForReplicas"}', value: 1}
          - {labels: '{alertname="KvWritesRefused"}', value: 1}
          - {labels: '{alertname="KvDataLogLagging"}', value: 1}
          - {labels: '{alertname="KvDataLogGap"}', value: 1}

  - name: one node is at its limits
    interval: 1m
    input_series:
      - {series: 'kv_build_info{job="kv", instance="a", version="0.7.0"}', values: 1x70}
      - {series: 'kv_disk_ok{job="kv", instance="a"}', values: 0x70}
      - {series: 'kv_memory_used_bytes{job="kv", instance="a"}', values: 95x70}
      - {series: 'kv_memory_max_bytes{job="kv", instance="a"}', values: 100x70}
      - {series: 'kv_evicted_keys_total{job="kv", instance="a"}', values: 0x70}
      - {series: 'kv_clients_connected{job="kv", instance="a"}', values: 95x70}
      - {series: 'kv_clients_max{job="kv", instance="a"}', values: 100x70}
      - {series: 'process_open_fds{job="kv", instance="a"}', values: 90x70}
      - {series: 'process_max_fds{job="kv", instance="a"}', values: 100x70}
      - {series: 'kv_event_loop_active_seconds_total{job="kv", instance="a"}', values: 0+58x70}
      - {series: 'kv_event_loop_delay_seconds{job="kv", instance="a", quantile="0.99"}', values: 0.05x70}
      - {series: 'kv_tls_certificate_expiry_timestamp_seconds{job="kv", instance="a"}', values: 864000x70}
      - {series: 'kv_access_denied_total{job="kv", instance="a", reason="auth"}', values: 0+60x70}
      - {series: 'kv_faults_total{job="kv", instance="a"}', values: 0x60 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{alertname="KvDiskFailing"}', value: 1}
          - {labels: '{alertname="KvMemoryNearlyFull"}', value: 1}
          - {labels: '{alertname="KvClientsNearLimit"}', value: 1}
          - {labels: '{alertname="KvFileDescriptorsNearLimit"}', value: 1}
          - {labels: '{alertname="KvNodeBusy"}', value: 1}
          - {labels: '{alertname="KvEventLoopSlow"}', value: 1}
          - {labels: '{alertname="KvCertificateExpiring"}', value: 1}
          - {labels: '{alertname="KvAccessDenied"}', value: 1}
          - {labels: '{alertname="KvInternalErrors"}', value: 1}

  - name: the nightly backup stops succeeding
    interval: 1m
    input_series:
      - {series: 'kv_backup_last_success_timestamp_seconds{job="kv", instance="a"}', values: 3600x1700}
      - {series: 'kv_backup_last_success_timestamp_seconds{job="kv", instance="behind"}', values: 0x1700}
    alert_rule_test:
      - {alertname: KvBackupTooOld, eval_time: 27h, exp_alerts: []}
      - alertname: KvBackupTooOld
        eval_time: 28h
        exp_alerts:
          - exp_labels: {job: kv, severity: warning}
            exp_annotations:
              summary: kv has had no successful backup for 26 hours.
              description: kv events --kind backup lists the last tries, and why they failed.

  - name: all nodes are gone, and their metrics with them
    interval: 1m
    input_series:
      - {series: 'kv_build_info{job="kv", instance="a"}', values: 1x5 stale}
      - {series: 'up{job="kv", instance="a"}', values: 1x5 0x60}
    alert_rule_test:
      - alertname: KvNoNodeAnswers
        eval_time: 1h
        exp_alerts:
          - exp_labels: {job: kv, severity: critical}
            exp_annotations:
              summary: No node of kv answers Prometheus.
              description: Check that the nodes run, and that their admin ports can be reached.

  - name: proxies in trouble, beside one that has lost a node and closes idle clients
    interval: 1m
    input_series:
      - {series: 'kv_proxy_node_up{job="proxy", instance="well", node="a"}', values: 0x30}
      - {series: 'kv_proxy_node_up{job="proxy", instance="well", node="b"}', values: 1x30}
      - {series: 'kv_proxy_disconnects_total{job="proxy", instance="well", reason="idle"}', values: 0+9x30}
      - {series: 'kv_proxy_info{job="proxy", instance="gone"}', values: 1x5 stale}
      - {series: 'up{job="proxy", instance="gone"}', values: 1x5 0x30}
      - {series: 'kv_proxy_node_up{job="proxy", instance="cut", node="a"}', values: 0x30}
      - {series: 'kv_proxy_unknown_outcomes_total{job="proxy", instance="cut"}', values: 0x30}
      - {series: 'kv_proxy_no_master_total{job="proxy", instance="cut"}', values: 0+1x30}
      - {series: 'kv_proxy_topology_known{job="proxy", instance="cut"}', values: 0x30}
      - {series: 'kv_proxy_clients{job="proxy", instance="full"}', values: 95x30}
      - {series: 'kv_proxy_max_clients{job="proxy", instance="full"}', values: 100x30}
      - {series: 'kv_proxy_disconnects_total{job="proxy", instance="full", reason="refused"}', values: 0+1x30}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="KvProxyDown", instance="gone"}', value: 1}
          - {labels: '{alertname="KvProxyHasNoNode", instance="cut"}', value: 1}
          - {labels: '{alertname="KvProxyFailsRequests", instance="cut"}', value: 1}
          - {labels: '{alertname="KvProxyCannotHideFailures", instance="cut"}', value: 1}
          - {labels: '{alertname="KvProxyDropsClients", instance="full"}', value: 1}
          - {labels: '{alertname="KvProxyNearMaxClients", instance="full"}', value: 1}
