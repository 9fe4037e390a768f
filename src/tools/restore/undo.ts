/**
 * `kv restore --undo`: brings back the keys that a flush has deleted, while their databases serve.
 *
 * There is no fence. A key is left out if the log has a later change of it, and a master keeps a key that exists. Each
 * key appears atomically. The undo's own writes are later changes too, so a second run writes only what the first has
 * not.
 */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {tagBucket} from '../../base/database-tag.ts'
import {printable} from '../../base/monitoring/printable.ts'
import {SPREAD_TAG, databaseOfTag, isLive, ownerOfTag, tagOfDatabase} from '../../base/spread.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {requireSettled} from '../../datalog/rebuild/unfinished-spread.ts'
import {RestoreContent} from '../../datalog/restore/restore-content.ts'
import {KvError} from '../../errors.ts'
import {restoreInWords} from '../../protocol/restore.ts'
import {parsePosition} from '../../record/log-position.ts'
import {HistoryReader} from '../cluster/history.ts'
import {syncLogs} from '../cluster/target-room.ts'
import {counted, formatCount} from '../text/units.ts'
import {KeySender} from '../transfer/key-sender.ts'
import {isLargeKey} from '../transfer/key-sizes.ts'
import {cutsOf, eventsOfFlush} from './flush-event.ts'
import {lackOfRoom, tooSmall} from './restore-room.ts'
import {withRestoreSource, type RestoreSource} from './restore-source.ts'
import {RestoreTarget, type TargetOptions} from './restore-target.ts'
import type {HistoryEvent} from '../../base/monitoring/cluster-event.ts'
import type {StoredIndex} from '../../base/search/stored-index.ts'
import type {BucketStore} from '../../datalog/rebuild/bucket-store.ts'
import {renamedIndexes, type Renaming} from '../../datalog/restore/renaming.ts'
import {addressOf, type ClusterState} from '../cluster/cluster-state.ts'
import type {RestoreOptions} from './restore.ts'

const TURN_KEYS = 2_000
const DEFINITION_CHARS_MAX = 1_000
const CURES = new Map([
  ['OOM', 'Raise the limit with `kv config set maxmemory SIZE`. '],
  ['NOPERM', 'Log in as a user who may write all keys. '],
])

export interface UndoOptions
  extends TargetOptions, Pick<RestoreOptions, 'paths' | 'acceptsLoss' | 'isDryRun' | 'onProgress'> {
  readonly event: number
  /** Called before the first write. Errors: E_REFUSED. */
  readonly announce: (plan: UndoPlan) => Promise<void>
}

export interface UndoPlan {
  readonly events: readonly HistoryEvent[]
  /** The databases that get keys, by their present numbers. None for a flush on the cluster port. */
  readonly databases: readonly number[]
  readonly keys: number
  readonly expired: number
  readonly memoryBytes: number
  readonly remarks: readonly string[]
}

export interface UndoResult extends UndoPlan {
  /** Keys of the plan that clients had written meanwhile. */
  readonly kept: number
}

/** The keys of one database, or with `tags` null all keys of the flushed buckets. */
interface Part {
  readonly source: RestoreSource
  readonly tags: Renaming | null
}

/** Errors: E_NOT_FOUND, E_USAGE and E_TARGET before the first write; E_PARTIAL or E_INTERRUPTED after it. */
export function undoFlush(options: UndoOptions): Promise<UndoResult> {
  return RestoreTarget.with(options, async (target) => {
    const {state} = target
    requireSettled(state)
    if (state.restore) {
      const text = `The restore of ${restoreInWords(state.restore)} has not finished. Nothing was written.`
      throw new KvError('E_RESTORE', text, 'Run that one again, or end it with `kv restore --abort`.')
    }
    const events = eventsOfFlush(await new HistoryReader(options.link).next(), options.event)
    if (!options.acceptsLoss) requireRunningLog(state)
    return withParts(options, state, readings(events), async (parts) => {
      const expiredAt = Date.now()
      const indexes = parts.flatMap(({source, tags}) => renamedIndexes(source.catalog, tags))
      const plan = {
        events,
        databases: parts.flatMap(({tags}) => (tags ? databaseOfTag(state, tags.to) : [])).sort((a, b) => a - b),
        remarks: [...new Set(parts.flatMap(({source}) => source.remarks)), ...(await indexRemarks(indexes, target))],
        ...(await measure(contentsOf(parts, expiredAt, options), options)),
      }
      await options.announce(plan)
      if (!options.isDryRun)
        for (const {source, tags} of parts) await target.addIndexes(renamedIndexes(source.catalog, tags))
      const isWanted = !options.isDryRun && plan.keys > 0
      return {
        ...plan,
        kept: isWanted ? await write(contentsOf(parts, expiredAt, options), target, plan.keys, options) : 0,
      }
    })
  })
}

async function indexRemarks(indexes: readonly StoredIndex[], target: RestoreTarget): Promise<string[]> {
  const states = await target.compareIndexes(indexes)
  const shown = (text: string): string => printable(Buffer.from(text, 'latin1').toString(), DEFINITION_CHARS_MAX)
  const remarks = indexes.flatMap(({name, args}, i) => {
    if (states[i] === 'same') return []
    if (states[i] === 'none') return `This brings back the search index ${shown(name)}.`
    return (
      `The search index ${shown(name)} has another definition now, and keeps it. ` +
      `Before the flush it was: ${shown(args.join(' '))}`
    )
  })
  return [...new Set(remarks)]
}

/** Errors: E_TARGET. */
function requireRunningLog({members}: ClusterState): void {
  const logs = members.filter(({log}) => log !== undefined)
  if (logs.length === 0 || logs.some(({isDown}) => !isDown)) return
  throw new KvError(
    'E_TARGET',
    `The data log ${addressOf(logs[0]!)} is down, so it may lack the flush or later deletions. Nothing was written.`,
    'Start it, and run this again. To use the log as it is, add --accept-loss.',
  )
}

/** Creates the contents lazily, so that only one at a time has its keys in memory. */
function* contentsOf(parts: readonly Part[], expiredAt: number, {signal}: UndoOptions): Generator<RestoreContent> {
  for (const {source, tags} of parts) yield new RestoreContent({...source, tags, expiredAt, signal})
}

/** One pass over the log can cut each bucket only once, so events that may share a bucket get separate passes. */
function readings(events: readonly HistoryEvent[]): HistoryEvent[][] {
  const turnOf = (event: HistoryEvent, i: number): number =>
    bucketOf(event) === undefined
      ? -1
      : events.slice(0, i).filter((other) => bucketOf(other) === bucketOf(event)).length
  return [...Map.groupBy(events, turnOf).values()]
}

function bucketOf({position = ''}: HistoryEvent): number | undefined {
  return parsePosition(position)?.bucket
}

function withParts<T>(
  options: UndoOptions,
  state: ClusterState,
  [events, ...rest]: readonly HistoryEvent[][],
  work: (parts: readonly Part[]) => Promise<T>,
): Promise<T> {
  if (!events) return work([])
  return withRestoreSource(
    {...options, clusterId: state.clusterId, before: cutsOf(events), dropsChanged: true},
    (source) => {
      const tags = new Set(events.map((event) => renamingOf(event, source, state)))
      const parts = [...tags].map((one) => ({source, tags: one}))
      return withParts(options, state, rest, (others) => work([...parts, ...others]))
    },
  )
}

/** Keys return under their stored names, so they follow their database through SWAPDB, unless it was spread since. */
function renamingOf(event: HistoryEvent, {catalog}: RestoreSource, state: ClusterState): Renaming | null {
  const bucket = bucketOf(event)
  if (event.database === undefined) {
    if (isLive(catalog?.spread) || !state.spread) return null
    const hint = 'Restore each database with --before-event and the id of its own event.'
    throw new KvError('E_TARGET', 'A database was spread after this flush of whole masters. Nothing was written.', hint)
  }
  const toSpread = state.spread
  if (bucket === undefined) return {from: SPREAD_TAG, to: SPREAD_TAG, fromSpread: toSpread, toSpread}
  // The log may have recorded a SWAPDB only after the flush that followed it.
  const likely = [tagOfDatabase(catalog ?? {}, event.database), ...Array(SPREAD_TAG).keys()]
  const from = likely.find((tag) => tagBucket(tag) === bucket)!
  return {from, to: ownerOfTag(toSpread, from), toSpread}
}

/** Errors: E_TARGET if the keys do not fit. */
async function measure(
  contents: Iterable<RestoreContent>,
  options: UndoOptions,
): Promise<Pick<UndoPlan, 'keys' | 'expired' | 'memoryBytes'>> {
  const bytes = new Float64Array(BUCKET_COUNT)
  let [keys, expired] = [0, 0]
  for (const content of contents) {
    const measures = await content.measure((share) => options.onProgress('read', share, 1))
    measures.bytes.forEach((size, bucket) => (bytes[bucket]! += size))
    keys = measures.keys.reduce((sum, count) => sum + count, keys)
    expired += measures.expired
  }
  options.onProgress('place', 0, 1)
  const lack = keys > 0 && (await lackOfRoom(options, bytes, {isFreeing: true}))
  if (!lack) return {keys, expired, memoryBytes: bytes.reduce((sum, size) => sum + size)}
  const {code, message, hint} = tooSmall(lack, null)
  throw new KvError(code, `${message} Nothing was written.`, hint)
}

/** Returns how many of the keys existed. */
async function write(
  contents: Iterable<RestoreContent>,
  target: RestoreTarget,
  total: number,
  options: UndoOptions,
): Promise<number> {
  const large = new Set<number>()
  const sender = new KeySender(target.keys, false, large)
  let count = 0
  const sendBucket = async (store: BucketStore, bucket: number): Promise<void> => {
    for (const key of store.keys(bucket)) {
      let changes = 0
      count++
      if (isLargeKey(key)) large.add(count)
      store.describe(key, (change) => sender.write(change, changes++ === 0))
      const pause = sender.sendIfFull() ?? (count % TURN_KEYS === 0 && nextTurn())
      if (!pause) continue
      await pause
      options.onProgress('write', sender.done, total)
      if (options.signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
    }
  }
  try {
    for (const content of contents)
      for await (const {store, buckets} of content.loaded())
        for (const bucket of buckets) await sendBucket(store, bucket)
    await sender.finish()
    await syncLogs(options.link, options.timeoutMs)
    return sender.kept
  } catch (error) {
    await sender.abandon()
    throw error instanceof KvError ? unfinished(error, sender.done, total) : error
  }
}

function unfinished({code, message}: KvError, done: number, total: number): KvError {
  const cure = CURES.get(message.split(' ')[0]!) ?? ''
  return new KvError(
    code === 'E_INTERRUPTED' ? code : 'E_PARTIAL',
    `${message.replace(/\.?$/, '.')} ${formatCount(done)} of ${counted(total, 'key')} are back, and none was overwritten.`,
    `${cure}Run the same command again to continue.`,
  )
}
