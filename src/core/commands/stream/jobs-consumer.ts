/**
 * XGROUP DELCONSUMER. It deletes the consumer's pending entries in batches, and then the consumer. If the node loses the bucket midway, the redirected command
 * finds fewer pending entries, and still reaches the same end state.
 */
import {Change} from '../../../record/codec.ts'
import {EVENT_STREAM} from '../../storage/changes/events.ts'
import {OP_PART_DELETE} from '../../../record/op.ts'
import {CONSUMER_PENDING_ID_AT, PartName} from '../../storage/types/stream/part-name.ts'
import {PART_OF_STREAM} from '../../storage/types/stream/part-value.ts'
import {readId} from '../../storage/types/stream/id.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Consumer} from '../../storage/types/stream/part-value.ts'

const COST = 3
const AT_ONCE_MAX = 100

export class DeleteConsumerJob implements Job {
  readonly bucket: number
  readonly isReadOnly = false
  isDone = false
  readonly #engine: DataPort
  readonly #group: number
  readonly #consumer: Consumer
  readonly #pending: number
  /** Names the key. */
  readonly #change = new Change()
  readonly #name = new PartName()

  /** Of the stream that is key argument `i`. */
  constructor(c: Context, i: number, group: number, consumer: Consumer) {
    const key = c.copy(i)
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#group = group
    this.#consumer = consumer
    this.#pending = c.types.streams.groups.countPending(c.node, group, consumer.number)
    this.#change.bucket = c.bucket
    this.#change.hash = c.keyspace.hash(key, 0, key.length)
    this.#change.setKey(key, 0, key.length)
  }

  step(budget: number): number {
    const {effects, keyspace} = this.#engine
    const change = this.#change
    change.node = keyspace.find(this.bucket, change.hash, change.key, 0, change.keyLen)
    effects.beginGroup()
    let left = budget
    for (let i = 0; i < AT_ONCE_MAX && left > 0 && !this.isDone; i++, left -= COST) this.isDone = !this.#deleteNext()
    if (this.isDone) this.#delete(this.#name.consumer(this.#group, this.#consumer.number))
    effects.endGroup()
    if (this.isDone && (effects.events.mask & EVENT_STREAM) !== 0) {
      effects.events.emit(EVENT_STREAM, 'xgroup-delconsumer', change.key, 0, change.keyLen)
    }
    return left
  }

  /** Deletes what is pending first; false: nothing is. */
  #deleteNext(): boolean {
    const {cursor} = this.#engine.keyspace.types.streams
    const name = this.#name
    const {number} = this.#consumer
    if (!cursor.seek(this.#change.node, name.allOfConsumer(this.#group, number))) return false
    const {length} = name
    const start = Buffer.from(name.bytes.subarray(0, length))
    cursor.at.readName(name)
    if (name.bytes.compare(start, 0, length, 0, length) !== 0) return false
    this.#delete(name.pending(this.#group, readId(name.bytes, CONSUMER_PENDING_ID_AT)))
    return true
  }

  #delete({bytes, length}: PartName): void {
    const change = this.#change
    change.op = OP_PART_DELETE
    change.type = PART_OF_STREAM
    change.setPart(bytes, 0, length)
    change.node = this.#engine.effects.apply(change)
  }

  reply(out: ReplyWriter): void {
    out.integer(this.#pending)
  }

  pieces(): readonly Buffer[] {
    return []
  }
}
