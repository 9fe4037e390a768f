/**
 * INFO: statistics as text, section by section. redis_exporter and dashboards parse these names. An unknown value is
 * left out. The cluster port describes one node, and the standalone port the whole cluster (cluster-stats.ts).
 */
import {KV_VERSION, REDIS_COMPAT_VERSION} from '../../../constants.ts'
import {isWaiting} from '../../execution/topology/bucket-health.ts'
import {ownZone} from '../../execution/topology/view.ts'
import {modeName, replicationFields} from '../cluster/cluster-role.ts'
import {datalogFields} from '../cluster/datalog-fields.ts'
import {aofFields, loadingFields} from './info-disk.ts'
import {countersOr, ofCluster} from './info-figures.ts'
import {keyspace, databaseFields} from './info-keyspace.ts'
import {memory, unacknowledgedBytes} from './info-memory.ts'
import {clients, cpu} from './info-process.ts'
import {commandCounters, commandstats, errorCounters, errorstats, latencystats, stats} from './info-stats.ts'
import {mayWait, nodeContext} from '../../execution/cluster-wide/whole-cluster.ts'
import {MODULES} from '../../../base/modules.ts'
import type {Context} from '../../execution/context.ts'
import type {HostFacts} from '../../execution/host.ts'
import type {ClusterFigures} from '../../execution/ports.ts'
import type {Field} from '../../execution/stats/info-field.ts'
import {searchFields} from '../search/info-search.ts'

/** `facts` collects the process's statistics only once for all sections. `cluster` is null for one node's. */
type Fields = (c: Context, facts: () => HostFacts, cluster: ClusterFigures | null) => readonly Field[]
type Section = readonly [name: string, title: string, fields: Fields, isDefault: boolean]

/** The sections that show `ClusterFigures`. */
const OF_CLUSTER = new Set(['clients', 'memory', 'stats', 'cpu', 'commandstats', 'errorstats'])
const OF_REQUESTS = new Set(['keyspace', 'stats', 'commandstats', 'errorstats'])
/** The width of Redis' LRU clock, which counts seconds. */
const LRU_CLOCK_BITS = 24

/** The port that the client came through, unless that is the cluster port. */
function otherPortOf({session, database}: Context, facts: HostFacts): number | undefined {
  if (session.isOfSentinelPort) return facts.sentinelPort
  if (session.isOfReplicaPort) return facts.replicaPort
  return database === null ? undefined : facts.standalonePort
}

function server(c: Context, facts: HostFacts): readonly Field[] {
  const {host} = c.engine
  const port = otherPortOf(c, facts)
  const zone = ownZone(c.engine)
  const uptimeS = Math.floor((c.now - facts.startedAt) / 1000)
  return [
    ['redis_version', REDIS_COMPAT_VERSION],
    ['kv_version', KV_VERSION],
    ['redis_mode', modeName(c)],
    ['os', facts.system],
    ['arch_bits', 64],
    ['process_id', facts.processId],
    ['run_id', facts.runId],
    ['tcp_port', port ?? facts.port],
    ['server_time_usec', c.now * 1000],
    ['uptime_in_seconds', uptimeS],
    ['uptime_in_days', Math.floor(uptimeS / 86_400)],
    ['hz', 10],
    ['configured_hz', 10],
    ['lru_clock', Math.floor(c.now / 1000) % 2 ** LRU_CLOCK_BITS],
    ['executable', facts.executable],
    ['config_file', ''],
    ['io_threads_active', 0],
    ...(zone === undefined ? [] : [['availability_zone', zone] as const]),
    [
      'listener0',
      `name=tcp,bind=${host.settings.get('bind')?.get() ?? ''},port=${port ?? host.settings.get('port')?.get() ?? facts.port}`,
    ],
  ]
}

function persistence(c: Context, facts: HostFacts): readonly Field[] {
  return [
    // Clients that check this field before they use a node then wait until it has joined its cluster.
    ['loading', c.engine.isLoading || isWaiting(c.engine) ? 1 : 0],
    ['async_loading', 0],
    ...loadingFields(c, facts),
    [
      'rdb_changes_since_last_save',
      facts.saveFile === '' && facts.saves === 0 ? c.effects.changes : facts.changesSinceSave,
    ],
    ['rdb_bgsave_in_progress', facts.isSaving ? 1 : 0],
    ['rdb_last_save_time', facts.lastSaveAt],
    ['rdb_last_bgsave_status', facts.lastSaveOk ? 'ok' : 'err'],
    ['rdb_last_bgsave_time_sec', facts.lastSaveTookS],
    ['rdb_current_bgsave_time_sec', facts.thisSaveTakesS],
    ['rdb_saves', facts.saves],
    ['rdb_last_cow_size', 0],
    ...aofFields(c, facts),
  ]
}

function replication(c: Context): readonly Field[] {
  return [
    ...replicationFields(c),
    ['master_failover_state', 'no-failover'],
    ['master_replid', c.engine.nodeId],
    ['master_replid2', '0'.repeat(40)],
    ['master_repl_offset', c.effects.changes],
    ['second_repl_offset', -1],
    ['repl_backlog_active', 0],
    ['repl_backlog_size', 0],
    ['repl_backlog_first_byte_offset', 0],
    ['repl_backlog_histlen', 0],
    ['kv_unacknowledged_bytes', unacknowledgedBytes(c)],
    ['kv_peer_received_bytes', c.engine.cluster?.links.receivedBytes ?? 0],
    ['kv_copies_by_snapshot', c.engine.cluster?.replica.snapshotCount ?? 0],
    ['kv_copies_by_catch_up', c.engine.cluster?.replica.resumeCount ?? 0],
  ]
}

/** The sections that do not describe the data. The sentinel port has them too. */
export const PROCESS_SECTIONS: readonly Section[] = [
  ['server', 'Server', (c, facts) => server(c, facts()), true],
  ['clients', 'Clients', (c, facts, cluster) => ofCluster(clients(c, facts()), cluster), true],
]

const SECTIONS: readonly Section[] = [
  ...PROCESS_SECTIONS,
  ['memory', 'Memory', (c, facts, cluster) => memory(c, facts(), cluster?.gauges), true],
  ['persistence', 'Persistence', (c, facts) => persistence(c, facts()), true],
  ['stats', 'Stats', (c, facts, cluster) => ofCluster(stats(c, facts()), cluster), true],
  ['replication', 'Replication', replication, true],
  ['datalog', 'Datalog', datalogFields, true],
  ['cpu', 'CPU', (_, facts, cluster) => ofCluster(cpu(facts()), cluster), true],
  ['modules', 'Modules', modules, true],
  ['search', 'Search', searchFields, false],
  ['databases', 'Databases', databaseFields, false],
  [
    'commandstats',
    'Commandstats',
    (c, _, cluster) =>
      commandstats(
        c,
        countersOr(cluster, () => commandCounters(c)),
      ),
    false,
  ],
  ['errorstats', 'Errorstats', (c, _, cluster) => errorstats(countersOr(cluster, () => errorCounters(c))), true],
  ['latencystats', 'Latencystats', latencystats, false],
  ['cluster', 'Cluster', (c) => [['cluster_enabled', c.database === null ? 1 : 0]], true],
  ['keyspace', 'Keyspace', keyspace, true],
]

export function info(c: Context): void {
  replyInfo(c, SECTIONS)
}

/** Replies with those of the sections that the request asks for. */
export function replyInfo(c: Context, sections: readonly Section[]): void {
  const {engine, session} = c
  const wanted = new Set(Array.from({length: c.argc - 1}, (_, i) => c.text(i + 1).toLowerCase()))
  const isAll = wanted.has('all') || wanted.has('everything')
  const isDefault = wanted.size === 0 || wanted.has('default')
  const chosen = sections.filter(([name, , , isInDefault]) => isAll || wanted.has(name) || (isDefault && isInDefault))
  let owed = 0
  const done = (): void => void (--owed === 0 && later((out) => out.verbatim('txt', infoText(contextOf(), chosen))))
  const contextOf = (): Context => Object.assign(nodeContext(engine), {session})
  if (c.database !== null && mayWait(c)) {
    // A client that names a section sees its own last requests in it, however often it asks.
    const insists = session.hasUsedDatabase && chosen.some(([name]) => wanted.has(name) && OF_REQUESTS.has(name))
    if (chosen.some(([name]) => name === 'keyspace') && engine.databaseSizes.refresh(done, insists)) owed++
    if (chosen.some(([name]) => OF_CLUSTER.has(name)) && engine.clusterStats.refresh(done, insists)) owed++
    if (wanted.has('keyspace')) session.hasUsedDatabase = false
  }
  if (owed === 0) return c.out.verbatim('txt', infoText(c, chosen))
  const later = c.defer()
}

function infoText(c: Context, sections: readonly Section[]): string {
  let known: HostFacts | undefined
  const facts = (): HostFacts => (known ??= c.engine.host.facts())
  const cluster = c.database === null ? null : c.engine.clusterStats.figures
  return sections.map(([, title, fields]) => sectionText(title, fields(c, facts, cluster))).join('\r\n')
}

function sectionText(title: string, fields: readonly Field[]): string {
  let text = `# ${title}\r\n`
  for (const field of fields) text += `${field[0]}:${field[1]}\r\n`
  return text
}

function modules(): Field[] {
  return MODULES.map(({name, version}) => [
    'module',
    `name=${name},ver=${version},api=1,filters=0,usedby=[],using=[],options=[]`,
  ])
}
