/**
 * A key of a job. No other command changes it while the job runs, but its node may move, so the job finds it again at
 * each step.
 */
import {Change} from '../../../record/codec.ts'
import {OP_DELETE} from '../../../record/op.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Context} from '../context.ts'

export class LockedKey {
  readonly effects: Effects
  readonly #bucket: number
  readonly #key: Buffer
  readonly #hashCode: number
  readonly #recordsMisses: boolean
  #change: Change | null = null

  /** Takes the key from argument `i`. */
  constructor(c: Context, i: number) {
    this.effects = c.effects
    this.#bucket = c.bucket
    this.#recordsMisses = c.engine.undos.recordsMisses(c.bucket)
    this.#key = c.copy(i)
    this.#hashCode = c.keyspace.hash(this.#key, 0, this.#key.length)
  }

  /**
   * A `Change` that is set up for this key. It is created on first use, because a job may have a million keys that it
   * only reads.
   */
  get change(): Change {
    if (this.#change !== null) return this.#change
    const change = (this.#change = new Change())
    change.bucket = this.#bucket
    change.hash = this.#hashCode
    change.setKey(this.#key, 0, this.#key.length)
    this.find()
    return change
  }

  /** Returns the key's node, or 0 if the key does not exist, and updates `change.node`. */
  find(): number {
    const node = this.effects.keyspace.find(this.#bucket, this.#hashCode, this.#key, 0, this.#key.length)
    if (this.#change !== null) this.#change.node = node
    return node
  }

  /** Like `Context.missedDeletion`. */
  missedDeletion(): void {
    if (!this.#recordsMisses) return
    this.change.op = OP_DELETE
    this.effects.recordOfKey(this.change)
  }

  /** Emits a keyspace notification for this key, like `Context.notify`. */
  notify(kind: number, event: string): void {
    const {events} = this.effects
    if ((events.mask & kind) !== 0) events.emit(kind, event, this.#key, 0, this.#key.length)
  }
}
