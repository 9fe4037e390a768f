/** Directives of Redis and Valkey, beyond the settings that CONFIG SET knows (core/commands/server/config/). */

/** The values of those directives that kv spells differently. An empty text leaves the flag out. */
export const VALUE_OF: Readonly<Record<string, ReadonlyMap<string, string>>> = {
  loglevel: new Map(Object.entries({verbose: 'info', notice: 'info', warning: 'warn', nothing: 'silent'})),
  unixsocketperm: new Map([['0', '']]),
  'cluster-port': new Map([['0', '']]),
}

/** Directives whose meaning depends on others: see redis-network.ts, redis-storage.ts and redis-access.ts. */
export const COMBINED: readonly string[] = names(`
  port tls-port bind cluster-enabled cluster-announce-port tls-auth-clients-user
  dir appendonly appendfsync
  requirepass user role protected-mode enable-debug-command rename-command sentinel
`)

/** Directives without an effect in kv that CONFIG SET does not know: of other versions of Redis, and of Valkey. */
export const OF_OTHER_VERSIONS: readonly string[] = names(`
  dbfilename tcp-backlog loadmodule gopher-enabled list-max-ziplist-entries list-max-ziplist-value
  aof-load-corrupt-tail-max-size aof-load-broken aof-load-broken-max-size
  aof-rewrite-cpulist bgsave-cpulist bio-cpulist server-cpulist
  array-slice-size array-sparse-kmax array-sparse-kmin key-memory-histograms lookahead
  cluster-compatibility-sample-ratio cluster-slot-migration-handoff-max-lag-bytes
  cluster-slot-migration-write-pause-timeout cluster-slot-stats-enabled replica-full-sync-buffer-limit repl-rdb-channel
  slowlog-entry-max-argc slowlog-entry-max-string-len stream-idmp-duration stream-idmp-maxsize
  vset-force-single-threaded-execution watchdog-period use-exit-on-panic
  active-defrag-cycle-us cluster-announce-client-ipv4 cluster-announce-client-ipv6 cluster-announce-client-port
  cluster-announce-client-tls-port cluster-blacklist-ttl cluster-config-save-behavior cluster-databases
  cluster-manual-failover-timeout cluster-slot-migration-log-max-len dual-channel-replication-enabled
  events-per-io-thread extended-redis-compatibility hash-seed import-mode log-format log-timestamp-format
  mptcp repl-mptcp prefetch-batch-max-size primaryauth primaryuser rdb-version-check
  rdma-bind rdma-completion-vector rdma-port rdma-rx-size slot-migration-max-failover-repl-bytes
  tls-auto-reload-interval unixsocketgroup
  backup-sealed-ttl backupdirname bitmap-default-roaring cluster-bus-port-protected-mode io-threads-client-types
  hash-max-template-entries hash-min-template-entries hash-rdb-load-max-template-entries
  hash-rdb-load-min-template-entries hash-rdb-load-template-disassembly-threshold
  off-cpu-tracking preload-file stream-stats tls-expected-peer-name tls-groups
  cluster-replica-priority forkless-infrastructure-enabled forkless-policy maxclients-reserved maxmemory-scripts
  hotkeys-sampling-percentage hotkeys-top-k hotkeys-window-seconds priority-preemptive-poll-interval-us priority-subnets
  repl-compression repl-throttling-enabled tls-alt-cert-file tls-alt-key-file tls-alt-key-file-pass
  client-default-resp cluster-ping-interval cluster-message-gossip-perc cluster-slot-migration-max-archived-tasks
  cluster-slot-migration-sync-buffer-drain-timeout config-rewrite-source-aware lazyexpire-nested-arbitrary-keys
  loading-process-events-interval-bytes lua-enable-deprecated-api lua-enable-insecure-api repl-compression-max-latency
  req-res-logfile debug-context enable-debug-assert io-threads-always-active min-io-threads-avoid-copy-reply
  min-string-size-avoid-copy-reply min-string-size-avoid-copy-reply-threaded
`)

/** Settings of modules: `module.name`, and those of the modules that come with Redis 8. */
export const OF_MODULE = /^([\w-]+\.[\w.-]+|(search|ts|bf|cf)-[\w-]+)$/

function names(text: string): string[] {
  return text.trim().split(/\s+/)
}
