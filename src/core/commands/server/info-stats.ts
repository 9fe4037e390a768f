/**
 * INFO stats, commandstats, errorstats and latencystats: what was counted since the start, or since CONFIG RESETSTAT.
 */
import {REASONS, type Reason} from '../../execution/acl/denial-log.ts'
import {CHANNEL, PATTERN, SHARD, type Kind} from '../../execution/session/subscriptions.ts'
import type {Context} from '../../execution/context.ts'
import type {HostFacts} from '../../execution/host.ts'
import type {Field} from '../../execution/stats/info-field.ts'
import type {Figures} from '../../execution/stats/ledger.ts'

const DENIED: Partial<Record<Reason, string>> = {command: 'cmd', database: 'db'}

function kilobytes(bytes: number): string {
  return (bytes / 1024).toFixed(2)
}

export function stats(c: Context, facts: HostFacts): readonly Field[] {
  const denied = c.engine.users.denials.counts
  const {effects, pubsub, tracking, stats: counters} = c.engine
  const roster = c.database === null ? undefined : c.engine.relay?.roster
  const names = (kind: Kind): number => roster?.countNames(kind) ?? pubsub.registry(kind, c.session).size
  return [
    ['total_connections_received', counters.since(facts, 'connectionsReceived')],
    ['total_commands_processed', counters.commandsProcessed],
    ['instantaneous_ops_per_sec', facts.operationsPerSecond],
    ['total_net_input_bytes', counters.since(facts, 'bytesIn')],
    ['total_net_output_bytes', counters.since(facts, 'bytesOut')],
    ['instantaneous_input_kbps', kilobytes(facts.bytesInPerSecond)],
    ['instantaneous_output_kbps', kilobytes(facts.bytesOutPerSecond)],
    ['rejected_connections', counters.since(facts, 'connectionsRejected')],
    ['client_output_buffer_limit_disconnections', counters.since(facts, 'connectionsTooSlow')],
    ['expired_keys', effects.expiredKeys],
    ['expired_subkeys', effects.expiredFields],
    ['evicted_scripts', c.engine.scripting.cache.evictedCount],
    ['killed_scripts', c.engine.scripting.runner.running.killedCount],
    ...Object.entries(c.engine.commits.counts).map(([name, count]): [string, number] => [
      `cross_bucket_${name}`,
      count,
    ]),
    ['evicted_keys', effects.evictedKeys],
    ['evicted_clients', counters.since(facts, 'connectionsEvicted')],
    ['keyspace_hits', counters.keyspaceHits],
    ['keyspace_misses', counters.keyspaceMisses],
    ['pubsub_channels', names(CHANNEL)],
    ['pubsub_patterns', names(PATTERN)],
    ['pubsubshard_channels', names(SHARD)],
    ['pubsub_relay_dropped', c.engine.relay?.dropped ?? 0],
    ['kv_pubsub_gaps', pubsub.gapCount],
    // kv moves whole buckets, and keeps no connection for single keys.
    ['migrate_cached_sockets', 0],
    ['latest_fork_usec', 0],
    ['total_forks', 0],
    ['tracking_total_keys', tracking.keyCount],
    ['tracking_total_items', tracking.itemCount],
    ['tracking_total_prefixes', tracking.prefixCount],
    ['total_error_replies', counters.errorReplies],
    ['kv_slowlog_entries', c.engine.stats.slowlog.entries.length],
    ['kv_retry_sessions', c.keyspace.receipts.sessions.byKey.size],
    ['kv_receipt_reply_bytes', c.keyspace.receipts.replyBytes],
    ['kv_receipt_bytes', c.keyspace.receipts.bytes],
    ['kv_receipt_bytes_max', c.keyspace.receipts.bytesMax],
    ['kv_receipts_discarded', c.keyspace.receipts.lostCount],
    ['eventloop_cycles', counters.since(facts, 'loopCycles')],
    ['eventloop_duration_sum', counters.since(facts, 'loopBusyUs')],
    ['eventloop_duration_cmd_sum', Math.round(c.engine.table.all.reduce((sum, {usec}) => sum + usec, 0))],
    ['instantaneous_eventloop_cycles_per_sec', facts.loopCyclesPerSecond],
    ['instantaneous_eventloop_duration_usec', facts.loopBusyUsPerCycle],
    ['active_defrag_hits', c.engine.defrag.movedNodes],
    ...REASONS.map((reason): Field => [`acl_access_denied_${DENIED[reason] ?? reason}`, denied.get(reason) ?? 0]),
  ]
}

/** The counters are named `calls get`, `usec get` and so on. */
export function commandCounters({engine}: Context): Figures {
  const counters: Record<string, number> = {}
  for (const {fullName, calls, usec, rejectedCalls, failedCalls} of engine.table.all) {
    if (calls + rejectedCalls <= 0) continue
    for (const [name, value] of Object.entries({calls, usec: Math.round(usec), rejectedCalls, failedCalls}))
      if (value > 0) counters[`${name} ${fullName}`] = value
  }
  return counters
}

export function commandstats({engine}: Context, counters: Figures): readonly Field[] {
  return engine.table.all.flatMap(({fullName}): Field[] => {
    const count = (name: string): number => counters[`${name} ${fullName}`] ?? 0
    const [calls, rejected] = [count('calls'), count('rejectedCalls')]
    if (calls + rejected === 0) return []
    const time = `usec=${count('usec')},usec_per_call=${(calls === 0 ? 0 : count('usec') / calls).toFixed(2)}`
    return [
      [`cmdstat_${fullName}`, `calls=${calls},${time},rejected_calls=${rejected},failed_calls=${count('failedCalls')}`],
    ]
  })
}

export function errorCounters({engine}: Context): Figures {
  return Object.fromEntries(Array.from(engine.stats.errors, ([code, count]) => [`errorstat_${code}`, count]))
}

export function errorstats(counters: Figures): readonly Field[] {
  const names = Object.keys(counters).filter((name) => name.startsWith('errorstat_'))
  return names.sort().map((name) => [name, `count=${counters[name]}`])
}

/** For LATENCY HISTOGRAM: `samples get 127` counts the samples of GET above the previous bound, up to 127 us. */
export function latencyCounters({engine}: Context): Figures {
  const counters: Record<string, number> = {}
  for (const {fullName, latency} of engine.table.all) {
    let below = 0
    for (const [us, count] of latency?.cumulative() ?? []) {
      counters[`samples ${fullName} ${us}`] = count - below
      below = count
    }
  }
  return counters
}

export function latencystats(c: Context): readonly Field[] {
  const {isTracking, percentiles} = c.engine.stats.latency
  if (!isTracking) return []
  return c.engine.table.all.flatMap(({fullName, latency}): Field[] => {
    if (latency === null) return []
    const values = percentiles.map((one) => `p${one}=${latency.percentile(one / 100).toFixed(3)}`)
    return [[`latency_percentiles_usec_${fullName}`, values.join(',')]]
  })
}

/** Resets what Redis resets. Peak memory and the statistics of saves are kept. */
export function resetStats(c: Context): void {
  const {engine, effects} = c
  engine.stats.reset(engine.host.facts())
  effects.expiredKeys = 0
  effects.expiredFields = 0
  effects.evictedKeys = 0
  engine.defrag.movedNodes = 0
  engine.stats.buckets.resetAll()
  engine.users.denials.counts.clear()
  for (const command of c.engine.table.all) {
    command.calls = 0
    command.rejectedCalls = 0
    command.failedCalls = 0
    command.usec = 0
    command.latency = null
  }
}
