/**
 * XINFO STREAM key FULL: the stream with its entries, groups, consumers and pending entries. The reply may be very
 * large.
 */
import {ITEM_COST, byName} from './by-name.ts'
import {writeEntries} from './jobs-entries.ts'
import {consumerNames, walkPending} from './jobs-pending.ts'
import {ID_MAX, replyId} from '../../storage/types/stream/id.ts'
import {replyCount, replyLag, replyStream} from './stream-facts.ts'
import type {JobContext, Steps} from '../../execution/running/generator-job.ts'
import type {LockedKey} from '../../execution/running/locked-key.ts'
import type {Consumer, Group, Pending} from '../../storage/types/stream/part-value.ts'

/** `count` limits the entries shown for the stream, and the pending entries shown for each group and consumer. */
export function* giveFullInfo(job: JobContext, key: LockedKey, count: number): Steps {
  const {out} = job
  const store = key.effects.keyspace.types.streams
  out.map(9)
  replyStream(out, store, key.find())
  out.bulkString('entries')
  out.array(Math.min(count, store.parts.head.entries(key.find())))
  yield* writeEntries(job, job.long, key, {first: 0n, last: ID_MAX, count, isReverse: false})
  const groups = yield* byName((number) => store.groups.groupFrom(key.find(), number))
  out.bulkString('groups')
  out.array(groups.length)
  for (const group of groups) yield* giveGroup(job, key, count, group)
}

function* giveGroup(job: JobContext, key: LockedKey, count: number, group: Group): Steps {
  const {out} = job
  const store = key.effects.keyspace.types.streams
  const nameOf = consumerNames(key, group.number)
  out.map(7)
  out.bulkString('name')
  out.bulkBuffer(group.name)
  out.bulkString('last-delivered-id')
  replyId(out, group.lastId)
  out.bulkString('entries-read')
  replyCount(out, group.entriesRead)
  out.bulkString('lag')
  replyLag(out, store, key.find(), group)
  yield* givePending(job, key, {group: group.number, consumer: null, count}, ({id, consumer, time, deliveries}) => {
    out.array(4)
    replyId(out, id)
    out.bulkBuffer(nameOf(consumer))
    out.integer(time)
    out.bigint(deliveries)
  })
  const consumers = yield* byName((number) => store.groups.consumerFrom(key.find(), group.number, number))
  out.bulkString('consumers')
  out.array(consumers.length)
  for (const consumer of consumers) {
    out.map(5)
    out.bulkString('name')
    out.bulkBuffer(consumer.name)
    out.bulkString('seen-time')
    out.integer(consumer.seen)
    out.bulkString('active-time')
    out.integer(consumer.active)
    yield* givePending(job, key, {group: group.number, consumer, count}, ({id, time, deliveries}) => {
      out.array(3)
      replyId(out, id)
      out.integer(time)
      out.bigint(deliveries)
    })
  }
}

function* givePending(
  job: JobContext,
  key: LockedKey,
  {group, consumer, count}: {group: number; consumer: Consumer | null; count: number},
  visit: (pending: Pending) => void,
): Steps {
  const {out} = job
  const all = key.effects.keyspace.types.streams.groups.countPending(key.find(), group, consumer?.number)
  out.bulkString('pel-count')
  out.integer(all)
  out.bulkString('pending')
  out.array(Math.min(count, all))
  yield* walkPending(job, key, {group, consumer, first: 0n, last: ID_MAX, count, until: Infinity}, visit)
  yield ITEM_COST
}
