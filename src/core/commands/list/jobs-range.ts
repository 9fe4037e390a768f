/** Returns many elements of a list: LRANGE, and pops with a count. A pop removes them in the last step. */
import {EVENT_GENERIC, EVENT_LIST} from '../../storage/changes/events.ts'
import {OP_PART_CUT} from '../../../record/op.ts'
import {LongReply} from '../../execution/waiting/long-reply.ts'
import {LABEL_BYTES, PART_OF_LIST, writeLabel} from '../../storage/types/list/list-labels.ts'
import {ListWalk} from './list-walk.ts'
import type {Context} from '../../execution/context.ts'
import type {ListCursor} from '../../storage/types/list/list-cursor.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

/** Of an element that is written to the reply. */
const COPY_COST = 0.5

export interface RangeOptions {
  readonly count: number
  /** From the first of them on; else from the last, backwards. */
  readonly isLeft: boolean
  /** Of the first of them, counted from that end. */
  readonly position: number
  readonly takes: boolean
  /** Argument that is the key, if the reply is to name it; absent: it is the first. */
  readonly key?: number
}

export class RangeJob extends ListWalk {
  readonly isReadOnly: boolean
  readonly #options: RangeOptions
  readonly #reply: LongReply
  readonly #tagBytes: number
  #given = 0

  constructor(c: Context, options: RangeOptions) {
    const {isLeft, position} = options
    super(c, isLeft ? position : c.types.lists.count(c.node) - 1 - position, isLeft, options.key)
    this.isReadOnly = !options.takes
    this.cost = COPY_COST
    this.#options = options
    this.#tagBytes = c.tagBytes
    this.#reply = new LongReply(c.session.proto)
  }

  reply(out: ReplyWriter): void {
    this.#reply.give(out)
  }

  override pieces(): readonly Buffer[] | null {
    return this.#reply.pieces
  }

  protected visit({at}: ListCursor): boolean {
    this.#reply.out.bulk(at.bytes, at.valueOff, at.valueLen, at.view)
    this.#reply.flush()
    return ++this.#given < this.#options.count
  }

  protected finish(): void {
    this.#reply.begin((out) => {
      if (this.#options.key !== undefined) {
        out.array(2)
        out.bulkBuffer(this.change.key.subarray(this.#tagBytes))
      }
      out.array(this.#given)
    })
    if (this.#options.takes) this.#take()
  }

  #take(): void {
    const {isLeft} = this.#options
    const {effects, keyspace} = this.engine
    const {change, cursor} = this
    const node = this.find()
    let left = 0
    if (this.#given === keyspace.types.lists.count(node)) effects.delete(this.bucket, node)
    else {
      const label = Buffer.alloc(LABEL_BYTES)
      // The cursor stands at the last element that was given.
      writeLabel(label, isLeft ? cursor.label + 1 : cursor.label)
      change.op = OP_PART_CUT
      change.type = PART_OF_LIST
      change.setPart(label, 0, isLeft ? 0 : LABEL_BYTES)
      change.setValue(label, 0, isLeft ? LABEL_BYTES : 0)
      left = effects.apply(change)
    }
    this.notify(EVENT_LIST, isLeft ? 'lpop' : 'rpop')
    if (left === 0) this.notify(EVENT_GENERIC, 'del')
  }
}
