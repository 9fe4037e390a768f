/**
 * INFO stats, commandstats, errorstats and latencystats: what was counted since the start, or since CONFIG RESETSTAT.
 */
import {REASONS, type Reason} from '../../execution/acl/denial-log.ts'
import {peersOf, procedure} from '../../execution/cluster-wide/whole-cluster.ts'
import type {Context} from '../../execution/context.ts'
import type {HostFacts} from '../../execution/host.ts'
import type {Field} from '../../execution/stats/info-field.ts'

const DENIED: Partial<Record<Reason, string>> = {command: 'cmd', database: 'db'}

function kilobytes(bytes: number): string {
  return (bytes / 1024).toFixed(2)
}

export function stats(c: Context, facts: HostFacts): readonly Field[] {
  const denied = c.engine.users.denials.counts
  const {effects, pubsub, tracking, stats: counters} = c.engine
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
    ['evicted_keys', effects.evictedKeys],
    ['evicted_clients', counters.since(facts, 'connectionsEvicted')],
    ['keyspace_hits', counters.keyspaceHits],
    ['keyspace_misses', counters.keyspaceMisses],
    ['pubsub_channels', pubsub.channels.size],
    ['pubsub_patterns', pubsub.patterns.size],
    ['pubsubshard_channels', pubsub.shardChannels.size],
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

type CommandCounts = readonly [name: string, calls: number, usec: number, rejected: number, failed: number]

function countsOf({engine}: Context): CommandCounts[] {
  return engine.table.all
    .filter(({calls, rejectedCalls}) => calls + rejectedCalls > 0)
    .map(({fullName, calls, usec, rejectedCalls, failedCalls}) => [fullName, calls, usec, rejectedCalls, failedCalls])
}

/** Counts of the same command are added up. */
function commandFields(counts: readonly CommandCounts[]): Field[] {
  return [...Map.groupBy(counts, ([name]) => name)].flatMap(([name, lines]): Field[] => {
    const sum = (i: 1 | 2 | 3 | 4): number => lines.reduce((total, line) => total + line[i], 0)
    const [calls, usec] = [sum(1), sum(2)]
    if (calls + sum(3) <= 0) return []
    const time = `usec=${Math.round(usec)},usec_per_call=${(calls === 0 ? 0 : usec / calls).toFixed(2)}`
    return [[`cmdstat_${name}`, `calls=${calls},${time},rejected_calls=${sum(3)},failed_calls=${sum(4)}`]]
  })
}

/** The counts of commands that ran here for the clients of the wanted nodes, multiplied by `sign`. */
function forwardedBy({engine}: Context, isWanted: (index: number) => boolean, sign: number): CommandCounts[] {
  return engine.table.all.flatMap(({fullName, forwarded}) =>
    [...(forwarded ?? [])]
      .filter(([index]) => isWanted(index))
      .map(([, {calls, usec, failedCalls}]): CommandCounts => [
        fullName,
        sign * calls,
        sign * usec,
        0,
        sign * failedCalls,
      ]),
  )
}

const COUNTS = procedure('command-counts', (c, asker: number) => forwardedBy(c, (index) => index === asker, 1))
export const RESET_STATS = procedure('reset-stats', resetStats)
export const STATS_PROCEDURES = [COUNTS, RESET_STATS]

export function commandstats(c: Context): readonly Field[] {
  return commandFields(countsOf(c))
}

/**
 * Calls `done` later with the statistics of this node's clients' commands, wherever they ran. Returns false, and does
 * not call `done`, if there is no other node to ask.
 */
export function clusterCommandstats(c: Context, done: (fields: readonly Field[]) => void): boolean {
  const peers = peersOf(c)
  if (peers.length === 0) return false
  const {selfIndex} = c.engine.cluster!
  const own = [...countsOf(c), ...forwardedBy(c, (index) => index !== selfIndex, -1)]
  c.engine.calls.call(peers, COUNTS, selfIndex, ({results}) => done(commandFields([...own, ...results.flat()])))
  return true
}

export function errorstats(c: Context): readonly Field[] {
  return [...c.engine.stats.errors]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([code, count]) => [`errorstat_${code}`, `count=${count}`])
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
function resetStats(c: Context): void {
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
    command.latency = command.forwarded = null
  }
}
