/** LINSERT: finds an element with a value, and puts another one beside it. */
import {viewOf} from '../../../base/bytes.ts'
import {EVENT_LIST} from '../../storage/changes/events.ts'
import {NO_EXPIRY} from '../../../record/codec.ts'
import {OP_PART_SET} from '../../../record/op.ts'
import {LABEL_BYTES, PART_OF_LIST, writeLabel} from '../../storage/types/list/list-labels.ts'
import {ListWalk, isValue} from './list-walk.ts'
import {freeLabel} from '../../storage/types/list/relabel.ts'
import type {Context} from '../../execution/context.ts'
import type {ListCursor} from '../../storage/types/list/list-cursor.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

export class InsertJob extends ListWalk {
  readonly isReadOnly = false
  readonly #pivot: DataView
  readonly #value: Buffer
  readonly #isBefore: boolean
  #seen = 0
  #isFound = false
  #length = -1

  /** The pivot is argument 3, the new value argument 4. */
  constructor(c: Context, isBefore: boolean) {
    super(c, 0, true)
    this.#pivot = viewOf(c.copy(3))
    this.#value = c.copy(4)
    this.#isBefore = isBefore
  }

  reply(out: ReplyWriter): void {
    out.integer(this.#length)
  }

  protected visit({at}: ListCursor): boolean {
    this.#isFound = isValue(at, this.#pivot)
    this.#seen++
    return !this.#isFound
  }

  protected finish(): void {
    if (!this.#isFound) return
    const {effects, keyspace} = this.engine
    const {change} = this
    this.find()
    effects.beginGroup()
    const label = freeLabel(effects, change, this.#isBefore ? this.#seen - 1 : this.#seen)
    const name = Buffer.alloc(LABEL_BYTES)
    writeLabel(name, label)
    change.op = OP_PART_SET
    change.type = PART_OF_LIST
    change.setPart(name, 0, LABEL_BYTES)
    change.setValue(this.#value, 0, this.#value.length)
    change.at = NO_EXPIRY
    const node = effects.apply(change)
    effects.endGroup()
    this.#length = keyspace.types.lists.count(node)
    this.notify(EVENT_LIST, 'linsert')
  }
}
