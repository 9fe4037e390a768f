/**
 * `--load`: a node that creates a cluster starts with the content of backups, logs, savefiles or Redis' files. With
 * `--accept-loss`, a node of an existing cluster restores only the buckets that the cluster has lost. That takes a
 * second flag so that a node that a supervisor restarts with the same flags does not bring back old content. The files
 * are not changed.
 *
 * Records go from temporary files straight into the engine, bucket by bucket, so nothing is in memory twice.
 */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {isReceipt} from '../../record/receipt.ts'
import {BUCKET_COUNT, REBUILD_PARTITIONS} from '../../constants.ts'
import {Replay} from '../../core/storage/changes/replay.ts'
import {joinSources, staleAmong, withSources, type Choice, SEVERAL_SAVES} from '../../datalog/rebuild/sources.ts'
import {KvError} from '../../errors.ts'
import {isRedisPath} from '../../redis-files/locate.ts'
import {savefileExists} from '../../savefile/savefile.ts'
import {dropExpired} from '../savefile/saver.ts'
import {refuseOpening} from '../security/loaded-access.ts'
import {loadRedisFiles} from './load-redis.ts'
import {requireDatabases, withOwnConfig} from './loaded-config.ts'
import type {Engine} from '../../core/engine.ts'
import type {Content} from '../../datalog/rebuild/open-content.ts'
import type {Rebuilt} from '../../datalog/rebuild/rebuild.ts'
import {tagUsersOf} from '../../base/keys/key-owner.ts'
import {ownersIn, type RecordedCatalog} from '../../record/catalog.ts'
import {isOfDecision} from '../../record/intent.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions} from '../options.ts'

const RANGES_CHARS_MAX = 60

export interface ContentLoaded {
  /** The buckets that are missing from the loaded files. */
  readonly unknown: readonly number[]
  readonly catalog: RecordedCatalog | undefined
}

/**
 * Loads the files of `options.load` into the empty engine. Returns null without `--load`. Errors: E_USAGE if this node
 * may not start with them, if buckets are missing and their loss is not accepted, or if protected data would be open;
 * E_TARGET if the data exceeds the memory limit; those of the files.
 */
export async function loadContent(
  engine: Engine,
  options: NodeOptions,
  isFounder: boolean,
  log: NodeLog,
): Promise<ContentLoaded | null> {
  const {load} = options
  if (load === undefined) return null
  const path = load.join(' ')
  await refuseLoad(path, options, isFounder)
  if (isOfRedis(options)) return {unknown: [], catalog: await loadRedisFiles(engine, options, log)}
  return withSources(load, async (sources) => {
    const all: Rebuilt[] = []
    const acceptsStale = options.acceptsLoss ?? false
    const isOnlySource = sources.length === 1
    try {
      for (const source of sources)
        all.push(await source.rebuild({mayBeEmpty: !isOnlySource, isOnlySource, acceptsStale}))
      const choice = joinSources(all)
      if (!options.acceptsLoss || choice.missing.length === BUCKET_COUNT) refuseMissing(path, choice.missing, sources)
      if (!options.acceptsLoss) refuseOld(path, choice)
      const stale = sources.flatMap(
        (source, i) => source.stale?.filter((bucket) => choice.sourceOf[bucket] === i) ?? [],
      )
      if (stale.length > 0)
        log.warn({count: stale.length}, 'these buckets come from stale copies, as --accept-loss says')
      const {catalog} = all[choice.newest]!
      const isOlderLog = sources[choice.newest]!.kind === 'log' && catalog?.needsPassword === undefined
      if (isFounder) refuseOpening(engine, options, {path, catalog, isOlderLog}, log)
      const expired = await apply(engine, all, choice, isFounder)
      if (isFounder) {
        requireFit(engine, path, `Raise the limit, or start an empty cluster with enough nodes for kv restore ${path}`)
        requireDatabases(engine, catalog, path)
        engine.tagUsage.add(tagUsersOf(ownersIn(catalog), engine.keyspace.tags.filled))
      }
      const asOf = new Date(Math.max(...all.map(({summary}) => summary.lastTime))).toISOString()
      log.info({path, keys: engine.keyspace.keyCount, expired, asOf}, 'content loaded')
      warnOfAge(log, choice, isOlderLog && isOnlySource)
      return {unknown: choice.missing, catalog: isFounder ? withOwnConfig(engine, options, catalog, log) : catalog}
    } finally {
      for (const rebuilt of all) await rebuilt.close()
    }
  })
}

/**
 * True if the paths, or flags that apply only to Redis' files, show that `--load` names files of Redis. Errors: E_USAGE
 * if only some of the paths are such files.
 */
function isOfRedis({load = [], hasClusterKeys, skipsUnsupported}: NodeOptions): boolean {
  const count = load.filter(isRedisPath).length
  if (count > 0 && count < load.length) {
    const hint = "Load kv's own files, then add the others with kv import."
    throw new KvError('E_USAGE', '--load names files of kv and of Redis together, or one that does not exist.', hint)
  }
  return count > 0 || hasClusterKeys === true || skipsUnsupported === true
}

/** Applies each bucket's records from its chosen source. Returns how many keys had already expired. */
async function apply(engine: Engine, all: readonly Rebuilt[], {sourceOf}: Choice, isFounder: boolean): Promise<number> {
  const replay = new Replay(engine.effects, true)
  for (const [index, rebuilt] of all.entries()) {
    for (let partition = 0; partition < REBUILD_PARTITIONS; partition++) {
      await rebuilt.each(partition, (record) => {
        // The cluster's other buckets may be waiting for a decision of a lost one.
        if (sourceOf[record.bucket] !== index || (isReceipt(record) && (isFounder || !isOfDecision(record)))) return
        replay.apply(record)
        // Free deleted values after each record, because a log may contain many versions of a large key.
        engine.keyspace.collect(Number.MAX_SAFE_INTEGER)
      })
      await nextTurn()
    }
  }
  return dropExpired(engine)
}

/**
 * Checks that the data fits the memory limit, or the node would evict keys or refuse writes at once. Errors: E_TARGET.
 */
export function requireFit({eviction, keyspace}: Engine, what: string, hint: string): void {
  keyspace.collect(Number.MAX_SAFE_INTEGER)
  if (!eviction.isOverWhenCompressed()) return
  const text = `${what} needs ${keyspace.memory.usedBytes} bytes of memory, and does not fit --max-memory (${eviction.maxBytes} bytes).`
  throw new KvError('E_TARGET', text, hint)
}

function warnOfAge(log: NodeLog, {unfinished}: Choice, isOneOlderLog: boolean): void {
  if (unfinished.length > 0) {
    const words = 'these buckets are older than the rest, as --accept-loss allows'
    log.warn({unfinished: unfinished.length, buckets: formatBuckets(unfinished)}, words)
  }
  if (!isOneOlderLog) return
  const why =
    "kv 0.6 or older wrote this log: if it is one node's own, it has old states of buckets that the node gave away"
  log.warn({}, `${why}; name the data dirs of all nodes with --load to get the newest`)
}

function refuseOld(path: string, {unfinished, isOfSeveralSaves}: Choice): void {
  if (isOfSeveralSaves)
    throw new KvError('E_USAGE', SEVERAL_SAVES, 'Name the files of one save. To start with these, add --accept-loss.')
  if (unfinished.length === 0) return
  throw new KvError(
    'E_USAGE',
    `${path} has only an older state of ${unfinished.length} of its buckets, because their newer snapshots were not finished.`,
    'Name the data dirs of the other nodes too. To start with the older state, add --accept-loss.',
  )
}

/** Rejects `--load` on a node that has loaded data from its own journal. Errors: E_USAGE. */
export function requireNoLoad({load}: NodeOptions): void {
  if (load === undefined) return
  const path = load.join(' ')
  throw new KvError(
    'E_USAGE',
    `This node has data of its own in its data dir, and --load ${path} would mix it with other data.`,
    `Start it without --load. To restore buckets that its cluster has lost, start another, empty node: kv node start --port 0 --join HOST:PORT --load ${path} --accept-loss`,
  )
}

/** Throws E_USAGE if this node may not use `--load`, because it gets its data from elsewhere or holds none. */
async function refuseLoad(path: string, options: NodeOptions, isFounder: boolean): Promise<void> {
  const {saveFile} = options
  const refuse = (why: string, hint: string): never => {
    throw new KvError('E_USAGE', `--load ${path} is for a node that creates a new cluster, but ${why}.`, hint)
  }
  const hint = `Add --accept-loss to bring back what that cluster has lost. Or start it without --load, then bring the keys in with ${options.load!.some(isRedisPath) ? 'kv import' : 'kv restore'}.`
  if (!options.acceptsLoss) {
    if ((options.join?.length ?? 0) > 0) refuse('this one joins one', hint)
    if (!isFounder) refuse('this one belongs to a cluster, as its data dir says', hint)
  }
  if (options.isVoterOnly) refuse('this one holds no data (--voter-only)', 'Load it in a node that does.')
  if (saveFile !== undefined && (await savefileExists(saveFile))) {
    refuse(`there is a savefile too, ${saveFile}`, 'Decide which of the two is meant, and move the other one away.')
  }
}

/**
 * Throws E_USAGE if buckets are missing. A missing bucket is never served as empty unless the operator accepts that.
 */
function refuseMissing(path: string, missing: readonly number[], sources: readonly Content[]): void {
  if (missing.length === 0) return
  const ranges = formatBuckets(missing)
  const which =
    ranges.length > RANGES_CHARS_MAX ? `${ranges.slice(0, ranges.lastIndexOf(',', RANGES_CHARS_MAX))},...` : ranges
  const stale = staleAmong(sources, missing).length
  const start = stale > 0 ? `stale copies of ${stale} of these buckets, and the rest empty` : 'these buckets empty'
  const rest =
    missing.length - stale < BUCKET_COUNT ? ` If they are gone, add --accept-loss to begin with ${start}.` : ''
  throw new KvError(
    'E_USAGE',
    `${path} has no complete snapshot of ${missing.length} buckets (${which}), so their data is unknown.`,
    `A node's journal or savefile has only that node's buckets. Name those of the other nodes too: --load ${path} PATH...${rest}`,
  )
}
