/**
 * Writes a stream as RDB's type 19 (rdb/read-stream.ts), in steps. That type has no place for the time of a consumer's
 * last delivery.
 */
import {STEP_ELEMENTS, type Reading} from '../../../../rdb/value-sink.ts'
import {writeEntries, type StreamEntry} from '../../../../rdb/write-entries.ts'
import {eachField} from '../stream/fields.ts'
import {ID_MAX, readId} from '../stream/id.ts'
import {PartCursor} from '../stream/part-cursor.ts'
import {ENTRY, ENTRY_ID_AT, PartName} from '../stream/part-name.ts'
import {PendingWalk} from '../stream/pending-walk.ts'
import type {RdbOutput} from '../../../../rdb/output.ts'
import type {Keyspace} from '../../keyspace/keyspace.ts'
import type {Consumer, Group, Pending} from '../stream/part-value.ts'
import type {StreamStore} from '../stream/stream-store.ts'

/** Redis' default limits for one listpack of a stream. */
const LISTPACK_ENTRIES_MAX = 100
const LISTPACK_BYTES_MAX = 4096

export function* writeStream({types: {streams}}: Keyspace, find: () => number, out: RdbOutput): Reading {
  const {head} = streams.parts
  let listpacks = 0
  yield* eachListpack(streams, find, null, () => listpacks++)
  out.length(listpacks)
  const entries: StreamEntry[] = []
  yield* eachListpack(streams, find, entries, () => writeEntries(out, entries.splice(0)))
  const node = find()
  out.length(head.entries(node))
  for (const id of [head.lastId(node), streams.firstId(node), head.deletedId(node)]) out.id(id)
  out.length(head.added(node))
  out.length(head.groups(node))
  for (let group = streams.groups.groupFrom(node, 0); group; group = streams.groups.groupFrom(find(), group.number + 1))
    yield* writeGroup(streams, find, group, out)
}

/**
 * Splits the stream's entries into listpacks. For each listpack, appends its entries to `entries` (unless null) and
 * then calls `done`.
 */
function* eachListpack(
  streams: StreamStore,
  find: () => number,
  entries: StreamEntry[] | null,
  done: () => void,
): Reading {
  const cursor = new PartCursor(streams.memory, streams.parts)
  const name = new PartName().entry(0n)
  const isAtEntry = (isThere: boolean): boolean => {
    if (isThere) cursor.at.readName(name)
    return isThere && name.bytes[0] === ENTRY
  }
  for (let isMore = isAtEntry(cursor.seek(find(), name)); isMore; isMore &&= cursor.seek(find(), name)) {
    let [count, bytes] = [0, 0]
    for (; isMore && count < LISTPACK_ENTRIES_MAX && bytes < LISTPACK_BYTES_MAX; count++) {
      bytes += cursor.at.valueLen
      entries?.push(entryAt(cursor, name))
      isMore = isAtEntry(cursor.forward())
    }
    done()
    yield entries === null ? count / 4 : 4 * count
  }
}

function entryAt({at: {bytes, valueOff}}: PartCursor, name: PartName): StreamEntry {
  const fieldsAndValues: Buffer[] = []
  eachField(bytes, valueOff, (off, length) => fieldsAndValues.push(bytes.subarray(off, off + length)))
  return {id: readId(name.bytes, ENTRY_ID_AT), fieldsAndValues}
}

function* writeGroup(streams: StreamStore, find: () => number, group: Group, out: RdbOutput): Reading {
  const {groups} = streams
  const {number} = group
  function* writePending(consumer: Consumer | null, write: (pending: Pending) => void): Reading {
    out.length(groups.countPending(find(), number, consumer?.number))
    const range = {group: number, consumer, first: 0n, last: ID_MAX, count: Infinity, until: Infinity}
    const walk = new PendingWalk(streams, range, write)
    while (walk.step(find(), STEP_ELEMENTS) <= 0) yield STEP_ELEMENTS
    yield 1 + (walk.given % STEP_ELEMENTS)
  }
  out.string(group.name)
  out.id(group.lastId)
  out.length(BigInt.asUintN(64, group.entriesRead))
  yield* writePending(null, ({id, time, deliveries}) => {
    out.rawId(id)
    out.int64(time)
    out.length(deliveries)
  })
  function* writeConsumer(consumer: Consumer): Reading {
    out.string(consumer.name)
    out.int64(consumer.seen)
    yield* writePending(consumer, ({id}) => out.rawId(id))
  }
  const standIn = groups.standIn(find(), number)
  const from = (first: number): Consumer | null => groups.consumerFrom(find(), number, first)
  out.length(groups.countConsumers(find(), number) + Number(standIn !== null))
  if (standIn !== null) yield* writeConsumer(standIn)
  for (let one = from(0); one; one = from(one.number + 1)) yield* writeConsumer(one)
}
