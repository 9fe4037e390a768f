/**
 * Jobs that go over the elements of a list. The key is parked meanwhile, so the list stays as it is; its nodes may move, so each step finds its
 * place again by key and label.
 */
import {equalBytes} from '../../../base/bytes.ts'
import {Change} from '../../../record/codec.ts'
import {ListCursor} from '../../storage/types/list/list-cursor.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {Block} from '../../storage/types/list/list-block.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

const BYTES_PER_COST = 4096

export abstract class ListWalk implements Job {
  readonly bucket: number
  abstract readonly isReadOnly: boolean
  isDone = false
  protected readonly engine: DataPort
  /** Names the key. */
  protected readonly change = new Change()
  protected readonly cursor: ListCursor
  protected isForward: boolean
  /** Of an element, beside its bytes: to look at one costs less than to look up a key. */
  protected cost = 0.2
  #label: number

  /** Begins at this place of the list `c.node`, which is argument `i`. */
  constructor(c: Context, position: number, isForward: boolean, i = 1) {
    const key = c.copy(i)
    this.bucket = c.bucket
    this.engine = c.engine
    this.isForward = isForward
    this.change.bucket = c.bucket
    this.change.hash = c.keyspace.hash(key, 0, key.length)
    this.change.setKey(key, 0, key.length)
    this.cursor = new ListCursor(c.keyspace.memory, c.types.lists)
    this.cursor.seek(c.node, position)
    this.#label = this.cursor.label
  }

  step(budget: number): number {
    const {cursor} = this
    let left = budget
    cursor.seekLabel(this.find(), this.#label)
    for (;;) {
      left -= this.cost + cursor.at.valueLen / BYTES_PER_COST
      if (!this.visit(cursor) || !(this.isForward ? cursor.forward() : cursor.back())) {
        this.isDone = true
        this.finish()
        return left
      }
      if (left > 0) continue
      this.#label = cursor.label
      return left
    }
  }

  abstract reply(out: ReplyWriter): void

  pieces(): readonly Buffer[] | null {
    return []
  }

  /** Looks at an element; false: it need not go on. */
  protected abstract visit(cursor: ListCursor): boolean
  /** What is to be done when all was looked at. It may make the job go on, from another place. */
  protected abstract finish(): void

  /** The walk is not over: it goes on at this end of the list. */
  protected restart(isForward: boolean): void {
    const node = this.find()
    this.isDone = false
    this.isForward = isForward
    this.cursor.seek(node, isForward ? 0 : this.engine.keyspace.types.lists.count(node) - 1)
    this.#label = this.cursor.label
  }

  /** The key's node now; the change has it, too. */
  protected find(): number {
    const {change} = this
    const {keyspace} = this.engine
    change.node = keyspace.find(this.bucket, change.hash, change.key, 0, change.keyLen)
    return change.node
  }

  protected notify(kind: number, event: string): void {
    const {events} = this.engine.effects
    if ((events.mask & kind) !== 0) events.emit(kind, event, this.change.key, 0, this.change.keyLen)
  }
}

/** The element has this value. */
export function isValue(at: Block, value: DataView): boolean {
  return at.valueLen === value.byteLength && equalBytes(at.view, at.valueOff, value, 0, at.valueLen)
}
