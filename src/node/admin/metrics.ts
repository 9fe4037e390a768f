/**
 * Lists every metric of a node: its name, type, meaning and source. src/docs/metrics.md is generated from this list,
 * and a test keeps them in sync. Names follow Prometheus' rules: the prefix `kv_`, base units (seconds, bytes), and
 * `_total` for counters.
 *
 * Labels have few values: commands, members, kinds. No label contains client input such as keys or names.
 */
import {formatAddress} from '../../base/address.ts'
import {KV_VERSION} from '../../constants.ts'
import {CLUSTER_METRICS} from './metrics-cluster.ts'
import {DISK_METRICS} from './metrics-disk.ts'
import {REASONS} from '../../core/execution/acl/denial-log.ts'
import {LatencyHistogram} from '../../core/execution/command/latency-histogram.ts'
import {fileDescriptors} from './process-meter.ts'
import {flag, sum, type Metric, type Sources} from './metric.ts'
import {servedExpiringKeys, servedKeys} from '../../core/execution/sizes/served-keys.ts'
import type {Command} from '../../core/execution/command/command.ts'
import type {Family, Point} from './metrics-text.ts'
import {INDEX_METRICS} from './index-metrics.ts'
import {DATABASE_METRICS} from './database-metrics.ts'

const US = 1e-6

/** The documentation of one metric. */
export type MetricNote = Pick<Metric, 'name' | 'type' | 'help' | 'labels'>

const gauge = (name: string, help: string, read: Metric['read'], labels?: string): Metric => ({
  ...{name, type: 'gauge', help, read},
  ...(labels !== undefined && {labels}),
})
const counter = (name: string, help: string, read: Metric['read'], labels?: string): Metric => ({
  ...{name, type: 'counter', help, read},
  ...(labels !== undefined && {labels}),
})

const NODE_METRICS: readonly Metric[] = [
  counter(
    'kv_faults_total',
    'Requests, jobs and calls that have failed inside this node, by a bug or for lack of memory. Its log has the details.',
    ({engine}) => engine.faults.count,
  ),
  gauge(
    'kv_build_info',
    'Always 1; the labels describe the software.',
    () => [{value: 1, labels: {version: KV_VERSION, node: process.version}}],
    'version, node',
  ),
  gauge(
    'kv_node_info',
    'Always 1; the labels identify the node.',
    ({engine, facts}) => [{value: 1, labels: {node_id: engine.nodeId, address: formatAddress(facts)}}],
    'node_id, address',
  ),
]

const CLIENT_METRICS: readonly Metric[] = [
  gauge('kv_clients_connected', 'Clients that are connected.', ({clients}) => clients),
  gauge('kv_clients_max', 'Maximum number of clients.', ({facts}) => facts.maxClients),
  gauge(
    'kv_requests_waiting',
    'Requests that wait for a bucket, a job or the end of a pause.',
    ({engine}) => engine.parking.waitingCount,
  ),
  counter('kv_connections_received_total', 'Clients that connected.', ({facts}) => facts.connectionsReceived),
  counter(
    'kv_connections_rejected_total',
    'Connections rejected at the client limit.',
    ({facts}) => facts.connectionsRejected,
  ),
  counter(
    'kv_connections_too_slow_total',
    'Clients disconnected for reading their replies too slowly.',
    ({facts}) => facts.connectionsTooSlow,
  ),
  counter(
    'kv_connections_evicted_total',
    'Clients that were disconnected at maxmemory-clients.',
    ({facts}) => facts.connectionsEvicted,
  ),
  counter(
    'kv_access_denied_total',
    'Logins and requests that were denied; ACL LOG has the last ones.',
    ({engine}) => REASONS.map((reason) => ({value: engine.users.denials.counts.get(reason) ?? 0, labels: {reason}})),
    'reason',
  ),
  gauge(
    'kv_tls_certificate_expiry_timestamp_seconds',
    "When the node's certificate, or one that it depends on, expires; absent without TLS.",
    ({facts}) => (facts.tls ? facts.tls.expiresAt / 1000 : null),
  ),
  counter('kv_network_received_bytes_total', 'Bytes that came from clients.', ({facts}) => facts.bytesIn),
  counter('kv_network_sent_bytes_total', 'Bytes that went to clients.', ({facts}) => facts.bytesOut),
]

const COMMAND_METRICS: readonly Metric[] = [
  counter('kv_commands_total', 'Commands that were executed.', (s) => perCommand(s, ({calls}) => calls), 'command'),
  counter(
    'kv_command_failures_total',
    'Commands that were executed and answered with an error.',
    (s) => perCommand(s, ({failedCalls}) => failedCalls),
    'command',
  ),
  counter(
    'kv_command_rejections_total',
    'Commands that were refused before they were executed.',
    (s) => perCommand(s, ({rejectedCalls}) => rejectedCalls),
    'command',
  ),
  counter(
    'kv_command_seconds_total',
    "Time that commands took; a pipeline's is its last command's.",
    (s) => perCommand(s, ({usec}) => usec * US),
    'command',
  ),
  counter('kv_error_replies_total', 'Error replies sent to clients.', ({engine}) => engine.stats.errorReplies),
  {
    name: 'kv_request_duration_seconds',
    type: 'histogram',
    help: 'Request latency inside the node; one sample per socket read.',
    labels: 'le',
    read: requestDurations,
  },
  counter('kv_slowlog_entries_total', 'Entries added to the slow log.', ({engine}) => engine.stats.slowlog.added),
]

const DATA_METRICS: readonly Metric[] = [
  gauge('kv_keys', 'Keys of the buckets of which this node is master.', ({engine}) => servedKeys(engine)),
  gauge('kv_keys_expiring', 'Keys with an expiry in the buckets of which this node is master.', ({engine}) =>
    servedExpiringKeys(engine),
  ),
  counter('kv_keyspace_hits_total', 'Reads that found their key.', ({engine}) => engine.stats.keyspaceHits),
  counter('kv_keyspace_misses_total', 'Reads that did not find their key.', ({engine}) => engine.stats.keyspaceMisses),
  counter('kv_expired_keys_total', 'Keys that expired.', ({engine}) => engine.effects.expiredKeys),
  counter('kv_expired_fields_total', 'Hash fields that expired.', ({engine}) => engine.effects.expiredFields),
  counter(
    'kv_evicted_keys_total',
    'Keys that were evicted at the memory limit.',
    ({engine}) => engine.effects.evictedKeys,
  ),
  counter(
    'kv_cross_bucket_transactions_total',
    "Requests of this node's clients that have committed as a transaction over several buckets.",
    ({engine}) => engine.commits.counts.transactions,
  ),
  counter(
    'kv_cross_bucket_retries_total',
    'Tries of such requests that gave way to another transaction, or met a move, failover or pause.',
    ({engine}) => engine.commits.counts.retries,
  ),
  counter(
    'kv_cross_bucket_waits_total',
    'Times that such a transaction has waited on this node for another one.',
    ({engine}) => engine.commits.counts.waits,
  ),
  counter('kv_changes_total', 'Changes that were made here as master.', ({engine}) => engine.effects.changes),
  gauge(
    'kv_memory_used_bytes',
    'Memory that keys, values and search indexes take.',
    ({engine}) => engine.keyspace.memory.stats().usedBytes,
  ),
  gauge('kv_compressed_values', 'Values that are compressed.', ({engine}) => engine.keyspace.compressed.count),
  gauge(
    'kv_compression_saved_bytes',
    'Memory that the compression of values saves.',
    ({engine}) => engine.keyspace.compressed.savedBytes,
  ),
  ...DATABASE_METRICS,
  ...INDEX_METRICS,
  gauge(
    'kv_memory_allocated_bytes',
    'Memory reserved for keys and values.',
    ({engine}) => engine.keyspace.memory.stats().extentBytes,
  ),
  gauge('kv_memory_max_bytes', 'Limit for keys and values; 0: none.', ({engine}) => engine.eviction.maxBytes),
  gauge('kv_heap_used_bytes', 'JavaScript heap in use.', ({facts}) => facts.memory().heapBytes),
]

const SAVEFILE_METRICS: readonly Metric[] = [
  gauge('kv_savefile_saving', '1 while the savefile is written.', ({facts}) =>
    onlyWithFile(facts.saveFile, flag(facts.isSaving)),
  ),
  gauge('kv_savefile_last_save_ok', '0 if the last save failed.', ({facts}) =>
    onlyWithFile(facts.saveFile, flag(facts.lastSaveOk)),
  ),
  gauge(
    'kv_savefile_last_save_timestamp_seconds',
    'When the savefile was last written, or the node started.',
    ({facts}) => onlyWithFile(facts.saveFile, facts.lastSaveAt),
  ),
  gauge('kv_savefile_unsaved_changes', 'Changes since the last save.', ({facts}) =>
    onlyWithFile(facts.saveFile, facts.changesSinceSave),
  ),
]

const LOOP_METRICS: readonly Metric[] = [
  gauge(
    'kv_event_loop_delay_seconds',
    'Event loop delay in the last full minute.',
    ({meter}) => {
      const {p50, p99, max} = meter.loopDelay
      return [['0.5', p50] as const, ['0.99', p99] as const, ['1', max] as const].map(([quantile, value]) => ({
        value,
        labels: {quantile},
      }))
    },
    'quantile',
  ),
  counter(
    'kv_event_loop_active_seconds_total',
    'Time in which the event loop worked.',
    ({meter}) => meter.loopTime.active,
  ),
  counter(
    'kv_event_loop_idle_seconds_total',
    'Time in which the event loop waited for something to do.',
    ({meter}) => meter.loopTime.idle,
  ),
  counter(
    'kv_gc_pauses_total',
    'Garbage collections.',
    ({meter}) => [...meter.collections].map(([kind, {count}]) => ({value: count, labels: {kind}})),
    'kind',
  ),
  counter(
    'kv_gc_pause_seconds_total',
    'Time that garbage collections took.',
    ({meter}) => [...meter.collections].map(([kind, {seconds}]) => ({value: seconds, labels: {kind}})),
    'kind',
  ),
]

const PROCESS_METRICS: readonly Metric[] = [
  counter('process_cpu_seconds_total', 'CPU time of the process.', ({facts}) => {
    const {user, system} = facts.cpu().process
    return (user + system) * US
  }),
  gauge('process_resident_memory_bytes', 'Resident memory of the process.', ({facts}) => facts.memory().residentBytes),
  gauge('process_start_time_seconds', 'When the process started, Unix time.', ({facts}) => facts.startedAt / 1000),
  gauge('process_open_fds', 'Open file descriptors.', () => fileDescriptors()?.open ?? null),
  gauge('process_max_fds', 'File descriptors that may be open.', () => fileDescriptors()?.max ?? null),
]

export const METRICS: readonly Metric[] = [
  ...NODE_METRICS,
  ...CLIENT_METRICS,
  ...COMMAND_METRICS,
  ...DATA_METRICS,
  ...CLUSTER_METRICS,
  ...DISK_METRICS,
  ...SAVEFILE_METRICS,
  ...LOOP_METRICS,
  ...PROCESS_METRICS,
]

/** Reads the current value of every metric. */
export function readMetrics(sources: Sources): Family[] {
  return METRICS.map(({name, type, help, read}) => {
    const value = read(sources)
    const points = typeof value === 'number' ? [{value}] : (value ?? [])
    return {name, type, help, points}
  })
}

/** Formats the metrics as a Markdown table, for src/docs/metrics.md. */
export function metricsTable(metrics: readonly MetricNote[] = METRICS): string {
  const rows = metrics.map(({name, type, labels, help}) => `| \`${name}\` | ${type} | ${labels ?? ''} | ${help} |\n`)
  return `| metric | type | labels | what it is |\n|---|---|---|---|\n${rows.join('')}`
}

function onlyWithFile(file: string, value: number): number | null {
  return file === '' ? null : value
}

/** Returns one point for each command that has been called or rejected at least once. */
function perCommand({engine}: Sources, read: (command: Command) => number): Point[] {
  return engine.table.all
    .filter(({calls, rejectedCalls}) => calls + rejectedCalls > 0)
    .map((command) => ({value: read(command), labels: {command: command.fullName}}))
}

/** Returns the latency histogram of all commands together. Its bucket boundaries are fixed. */
function requestDurations({engine}: Sources): Point[] {
  const all = engine.table.all.flatMap(({latency}) => latency ?? [])
  const points = LatencyHistogram.merge(all).map(([us, count]): Point => ({
    value: count,
    labels: {le: us === Infinity ? '+Inf' : String(us / 1e6)},
    suffix: '_bucket',
  }))
  return [
    ...points,
    {value: sum(all.map(({sumUs}) => sumUs)) * US, suffix: '_sum'},
    {value: sum(all.map(({count}) => count)), suffix: '_count'},
  ]
}
