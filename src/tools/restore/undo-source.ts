/** Reads from a data log the keys and indexes that an undo brings back, and checks that the log can know them. */
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {NO_TAG, tagBucket} from '../../base/database-tag.ts'
import {SPREAD_TAG, bucketsOfTag, isLive, ownerOfTag, tagOfDatabase} from '../../base/spread.ts'
import {renamedIndexes, type Renaming} from '../../datalog/restore/renaming.ts'
import {KvError} from '../../errors.ts'
import {dropIdOf} from '../../record/flush-mark.ts'
import {parsePosition} from '../../record/log-position.ts'
import {shortRanges} from '../text/ranges.ts'
import {counted} from '../text/units.ts'
import {cutsOf, isDrop} from './flush-event.ts'
import {withRestoreSource, type RestoreSource, type SourceChoice} from './restore-source.ts'
import type {HistoryEvent} from '../../base/monitoring/cluster-event.ts'
import type {StoredIndex} from '../../base/search/stored-index.ts'
import type {Aftermath} from '../../datalog/rebuild/undo-picker.ts'
import type {ClusterState} from '../cluster/cluster-state.ts'

/** The keys of one database, or with `tags` null the keys of the flushed buckets under their stored names. */
export interface Part {
  readonly source: RestoreSource
  readonly tags: Renaming | null
  /** The tags of the databases that the flush has left. */
  readonly without: readonly number[]
  readonly indexes: readonly StoredIndex[]
  readonly aftermath: Aftermath
}

type Choice = Pick<SourceChoice, 'paths' | 'acceptsLoss' | 'signal' | 'onProgress'> & {
  readonly ownId?: string | undefined
}

/** Runs `work` with the parts, and removes the temporary files. Errors: E_TARGET, those of `withRestoreSource`. */
export function withParts<T>(
  choice: Choice,
  state: ClusterState,
  events: readonly HistoryEvent[],
  work: (parts: readonly Part[]) => Promise<T>,
): Promise<T> {
  const read = ([own, ...rest]: readonly HistoryEvent[][], parts: readonly Part[]): Promise<T> => {
    if (!own) return work(parts)
    const undo = {
      ownId: choice.ownId,
      spreadTag: own.some((one) => isSpreadSince(one, state)) ? state.spread!.tag : undefined,
    }
    return withRestoreSource({...choice, clusterId: state.clusterId, before: cutsOf(own), undo}, (source) =>
      read(rest, [...parts, ...partsOf(own, source, state)]),
    )
  }
  return read(readings(events), [])
}

/** The buckets into which the keys of these events return. */
export function bucketsOfEvents(events: readonly HistoryEvent[], state: ClusterState): number[] {
  const buckets = events.map((event) => (isSpreadSince(event, state) ? undefined : bucketOf(event)))
  return buckets.every((bucket) => bucket !== undefined) ? [...new Set(buckets)].sort((a, b) => a - b) : bucketsOfTag()
}

/** One pass over the log can cut each bucket only once, so events that may share a bucket get separate passes. */
function readings(events: readonly HistoryEvent[]): HistoryEvent[][] {
  const turnOf = (event: HistoryEvent, i: number): number =>
    bucketOf(event) === undefined || isDrop(event)
      ? -1
      : events.slice(0, i).filter((other) => bucketOf(other) === bucketOf(event)).length
  return [...Map.groupBy(events, turnOf).values()]
}

/** The bucket of an ordinary database's event. */
function bucketOf({position = '', tag = NO_TAG}: HistoryEvent): number | undefined {
  return tag === NO_TAG || tag === SPREAD_TAG ? parsePosition(position)?.bucket : tagBucket(tag)
}

function isSpreadSince(event: HistoryEvent, {spread}: ClusterState): boolean {
  return isLive(spread) && bucketOf(event) === tagBucket(spread.tag)
}

function partsOf(events: readonly HistoryEvent[], source: RestoreSource, state: ClusterState): Part[] {
  const drop = events.find(isDrop)
  const without = events.flatMap(({keptTags = []}) => keptTags)
  const indexes = source.catalog?.indexes?.filter(({id, tag}) =>
    drop ? dropIdOf(id) === drop.flushId : !without.includes(tag),
  )
  const catalog = source.catalog && {...source.catalog, indexes: indexes ?? []}
  const aftermath = source.all[0]!.summary.aftermath!
  const renamings = new Set((drop ? [drop] : events).map((event) => renamingOf(event, source, state)))
  return [...renamings].map((tags) => ({
    source: {...source, catalog},
    tags,
    without,
    indexes: renamedIndexes(catalog, tags),
    aftermath,
  }))
}

/** Keys return under their stored names, so they follow their database through SWAPDB, unless it was spread since. */
function renamingOf(event: HistoryEvent, {catalog}: RestoreSource, state: ClusterState): Renaming | null {
  const bucket = bucketOf(event)
  if (event.database === undefined) {
    if (isLive(catalog?.spread) || !state.spread) return null
    const hint = 'Restore each database with --before-event and the id of its own event, or with --db N --until TIME.'
    throw new KvError(
      'E_TARGET',
      'A database was spread after this event on the cluster port. Nothing was written.',
      hint,
    )
  }
  const toSpread = state.spread
  if (bucket === undefined) return {from: SPREAD_TAG, to: SPREAD_TAG, fromSpread: toSpread, toSpread}
  // The log may have recorded a SWAPDB only after the flush that followed it.
  const likely = [event.tag ?? tagOfDatabase(catalog ?? {}, event.database), ...Array(SPREAD_TAG).keys()]
  const from = likely.find((tag) => tagBucket(tag) === bucket)!
  return {from, to: ownerOfTag(toSpread, from), toSpread}
}

/**
 * Describes the gaps of the log in which clients may have deleted keys that would return. Null if there are none.
 * `keys`: how many of the part's keys would return to each bucket.
 */
export function gapText({aftermath}: Part, keys: Float64Array): string | null {
  const gaps = [...aftermath.gaps].filter(([bucket]) => keys[bucket]! > 0).sort(([a], [b]) => a - b)
  if (gaps.length === 0) return null
  const from = new Date(Math.min(...gaps.map(([, gap]) => gap.from))).toISOString()
  const to = new Date(Math.max(...gaps.map(([, gap]) => gap.to))).toISOString()
  const buckets = `${counted(gaps.length, 'bucket')} (${shortRanges(formatBuckets(gaps.map(([bucket]) => bucket)))})`
  const count = gaps.reduce((sum, [bucket]) => sum + keys[bucket]!, 0)
  return `The data log has a gap in ${buckets}, between ${from} and ${to}. So it cannot tell which of ${counted(count, 'key')} clients have deleted since the flush.`
}
