/**
 * Reports FLUSHDB, FLUSHALL and FT.DROPINDEX DD. Each event leads `kv restore` to the flush's first record in each
 * bucket.
 */
import {bucketsWhere} from '../../../base/bucket-ranges.ts'
import {NO_TAG, tagBucket} from '../../../base/database-tag.ts'
import {LEVEL_10} from '../../../base/feature-level.ts'
import {printable} from '../../../base/monitoring/printable.ts'
import {ownerOfKeys} from '../../../base/keys/key-owner.ts'
import {dropIdOf} from '../../../record/flush-mark.ts'
import {formatPosition} from '../../../record/log-position.ts'
import {logsOf} from '../undo/logs-of.ts'
import {servedKeys} from '../sizes/served-keys.ts'
import {clientText, countText} from '../../cluster/events/wording.ts'
import {DROP_CAUSE, type EventFacts} from '../../../base/monitoring/cluster-event.ts'
import type {CommandPort, Context} from '../context.ts'
import type {Database} from '../database/databases.ts'
import type {Upkeep} from '../../storage/search/upkeep.ts'

const NAME_CHARS_MAX = 200

/** One FLUSHDB or FLUSHALL request. */
export interface Flush {
  readonly by: string
  /** Absent without a cluster. */
  readonly flushId?: string
}

export function newFlush({engine, session}: Context): Flush {
  const by = clientText(session)
  if (engine.cluster === null) return {by}
  const random = Math.floor(engine.chance() * 2 ** 32).toString(16)
  return {by, flushId: engine.nodeId.slice(0, 8) + random.padStart(8, '0')}
}

/** Call it before these ordinary databases are emptied. */
export function reportFlush({effects, keyspace, engine}: Context, flush: Flush, flushed: readonly Database[]): void {
  for (const {tag, bucket} of flushed) {
    const keys = keyspace.tags.keys[tag]!
    const position = formatPosition({bucket, epoch: effects.epoch[bucket]!, seq: effects.seq[bucket]! + 1})
    if (keys === 0) continue
    engine.undos.noteFlush(bucket)
    const isLogged = logsOf(engine, [bucket]).length > 0
    reportDatabase(engine, engine.databases.indexOf(tag), keys, {...flush, position, isLogged})
  }
}

/** `database` is null for a FLUSHALL that has emptied all databases at once. */
export function reportDatabase(
  engine: CommandPort,
  database: number | null,
  keys: number,
  facts: Partial<EventFacts>,
): void {
  const what = database === null ? 'All databases were' : `Database ${database} was`
  report(engine, {text: `${what} flushed: ${countText(keys, 'key')}`, ...(database !== null && {database}), ...facts})
}

/** Call it before the buckets of this master are emptied, except for the databases with the `kept` tags. */
export function reportFlushOfNode(c: Context, flush: Flush, kept: readonly number[]): void {
  const {engine, keyspace} = c
  const {databases, roles, tagUsage} = engine
  const keptIn = new Map<number, number>()
  for (const tag of kept) keptIn.set(tagBucket(tag), (keptIn.get(tagBucket(tag)) ?? 0) + keyspace.tags.keys[tag]!)
  const keys = keptIn.values().reduce((rest, count) => rest - count, servedKeys(engine))
  if (keys === 0) return
  const buckets = bucketsWhere((one) => roles.isServing(one) && keyspace.visibleCount(one) > (keptIn.get(one) ?? 0))
  const what = kept.length === 0 ? 'All buckets of a master were' : "A master's keys outside the other databases were"
  const text = `${what} flushed: ${countText(keys, 'key')}`
  engine.undos.noteFlush()
  const isLogged = logsOf(engine, buckets).length > 0
  report(engine, {text, bucketCount: buckets.length, isLogged, ...(kept.length > 0 && {keptTags: kept}), ...flush})
  const {owners} = tagUsage
  const flushed = keyspace.tags.filled.filter((tag) => !kept.includes(tag) && ownerOfKeys(owners, tag) === tag)
  reportFlush(
    c,
    flush,
    flushed.map((tag) => databases.withTag(tag)).filter(({bucket}) => roles.isServing(bucket)),
  )
}

/** What the masters have deleted for the drop of an index. */
export interface Dropped {
  readonly keys: number
  readonly isLogged: boolean
}

/** `dropped` is null if the drop has failed, so that it may have deleted any part of the documents. */
export function reportDrop(
  engine: CommandPort,
  by: string,
  {stored, keys: {owner}}: Upkeep,
  dropped: Dropped | null,
): void {
  if (dropped?.keys === 0) return
  const database = owner === NO_TAG ? undefined : engine.databases.indexOf(owner)
  const index = `search index ${printable(Buffer.from(stored.name, 'latin1').toString(), NAME_CHARS_MAX)}`
  const what = database === undefined ? index : `${index} of database ${database}`
  report(engine, {
    text: dropped
      ? `The ${what} was dropped with its documents: ${countText(dropped.keys, 'key')}`
      : `The drop of the ${what} failed, and may have deleted some of its documents`,
    cause: DROP_CAUSE,
    ...(database !== undefined && {database}),
    ...(marksDrops(engine) && {flushId: dropIdOf(stored.id)}),
    ...{tag: owner, keyCount: dropped?.keys ?? 0, isLogged: dropped?.isLogged ?? logsOf(engine, []).length > 0, by},
  })
}

/** True if all masters mark the deletions of a drop, as its undo requires. */
export function marksDrops({cluster}: CommandPort): boolean {
  return (cluster?.map.level ?? 0) >= LEVEL_10
}

function report({events}: CommandPort, facts: Omit<EventFacts, 'kind'>): void {
  events.report({kind: 'flush', ...facts})
}
