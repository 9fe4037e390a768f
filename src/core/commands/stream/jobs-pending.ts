/** XPENDING with a range: each pending entry with its consumer, how long ago it was delivered, and how often. */
import {LongReply} from '../../execution/waiting/long-reply.ts'
import {PendingWalk} from '../../storage/types/stream/pending-walk.ts'
import {replyId} from '../../storage/types/stream/id.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Pending} from '../../storage/types/stream/part-value.ts'
import type {PendingRange} from '../../storage/types/stream/pending-walk.ts'

/** Consumers of a group by their number: their names, looked up once. */
export class ConsumerNames {
  readonly #names = new Map<number, Buffer>()
  readonly #find: (consumer: number) => Buffer

  constructor(find: (consumer: number) => Buffer) {
    this.#find = find
  }

  of(consumer: number): Buffer {
    let name = this.#names.get(consumer)
    if (name === undefined) this.#names.set(consumer, (name = this.#find(consumer)))
    return name
  }
}

export class PendingJob implements Job {
  readonly bucket: number
  readonly isReadOnly = true
  isDone = false
  readonly #engine: DataPort
  readonly #key: Buffer
  readonly #now: number
  readonly #walk: PendingWalk
  readonly #reply: LongReply
  readonly #names: ConsumerNames

  /** Of the stream that is argument 1. */
  constructor(c: Context, range: PendingRange) {
    const {groups} = c.types.streams
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#key = c.copy(1)
    this.#now = c.now
    this.#reply = new LongReply(c.session.proto)
    this.#names = new ConsumerNames((consumer) => groups.nameOf(this.#node, range.group, consumer))
    this.#walk = new PendingWalk(c.types.streams, range, this.#visit)
  }

  get #node(): number {
    const {keyspace} = this.#engine
    return keyspace.find(this.bucket, keyspace.hash(this.#key, 0, this.#key.length), this.#key, 0, this.#key.length)
  }

  readonly #visit = ({id, consumer, time, deliveries}: Pending): void => {
    const {out} = this.#reply
    out.array(4)
    replyId(out, id)
    out.bulkBuffer(this.#names.of(consumer))
    out.integer(Math.max(0, this.#now - time))
    out.bigint(deliveries)
  }

  step(budget: number): number {
    const some = Math.min(budget, 500)
    const left = this.#walk.step(this.#node, some)
    this.#reply.flush()
    if (left > 0) {
      this.#reply.begin((out) => out.array(this.#walk.given))
      this.isDone = true
    }
    return budget - (some - left)
  }

  reply(out: ReplyWriter): void {
    this.#reply.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#reply.pieces
  }
}
