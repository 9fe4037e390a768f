/**
 * LREM. It finds the elements first. A few are deleted one by one. For many, it builds a new list without them in steps, and swaps it in atomically in the last
 * step.
 */
import {viewOf} from '../../../base/bytes.ts'
import {Change, NO_EXPIRY} from '../../../record/codec.ts'
import {EVENT_GENERIC, EVENT_LIST} from '../../storage/changes/events.ts'
import {expireAt} from '../../storage/keyspace/node.ts'
import {OP_PART_DELETE, OP_PART_SET} from '../../../record/op.ts'
import {LABEL_BYTES, PART_OF_LIST, writeLabel} from '../../storage/types/list/list-labels.ts'
import {ListWalk, isValue} from './list-walk.ts'
import type {Context} from '../../execution/context.ts'
import type {ListCursor} from '../../storage/types/list/list-cursor.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

/** More elements are not deleted one by one. */
const ONE_BY_ONE_MAX = 1000
/** Of an element that goes to the new list. */
const BUILD_COST = 2

export class RemoveJob extends ListWalk {
  readonly isReadOnly = false
  readonly #value: DataView
  readonly #wanted: number
  /** Labels of what goes: in the order of the list, once all are found. */
  readonly #labels: number[] = []
  /** The list that is built, or 0. */
  #copy = 0
  #next = 0
  readonly #name = Buffer.allocUnsafe(LABEL_BYTES)
  readonly #part = new Change()

  /** The value is argument 3; at most `wanted` go, from the first or the last on. */
  constructor(c: Context, wanted: number, isForward: boolean) {
    super(c, isForward ? 0 : c.types.lists.count(c.node) - 1, isForward)
    this.#value = viewOf(c.copy(3))
    this.#wanted = wanted
  }

  override step(budget: number): number {
    const left = super.step(budget)
    if (this.#copy !== 0 && !this.isDone) this.engine.effects.stepLong(this.bucket)
    return left
  }

  cancel(): void {
    if (this.#copy === 0) return
    this.engine.effects.cancelLong(this.bucket)
    this.engine.keyspace.dropDetached(this.#copy)
  }

  reply(out: ReplyWriter): void {
    out.integer(this.#labels.length)
  }

  protected visit(cursor: ListCursor): boolean {
    if (this.#copy !== 0) return this.#keepOrNot(cursor)
    if (isValue(cursor.at, this.#value)) this.#labels.push(cursor.label)
    return this.#labels.length < this.#wanted
  }

  protected finish(): void {
    const {effects, keyspace} = this.engine
    const labels = this.#labels
    if (labels.length === 0) return
    const node = this.find()
    if (this.#copy !== 0) {
      effects.put(this.bucket, node, this.#copy)
      effects.endLong(this.bucket)
      this.#copy = 0
    } else if (labels.length === keyspace.types.lists.count(node)) {
      effects.delete(this.bucket, node)
      this.notify(EVENT_LIST, 'lrem')
      return this.notify(EVENT_GENERIC, 'del')
    } else if (labels.length > ONE_BY_ONE_MAX) return this.#build(node)
    else this.#deleteEach()
    this.notify(EVENT_LIST, 'lrem')
  }

  #deleteEach(): void {
    const {effects} = this.engine
    const {change} = this
    effects.beginGroup()
    for (const label of this.#labels) {
      this.#aim(change, label)
      change.node = effects.apply(change)
    }
    effects.endGroup()
  }

  #aim(change: Change, label: number): void {
    writeLabel(this.#name, label)
    change.op = OP_PART_DELETE
    change.type = PART_OF_LIST
    change.setPart(this.#name, 0, LABEL_BYTES)
  }

  #build(node: number): void {
    const {effects, keyspace} = this.engine
    if (!this.isForward) this.#labels.reverse()
    this.change.at = expireAt(keyspace.memory, node)
    effects.beginLong(this.bucket)
    this.#copy = keyspace.types.lists.make(this.change)
    this.cost = BUILD_COST
    this.restart(true)
  }

  #keepOrNot(cursor: ListCursor): boolean {
    const {effects, keyspace} = this.engine
    const {label, at} = cursor
    if (label === this.#labels[this.#next]) {
      this.#next++
      this.#aim(this.change, label)
      effects.record(this.change)
      return true
    }
    const part = this.#part
    writeLabel(this.#name, label)
    part.op = OP_PART_SET
    part.setPart(this.#name, 0, LABEL_BYTES)
    part.setValue(at.bytes, at.valueOff, at.valueLen)
    part.at = NO_EXPIRY
    keyspace.types.lists.add(this.#copy, part)
    return true
  }
}
