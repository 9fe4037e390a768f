/**
 * Jobs that write a large value under another key: COPY and RENAME. They write their records while they walk the value's parts, but change the keyspace
 * atomically in the last step. Until then SCAN and snapshots see the old state.
 */
import {EVENT_GENERIC} from '../../storage/changes/events.ts'
import {Change, NO_EXPIRY} from '../../../record/codec.ts'
import {OP_DELETE, OP_EXPIRE_AT} from '../../../record/op.ts'
import {expireAt} from '../../storage/keyspace/node.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {PartVisitor, PartsOfType} from '../../storage/types/type.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

const SLOT_COST = 0.25
const BYTES_PER_COST = 1024

/** What both share: a walk over the parts of the value that is key 1, with a record for each under the name of key 2. */
abstract class WriteJob implements Job {
  readonly bucket: number
  readonly isReadOnly = false
  isDone = false
  protected readonly engine: DataPort
  protected readonly parts: PartsOfType
  protected readonly source: Buffer
  /** Names key 2. */
  protected readonly change = new Change()
  /** When the value expires. */
  readonly #until: number
  #cursor = 0
  #cost = 0

  /** `target`: node of key 2 now, or 0. Looked up last: its hash is in the context. */
  constructor(c: Context, source: number, target: number) {
    this.bucket = c.bucket
    this.engine = c.engine
    this.parts = c.types.of(source).parts!
    this.source = c.copy(1)
    this.#until = expireAt(c.keyspace.memory, source)
    const key = c.copy(2)
    this.change.bucket = c.bucket
    this.change.hash = c.hash
    this.change.setKey(key, 0, key.length)
    this.change.at = this.#until
    c.effects.beginLong(this.bucket)
    if (target !== 0) this.#record(OP_DELETE)
  }

  step(budget: number): number {
    const source = this.find(this.source)
    this.#cost = 0
    do {
      this.#cursor = this.parts.scan(source, this.#cursor, this.change, this.#visit)
      this.#cost += SLOT_COST
    } while (this.#cursor !== 0 && this.#cost < budget)
    this.engine.effects.stepLong(this.bucket)
    if (this.#cursor === 0) this.#end()
    return budget - this.#cost
  }

  abstract reply(out: ReplyWriter): void

  pieces(): readonly Buffer[] {
    return []
  }

  cancel(): void {
    this.engine.effects.cancelLong(this.bucket)
  }

  protected abstract visitPart(part: Change): void
  /** Makes the change; `change.node` is the node of key 2 now, or 0. */
  protected abstract finish(): void

  /** The key's node: it may have moved since the last step. */
  protected find(key: Buffer): number {
    const {keyspace} = this.engine
    return keyspace.find(this.bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
  }

  protected notify(event: string, key: Buffer): void {
    const {events} = this.engine.effects
    if ((events.mask & EVENT_GENERIC) !== 0) events.emit(EVENT_GENERIC, event, key, 0, key.length)
  }

  readonly #visit: PartVisitor = (part) => {
    this.#cost += 2 + (part.partLen + part.valueLen) / BYTES_PER_COST
    this.engine.effects.record(part)
    this.visitPart(part)
  }

  #record(op: number): void {
    this.change.op = op
    this.engine.effects.record(this.change)
  }

  #end(): void {
    const {change} = this
    change.at = this.#until
    if (this.#until !== NO_EXPIRY) this.#record(OP_EXPIRE_AT)
    change.node = this.find(change.key)
    this.finish()
    this.engine.effects.endLong(this.bucket)
    this.isDone = true
  }
}

export class CopyJob extends WriteJob {
  readonly #copy: number

  constructor(c: Context, source: number, target: number) {
    super(c, source, target)
    this.#copy = this.parts.make(this.change)
  }

  reply(out: ReplyWriter): void {
    out.integer(1)
  }

  override cancel(): void {
    super.cancel()
    this.engine.keyspace.dropDetached(this.#copy)
  }

  protected visitPart(part: Change): void {
    this.parts.add(this.#copy, part)
  }

  protected finish(): void {
    this.engine.effects.put(this.bucket, this.change.node, this.#copy)
    this.notify('copy_to', this.change.key)
  }
}

export class RenameJob extends WriteJob {
  readonly #isNew: boolean

  /** `isNew`: RENAMENX, whose reply is a number. */
  constructor(c: Context, source: number, target: number, isNew: boolean) {
    super(c, source, target)
    this.#isNew = isNew
    c.effects.recordGone(this.bucket, source)
  }

  reply(out: ReplyWriter): void {
    if (this.#isNew) out.integer(1)
    else out.ok()
  }

  protected visitPart(): void {
    // The parts move as they are, with their table.
  }

  protected finish(): void {
    this.engine.effects.moveKey(this.change, this.find(this.source))
    this.notify('rename_from', this.source)
    this.notify('rename_to', this.change.key)
  }
}
