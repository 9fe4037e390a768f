/** A key of a job. No other command changes it while the job runs, but its node may move, so the job finds it again at each step. */
import {Change} from '../../../record/codec.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Context} from '../context.ts'

export class HeldKey {
  readonly effects: Effects
  /** Names the key. */
  readonly change = new Change()

  /** Argument `i`. */
  constructor(c: Context, i: number) {
    const key = c.copy(i)
    this.effects = c.effects
    this.change.bucket = c.bucket
    this.change.hash = c.keyspace.hash(key, 0, key.length)
    this.change.setKey(key, 0, key.length)
  }

  /** The key's node, 0 = there is none; `change.node` is set to it. */
  find(): number {
    const {change} = this
    change.node = this.effects.keyspace.find(change.bucket, change.hash, change.key, 0, change.keyLen)
    return change.node
  }

  /** As `Context.notify`. */
  notify(kind: number, event: string): void {
    const {events} = this.effects
    if ((events.mask & kind) !== 0) events.emit(kind, event, this.change.key, 0, this.change.keyLen)
  }
}
