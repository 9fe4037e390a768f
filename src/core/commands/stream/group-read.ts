/**
 * The entries that XREADGROUP delivers to one consumer of one stream: those that are new to its group, or its own
 * pending entries again. With CLAIM, entries that have been pending for long enough come before the new ones.
 *
 * Each delivery is a change, and all of them apply atomically. So the command runs in one turn, however large its
 * COUNT.
 */
import {consumerArgument, openStream, setConsumer, setGroup, setPending} from './access.ts'
import {EntryWalk, beginScratch, giveScratch, replyClaimedAt, replyEntryAt, scratch} from './entries.ts'
import {ID_MAX, readId, replyId} from '../../storage/types/stream/id.ts'
import {NOT_KNOWN} from '../../storage/types/stream/part-value.ts'
import {readUpTo} from './stream-facts.ts'
import {CONSUMER_PENDING_ID_AT, PartName} from '../../storage/types/stream/part-name.ts'
import type {Context} from '../../execution/context.ts'
import type {IdleEntries} from './idle-entries.ts'
import type {Id} from '../../storage/types/stream/id.ts'
import type {Consumer, Group, Pending} from '../../storage/types/stream/part-value.ts'
import type {ReadOptions, StreamPosition} from './read-options.ts'

/**
 * Delivers one stream's entries to the consumer. Returns null if an error was written, and false if there is nothing to
 * deliver now. `begin` is called with the number of entries. `idle` finds the entries to claim (idle-entries.ts).
 */
export function giveToConsumer(
  c: Context,
  options: ReadOptions,
  {key, after}: StreamPosition,
  idle: IdleEntries | null,
  begin: (entries: number) => void,
): boolean | null {
  if (!openStream(c, key)) return null
  const {streams} = c.types
  const group = streams.groups.group(c.node, c.copy(options.group))!
  const isNew = after === null || after === ID_MAX
  const hasNew = isNew && streams.topId(c.node) > group.lastId
  const claimed = isNew && idle !== null ? idle.find(group.number, options.count) : []
  const hasSome = !isNew || hasNew || claimed.length > 0
  // A blocked client is retried after each change of the stream, so a retry that finds nothing must change nothing.
  if (!hasSome && c.engine.blocking.isRetrying) return false
  const consumer = consumerArgument(c, key, group.number, options.group + 1)
  if (consumer === null) return null
  consumer.seen = c.now
  beginScratch(c.out)
  let given = isNew
    ? giveClaimed(c, key, group, consumer, claimed, options)
    : giveAgain(c, key, group, consumer, after, options)
  if (hasNew && given < options.count)
    given += giveNew(c, key, group, consumer, {...options, count: options.count - given})
  setConsumer(c, key, group.number, consumer)
  if (!hasSome) return false
  begin(given)
  giveScratch(c.out)
  return true
}

function giveClaimed(
  c: Context,
  key: number,
  group: Group,
  consumer: Consumer,
  idle: readonly Pending[],
  {limit}: ReadOptions,
): number {
  if (idle.length === 0) return 0
  const {cursor} = c.types.streams
  const name = new PartName()
  const claimed: Pending[] = []
  for (const one of idle) {
    if (!limit.takes(scratch)) break
    cursor.seek(c.node, name.entry(one.id))
    replyClaimedAt(scratch, cursor, name, c.now - one.time, one.deliveries)
    claimed.push(one)
  }
  for (const {id, deliveries} of claimed)
    setPending(c, key, group.number, {id, consumer: consumer.number, time: c.now, deliveries: deliveries + 1n})
  consumer.active = c.now
  return claimed.length
}

function giveNew(
  c: Context,
  key: number,
  group: Group,
  consumer: Consumer,
  {count, limit, isWithoutAck, claimAfterMs}: ReadOptions,
): number {
  const ids: Id[] = []
  const walk = new EntryWalk(
    c.types.streams,
    {first: group.lastId + 1n, last: ID_MAX, count, isReverse: false, limit},
    ids,
  )
  if (claimAfterMs !== null) walk.replyEntry = replyClaimedAt
  walk.step(c.node, scratch, Infinity)
  countRead(c, group, ids)
  setGroup(c, key, group)
  if (isWithoutAck) return ids.length
  consumer.active = c.now
  for (const id of ids) {
    setPending(c, key, group.number, {id, consumer: consumer.number, time: c.now, deliveries: 1n})
  }
  return ids.length
}

/** Advances the group's last id and its count of read entries past these entries. */
function countRead(c: Context, group: Group, ids: readonly Id[]): void {
  const {streams} = c.types
  const firstId = streams.firstId(c.node)
  const deletedId = streams.parts.head.deletedId(c.node)
  for (const id of ids) {
    const isCounted = group.entriesRead !== NOT_KNOWN && group.lastId >= firstId
    const hasGap = deletedId !== 0n && group.lastId <= deletedId
    if (isCounted && !hasGap) group.entriesRead++
    else group.entriesRead = readUpTo(streams, c.node, id)
    group.lastId = id
  }
}

function giveAgain(
  c: Context,
  key: number,
  group: Group,
  consumer: Consumer,
  after: Id,
  {count, limit}: ReadOptions,
): number {
  const pending = pendingBehind(c, group.number, consumer.number, after, Math.min(count, limit.entriesMax))
  const {cursor} = c.types.streams
  const name = new PartName()
  const changed: Pending[] = []
  let given = 0
  for (const one of pending) {
    if (!limit.takes(scratch)) break
    given++
    if (cursor.seek(c.node, name.entry(one.id)) && cursor.at.isAt(name)) {
      replyEntryAt(scratch, cursor, name)
      changed.push({...one, time: c.now, deliveries: one.deliveries + 1n})
      continue
    }
    scratch.array(2)
    replyId(scratch, one.id)
    scratch.nullArray()
  }
  for (const one of changed) setPending(c, key, group.number, one)
  return given
}

/** Up to `count` pending entries of a consumer, after an id. */
function pendingBehind(c: Context, group: number, consumer: number, after: Id, count: number): Pending[] {
  const {cursor} = c.types.streams
  const name = new PartName()
  const end = new PartName().allOfConsumer(group, consumer + 1)
  const ids: Id[] = []
  let isThere = cursor.seek(c.node, name.pendingOf(group, consumer, after + 1n))
  for (; isThere && ids.length < count && cursor.at.compare(end) < 0; isThere = cursor.forward()) {
    cursor.at.readName(name)
    ids.push(readId(name.bytes, CONSUMER_PENDING_ID_AT))
  }
  return ids.map((id) => c.types.streams.pending(c.node, group, id)!)
}
