/** XINFO STREAM key FULL: the stream with its entries, groups, consumers and pending entries. The reply may be very large. */
import {LongReply} from '../../execution/waiting/long-reply.ts'
import {ITEM_COST, byName} from './by-name.ts'
import {EntryWalk} from './entries.ts'
import {ConsumerNames} from './jobs-pending.ts'
import {ID_MAX, replyId} from '../../storage/types/stream/id.ts'
import {PendingWalk} from '../../storage/types/stream/pending-walk.ts'
import {replyCount, replyLag, replyStream} from './stream-facts.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {StreamStore} from '../../storage/types/stream/stream-store.ts'
import type {Consumer, Group, Pending} from '../../storage/types/stream/part-value.ts'

const STEP_COST = 200

export class StreamInfoJob implements Job {
  readonly bucket: number
  readonly isReadOnly = true
  isDone = false
  readonly #engine: DataPort
  readonly #store: StreamStore
  readonly #key: Buffer
  /** Entries, and pending ones, that are shown of each. */
  readonly #count: number
  readonly #reply: LongReply
  readonly #work: Generator<number, void>

  /** Of the stream that is argument 2. */
  constructor(c: Context, count: number) {
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#store = c.types.streams
    this.#key = c.copy(2)
    this.#count = count
    this.#reply = new LongReply(c.session.proto)
    this.#work = this.#all()
  }

  /** It may have moved since the last step. */
  get #node(): number {
    const {keyspace} = this.#engine
    return keyspace.find(this.bucket, keyspace.hash(this.#key, 0, this.#key.length), this.#key, 0, this.#key.length)
  }

  step(budget: number): number {
    let left = budget
    while (left > 0 && !this.isDone) {
      const step = this.#work.next()
      if (step.done === true) this.#end()
      else left -= step.value
      this.#reply.flush()
    }
    return left
  }

  #end(): void {
    this.#reply.begin(() => undefined)
    this.isDone = true
  }

  reply(out: ReplyWriter): void {
    this.#reply.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#reply.pieces
  }

  /** Yields what the last part of the work has cost. */
  *#all(): Generator<number, void> {
    const {out} = this.#reply
    out.map(9)
    replyStream(out, this.#store, this.#node)
    out.bulkString('entries')
    const range = {first: 0n, last: ID_MAX, count: this.#count, isReverse: false}
    out.array(Math.min(this.#count, this.#store.parts.head.entries(this.#node)))
    const walk = new EntryWalk(this.#store, range)
    for (let left = 0; left <= 0;) {
      left = walk.step(this.#node, out, STEP_COST)
      yield STEP_COST
    }
    const groups = yield* byName((number) => this.#store.groups.groupFrom(this.#node, number))
    out.bulkString('groups')
    out.array(groups.length)
    for (const group of groups) yield* this.#group(group)
  }

  *#group(group: Group): Generator<number> {
    const {out} = this.#reply
    const names = new ConsumerNames((consumer) => this.#store.groups.nameOf(this.#node, group.number, consumer))
    out.map(7)
    out.bulkString('name')
    out.bulkBuffer(group.name)
    out.bulkString('last-delivered-id')
    replyId(out, group.lastId)
    out.bulkString('entries-read')
    replyCount(out, group.entriesRead)
    out.bulkString('lag')
    replyLag(out, this.#store, this.#node, group)
    out.bulkString('pel-count')
    out.integer(this.#store.groups.countPending(this.#node, group.number))
    yield* this.#pending(group, null, ({id, consumer, time, deliveries}) => {
      out.array(4)
      replyId(out, id)
      out.bulkBuffer(names.of(consumer))
      out.integer(time)
      out.bigint(deliveries)
    })
    const consumers = yield* byName((number) => this.#store.groups.consumerFrom(this.#node, group.number, number))
    out.bulkString('consumers')
    out.array(consumers.length)
    for (const consumer of consumers) yield* this.#consumer(group, consumer)
  }

  *#consumer(group: Group, consumer: Consumer): Generator<number> {
    const {out} = this.#reply
    out.map(5)
    out.bulkString('name')
    out.bulkBuffer(consumer.name)
    out.bulkString('seen-time')
    out.integer(consumer.seen)
    out.bulkString('active-time')
    out.integer(consumer.active)
    out.bulkString('pel-count')
    out.integer(this.#store.groups.countPending(this.#node, group.number, consumer.number))
    yield* this.#pending(group, consumer, ({id, time, deliveries}) => {
      out.array(3)
      replyId(out, id)
      out.integer(time)
      out.bigint(deliveries)
    })
  }

  *#pending(group: Group, consumer: Consumer | null, visit: (pending: Pending) => void): Generator<number> {
    const {out} = this.#reply
    const count = this.#count
    out.bulkString('pending')
    out.array(Math.min(count, this.#store.groups.countPending(this.#node, group.number, consumer?.number)))
    const range = {group: group.number, consumer, first: 0n, last: ID_MAX, count, until: Infinity}
    const walk = new PendingWalk(this.#store, range, visit)
    for (let left = 0; left <= 0;) {
      left = walk.step(this.#node, STEP_COST)
      yield STEP_COST - Math.max(0, left) + ITEM_COST
    }
  }
}
