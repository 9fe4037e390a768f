/**
 * Removes many parts of a large value, but not all: SPOP, ZPOPMIN, ZREMRANGEBYSCORE and related commands. It deletes in place and in steps, so time and records
 * grow with what is removed, not with what stays. Nothing sees the value meanwhile: its key is parked, and snapshots wait. A cancelled job restores the parts
 * from its undo log.
 */
import {Change, RecordCursor, RecordWriter, walkSealed} from '../../../record/codec.ts'
import {OP_PART_DELETE} from '../../../record/op.ts'
import {LongReply} from '../../execution/waiting/long-reply.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Context} from '../../execution/context.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {DataPort} from '../../execution/ports.ts'

const PART_COST = 3
const BYTES_PER_COST = 1024

export interface TakeOptions {
  /** Argument with the key, which was looked up last. */
  readonly key: number
  readonly count: number
  readonly eventKind: number
  readonly event: string
  /** Writes the beginning of the reply. */
  readonly head: (out: ReplyWriter) => void
  /** Makes `part` the record of the next one to go, after so many, and writes what the reply says of it. */
  readonly next: (node: number, taken: number, part: Change, out: ReplyWriter) => void
}

export class TakeJob implements Job {
  readonly bucket: number
  readonly isReadOnly = false
  readonly #engine: DataPort
  readonly #options: TakeOptions
  readonly #reply: LongReply
  readonly #change = new Change()
  readonly #undoWriter = new RecordWriter()
  readonly #undo: Buffer[] = []
  #taken = 0

  constructor(c: Context, options: TakeOptions) {
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#options = options
    this.#reply = new LongReply(c.session.proto)
    const change = this.#change
    const key = c.copy(options.key)
    change.bucket = c.bucket
    change.hash = c.hash
    change.epoch = change.seq = change.time = 0
    change.setKey(key, 0, key.length)
    c.effects.beginLong(c.bucket)
  }

  get isDone(): boolean {
    return this.#taken === this.#options.count
  }

  step(budget: number): number {
    const {effects} = this.#engine
    const change = this.#aim()
    let left = budget
    do {
      this.#options.next(change.node, this.#taken++, change, this.#reply.out)
      this.#reply.flush()
      this.#undoWriter.write(change)
      left -= PART_COST + change.partLen / BYTES_PER_COST
      change.op = OP_PART_DELETE
      change.node = effects.apply(change)
    } while (left > 0 && !this.isDone)
    this.#undo.push(...this.#undoWriter.frames())
    if (this.isDone) this.#end()
    else effects.stepLong(this.bucket)
    return left
  }

  reply(out: ReplyWriter): void {
    this.#reply.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#reply.pieces
  }

  cancel(): void {
    const {effects, keyspace} = this.#engine
    const change = this.#aim()
    effects.cancelLong(this.bucket)
    for (const frames of this.#undo) {
      walkSealed(frames, new RecordCursor(), (record) => {
        change.readPart(record)
        change.node = keyspace.types.apply(change)
      })
    }
  }

  /** The key's node may have moved since the last step. */
  #aim(): Change {
    const change = this.#change
    change.node = this.#engine.keyspace.find(this.bucket, change.hash, change.key, 0, change.keyLen)
    return change
  }

  #end(): void {
    const {effects} = this.#engine
    const {head, eventKind, event} = this.#options
    effects.endLong(this.bucket)
    this.#reply.begin(head)
    if ((effects.events.mask & eventKind) !== 0)
      effects.events.emit(eventKind, event, this.#change.key, 0, this.#change.keyLen)
  }
}
