/**
 * `kv migrate check`, also the first step of `kv migrate start`: whether the source can be followed, and whether kv
 * can take it. It changes nothing.
 */
import {requireSettled} from '../../datalog/rebuild/unfinished-spread.ts'
import {formatAddress} from '../../base/address.ts'
import {bucketsWhere, parseBuckets} from '../../base/bucket-ranges.ts'
import {Connection} from '../../client/connection/connection.ts'
import {isList, replyEntries, replyText} from '../../client/protocol/reply.ts'
import {databaseBucket, standalonePorts} from '../../client/routing/standalone-ports.ts'
import {BUCKET_COUNT, DATABASES_DEFAULT} from '../../constants.ts'
import {mayDisable} from '../../protocol/settings.ts'
import {KvError, type ErrorCode} from '../../errors.ts'
import {isActive} from '../../protocol/migration.ts'
import {isRewritten} from '../../redis-files/newer-commands.ts'
import {counted, formatCount} from '../text/units.ts'
import {requireDatabases, requireRoom} from '../cluster/target-room.ts'
import {findGains, removedCommands} from './access-gains.ts'
import {slotHasMoved} from './follower/snapshot-load.ts'
import {printable, type Source, type Topology} from './source.ts'
import {allowsPsync, bucketsOfShards, hasOpenSlots, surveyMaster, type MasterFacts} from './survey.ts'
import {usersOf} from './users.ts'
import {MODULES} from '../../base/modules.ts'
import type {Target} from './target.ts'
import {indexesOfSource} from './indexes.ts'
import {unreadableKinds} from './sample-formats.ts'
import {isRole} from '../../base/user-names.ts'

/**
 * kv needs at least this share of the memory that Redis uses for the same keys. The follower measures the snapshot
 * before it loads it.
 */
const LEAST_MEMORY_SHARE = 0.2
/** Memory use up to this size is ignored, because on a small server most of it is not keys. */
const MEMORY_NOISE_BYTES = 4 * 1024 * 1024
/** Servers, sentinels and operators send these; applications do not. */
const OF_SERVERS = /^(p?sync|replconf|replicaof|slaveof|failover|(cluster|debug|module)(\|.*)?)$/

const COUNTS_AS_REPLICA =
  'The follower counts as a replica for min-replicas-to-write and WAIT, but is never promoted. Raise both by 1 until the cutover.'

export interface Finding {
  /** A stable word for scripts. */
  readonly kind: string
  /** A `blocker` keeps the migration from starting. */
  readonly severity: 'blocker' | 'warning'
  readonly text: string
  readonly code?: ErrorCode
  readonly hint?: string | undefined
}

export interface Checked {
  readonly topology: Topology
  readonly masters: readonly MasterFacts[]
  /** As in `Migration`. */
  readonly databases: number
  readonly buckets: readonly number[]
  readonly hasPsync: boolean
  readonly users: readonly string[] | null
  readonly modules: readonly string[]
  /** The commands that the old server's clients cannot use. */
  readonly removed: readonly string[]
  readonly findings: readonly Finding[]
}

const warning = (kind: string, text: string): Finding => ({kind, severity: 'warning', text})

function blocker(kind: string, {code, message, hint}: KvError): Finding {
  return {kind, severity: 'blocker', text: message.replace(' Nothing was written.', ''), code, hint}
}

/** Errors: those of the connections. */
export async function checkMigration(target: Target, source: Source): Promise<Checked> {
  requireSettled(target.state)
  const topology = await source.topology()
  const {kind, shards} = topology
  if (shards.length === 0) throw new KvError('E_MIGRATION', 'The old cluster has no master with slots.')
  const masters = await Promise.all(shards.map((shard) => surveyMaster(source, shard)))
  const {migration} = target.state
  const databases =
    kind === 'cluster' ? 0 : isActive(migration) ? migration.databases : await databasesOf(target, masters[0]!)
  const ofDatabases = Array.from(
    {length: databases},
    (_, db) => databaseBucket(target.state, db) ?? bucketsWhere(() => true),
  ).flat()
  const buckets = kind === 'cluster' ? bucketsOfShards(shards) : [...new Set(ofDatabases)].sort((a, b) => a - b)
  const {master} = shards[0]!
  const modules = await source.send(master, ['MODULE', 'LIST'])
  const facts = {
    ...{topology, masters, databases, buckets},
    removed: await removedCommands(source, master, masters[0]!.major),
    hasPsync: await allowsPsync(source, masters[0]!),
    users: (await usersOf(source, master))?.filter((one) => !isRole(one)).map(({name}) => printable(name)) ?? null,
    modules: (isList(modules) ? modules : []).map((one) => printable(replyText(replyEntries(one)?.[0]?.[1]) ?? '')),
  }
  const findings = [
    ...(await sourceFindings(source, facts)),
    ...(await commandFindings(target, source, facts)),
    ...(await targetFindings(target, facts)),
    ...(await accessFindings(target, source, facts)),
  ]
  return {...facts, findings: findings.sort((a, b) => a.severity.localeCompare(b.severity))}
}

type Facts = Omit<Checked, 'findings'>

/**
 * The number of databases to migrate: all that kv has, so that a client of the standalone port never sees a mix of both
 * sides.
 */
async function databasesOf({state, link}: Target, {keys}: MasterFacts): Promise<number> {
  const [port] = standalonePorts(state, link.address, 0)
  if (port === undefined) return Math.max(DATABASES_DEFAULT, keys.length)
  const connection = await Connection.connect(port, link.access)
  const reply = await connection.call(['CONFIG', 'GET', 'databases']).finally(() => connection.close())
  return Number(replyText(replyEntries(reply)?.[0]?.[1]))
}

async function sourceFindings(
  source: Source,
  {topology, masters, hasPsync, modules, databases}: Facts,
): Promise<Finding[]> {
  const {shard, major, product} = masters[0]!
  const findings: Finding[] = []
  if (topology.kind === 'cluster' && (await hasOpenSlots(source, topology.shards)))
    findings.push(blocker('open-slots', slotHasMoved()))
  if (topology.kind === 'cluster' && masters.some(({keys}) => keys.length > 1))
    findings.push(blocker('databases', new KvError('E_UNSUPPORTED', 'The old cluster has keys outside database 0.')))
  if (!hasPsync)
    findings.push(
      warning(
        'no-psync',
        'The old server forbids PSYNC. kv can copy it by SCAN and DUMP, but writes must stop for that.',
      ),
    )
  if (hasPsync && major < 5)
    findings.push(
      warning('old-version', `${product} replicates scripts, not their effects, so any script stops the follower.`),
    )
  const minReplicas = await source.setting(shard.master, 'min-replicas-to-write')
  if (minReplicas === null)
    findings.push(
      warning('no-config', 'The old server forbids CONFIG, so a cutover cannot fence it and needs --no-fence.'),
    )
  if (hasPsync && Number(minReplicas) > 0) findings.push(warning('min-replicas', COUNTS_AS_REPLICA))
  const hint = 'Drop or redefine the index there, or give the login +ft._list and +ft.info.'
  for (const problem of (await indexesOfSource(source, shard.master, databases))?.problems ?? [])
    findings.push(blocker('index', new KvError('E_UNSUPPORTED', problem, hint)))
  for (const problem of await unreadableKinds(source, masters[0]!))
    findings.push(blocker('format', new KvError('E_UNSUPPORTED', problem, 'Delete or convert such keys there.')))
  // Valkey's scripting is a module. Its `bf` is not that of Redis, and hashes differently.
  const builtIn = product.startsWith('Valkey') ? ['lua', 'json', 'search'] : MODULES.map(({name}) => name)
  const foreign = modules.filter((name) => !builtIn.includes(name))
  if (foreign.length > 0)
    findings.push(
      warning('modules', `kv lacks these modules, and stops at a key or command of one: ${foreign.join(', ')}.`),
    )
  return findings
}

async function accessFindings(target: Target, source: Source, {topology, removed}: Facts): Promise<Finding[]> {
  const {master} = topology.shards[0]!
  const gains = await findGains({target, source, master}, removed, true)
  const findings = gains.map(({isLater, text, hint}) =>
    isLater
      ? warning('wider-permissions', `${text} Before kv takes over: ${hint}`)
      : blocker(
          'open',
          new KvError('E_REFUSED', text, `${hint} To accept that, add --allow-open to \`kv migrate start\`.`),
        ),
  )
  const disabled = removed.filter((name) => name !== 'debug' && mayDisable(name))
  if (disabled.length > 0) {
    const names = disabled.join(', ').toUpperCase()
    findings.push(warning('removed-commands', `The old server has removed or renamed ${names}. kv disables them too.`))
  }
  return findings
}

/** The commands that the source has run since its statistics were reset, and kv lacks. */
async function commandFindings({link}: Target, source: Source, {topology}: Facts): Promise<Finding[]> {
  const calls = new Map<string, number>()
  for (const {master} of topology.shards) {
    for (const [field, value] of await source.info(master, 'commandstats')) {
      const [name, count] = [field.slice('cmdstat_'.length), Number(/^calls=(\d+)/.exec(value)?.[1] ?? 0)]
      if (count > 0 && !OF_SERVERS.test(name)) calls.set(name, (calls.get(name) ?? 0) + count)
    }
  }
  const described = calls.size === 0 ? [] : await link.call(['COMMAND', 'INFO', ...calls.keys()])
  const missing = [...calls].filter((_, i) => isList(described) && described[i] === null)
  return missing.map(([name, count]) => {
    // Redis sends RESTORE to its replicas in place of HIMPORT.
    const effect =
      isRewritten(name) || name.startsWith('himport')
        ? 'It fails through kv.'
        : 'It fails through kv, and if it writes, it stops the follower.'
    const text = `kv lacks ${name.replace('|', ' ').toUpperCase()}, which was called ${counted(count, 'time')}. ${effect}`
    return warning('command', text)
  })
}

async function targetFindings(target: Target, facts: Facts): Promise<Finding[]> {
  const {state, link} = target
  const {masters, databases, buckets} = facts
  const findings: Finding[] = []
  const look = (kind: string, check: Promise<void>): Promise<unknown> =>
    check.catch((error: unknown) => {
      if (!(error instanceof KvError) || error.code !== 'E_TARGET') throw error
      findings.push(blocker(kind, error))
    })
  if (databases > 0) await look('databases', requireDatabases(state, link, masters[0]!.keys.length))
  if (databases > 0 && masters[0]!.keys.length > databases && findings.length === 0) {
    const text = `The old server uses database ${masters[0]!.keys.length - 1}, and kv has only ${databases} databases.`
    const hint = `Restart the nodes, one by one, with --databases ${masters[0]!.keys.length}.`
    findings.push(blocker('databases', new KvError('E_TARGET', text, hint)))
  }
  await look('memory', requireRoom(state, link, leastBytes(target, facts)))
  if (!isActive(state.migration)) await look('own-keys', requireEmpty(target, buckets))
  if (databases > 0 && state.members.every(({standalonePort}) => !standalonePort))
    findings.push(warning('no-standalone-port', 'Clients reach databases by --standalone-port, and no node has one.'))
  return findings
}

/** A lower bound of the memory needed, by bucket. Databases share it in proportion to their keys. */
function leastBytes({state}: Target, {masters}: Facts): Float64Array {
  const least = new Float64Array(BUCKET_COUNT)
  for (const {shard, keys, bytes} of masters) {
    const [slots, all] = [parseBuckets(shard.slots)!, keys.reduce((sum, count) => sum + count, 0)]
    const total = LEAST_MEMORY_SHARE * Math.max(0, bytes - MEMORY_NOISE_BYTES)
    for (const slot of slots) least[slot] = total / slots.length
    if (slots.length === 0)
      for (const [db, count] of keys.entries()) {
        const bucket = databaseBucket(state, db)
        const buckets = bucket === null ? [...least.keys()] : [bucket]
        for (const one of buckets) least[one]! += (total * count) / all / buckets.length
      }
  }
  return least
}

/** Errors: E_TARGET. */
async function requireEmpty(target: Target, buckets: readonly number[]): Promise<void> {
  const keys = await target.countKeys(buckets)
  if (keys === 0) return
  const text = `kv has ${formatCount(keys)} ${keys === 1 ? 'key' : 'keys'} of its own in the buckets that the old server's keys need.`
  throw new KvError('E_TARGET', text, 'To delete them, add --replace to `kv migrate start`.')
}

/** `Valkey 9.1.0 at 10.0.0.5:6379, with Sentinel` */
export function sourceInWords({topology, masters}: Pick<Checked, 'topology' | 'masters'>): string {
  const {product, shard} = masters[0]!
  if (topology.kind === 'cluster') return `a cluster of ${product} with ${counted(masters.length, 'master')}`
  return `${product} at ${formatAddress(shard.master)}${topology.kind === 'sentinel' ? ', with Sentinel' : ''}`
}
