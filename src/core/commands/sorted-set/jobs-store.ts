/**
 * Replaces a key's value with a new sorted set: for ZRANGESTORE, ZUNIONSTORE and related commands, and for the rest of a large set that loses most members. The
 * new set is built separately, in steps, and becomes visible in the last step.
 */
import {EVENT_GENERIC, EVENT_SORTED_SET} from '../../storage/changes/events.ts'
import {NO_EXPIRY} from '../../../record/codec.ts'
import {OP_DELETE, OP_EXPIRE_AT} from '../../../record/op.ts'
import {PARTS_AT_ONCE_MAX} from '../../storage/types/registry.ts'
import {SCORE_BYTES, aimAtMember} from '../../storage/types/sorted-set/member-record.ts'
import {Result} from './result.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Source} from './sources.ts'

const BYTES_PER_COST = 1024
/** Members that are recorded between two looks at the budget. */
const PORTION = 16

export interface StoreOptions {
  readonly event: string
  /** Argument with the key; default: the first. */
  readonly key?: number
  /** Members of the key are deleted in this way: that is told even if none is left. */
  readonly isRemoval?: boolean
  /** When the new value expires; default: never. */
  readonly until?: number
  /** The reply, if it is not the number of members stored. */
  readonly reply?: number
}

export class StoreJob implements Job {
  readonly bucket: number
  readonly isReadOnly = false
  isDone = false
  readonly #engine: DataPort
  readonly #result: Result
  readonly #options: StoreOptions
  readonly #until: number
  #stored = 0
  /** The records are being written. */
  #isRecording = false
  #recorded = 0
  readonly #score = Buffer.allocUnsafe(SCORE_BYTES)

  constructor(c: Context, source: Source, options: StoreOptions) {
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#options = options
    this.#until = options.until ?? NO_EXPIRY
    this.#result = new Result(c, options.key ?? 1, source, this.#until)
  }

  step(budget: number): number {
    let left = budget
    if (!this.#isRecording) {
      left = this.#result.fill(left)
      if (!this.#result.isFilled) return left
      this.#stored = this.#result.count
      if (this.#stored <= PARTS_AT_ONCE_MAX) {
        this.#putSmall()
        return left - this.#stored
      }
      this.#engine.effects.beginLong(this.bucket)
      if (this.#target() !== 0) this.#record(OP_DELETE)
      this.#isRecording = true
    }
    left = this.#recordParts(left)
    this.#engine.effects.stepLong(this.bucket)
    return left
  }

  reply(out: ReplyWriter): void {
    out.integer(this.#options.reply ?? this.#stored)
  }

  pieces(): readonly Buffer[] {
    return []
  }

  cancel(): void {
    if (this.#isRecording) this.#engine.effects.cancelLong(this.bucket)
    this.#result.drop()
  }

  #target(): number {
    const {hash, key, keyLen} = this.#result.change
    return this.#engine.keyspace.find(this.bucket, hash, key, 0, keyLen)
  }

  #record(op: number): void {
    this.#result.change.op = op
    this.#engine.effects.record(this.#result.change)
  }

  /** In the set's order, in which replicas and a restart build it fastest. */
  #recordParts(budget: number): number {
    const {effects, keyspace} = this.#engine
    const {change, node} = this.#result
    let left = budget
    do {
      const portion = Math.min(PORTION, this.#stored - this.#recorded)
      keyspace.types.sortedSets.large.walk(node, this.#recorded, portion, 1, (bytes, off, len, score) => {
        aimAtMember(change, bytes, off, len)
        this.#score.writeDoubleLE(score)
        change.setValue(this.#score, 0, SCORE_BYTES)
        effects.record(change)
        left -= 1 + len / BYTES_PER_COST
      })
      this.#recorded += portion
    } while (this.#recorded < this.#stored && left > 0)
    if (this.#recorded === this.#stored) this.#put()
    return left
  }

  #put(): void {
    const {effects} = this.#engine
    const {change, node} = this.#result
    change.at = this.#until
    if (this.#until !== NO_EXPIRY) this.#record(OP_EXPIRE_AT)
    effects.put(this.bucket, this.#target(), node)
    effects.endLong(this.bucket)
    this.#result.node = 0
    this.#notify(EVENT_SORTED_SET, this.#options.event)
    this.isDone = true
  }

  /** A small one is made anew, packed; without members the key is deleted. */
  #putSmall(): void {
    const {effects, keyspace} = this.#engine
    const {change, node} = this.#result
    const target = this.#target()
    const used = keyspace.usage.afterWrite(target)
    effects.beginGroup()
    if (target !== 0) effects.delete(this.bucket, target)
    change.node = 0
    keyspace.types.sortedSets.large.each(node, change, () => {
      change.node = effects.apply(change)
    })
    keyspace.usage.resume(change.node, used)
    if (change.node !== 0 && this.#until !== NO_EXPIRY) effects.setExpiry(this.bucket, change.node, this.#until)
    effects.endGroup()
    this.#result.drop()
    if (this.#stored > 0 || this.#options.isRemoval) this.#notify(EVENT_SORTED_SET, this.#options.event)
    if (this.#stored === 0 && target !== 0) this.#notify(EVENT_GENERIC, 'del')
    this.isDone = true
  }

  #notify(kind: number, event: string): void {
    const {events} = this.#engine.effects
    const {key, keyLen} = this.#result.change
    if ((events.mask & kind) !== 0) events.emit(kind, event, key, 0, keyLen)
  }
}
