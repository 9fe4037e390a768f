/**
 * Active expiry: deletes expired keys in steps. A key or part that is read first is deleted at that read. Either way
 * the master decides, and writes a delete record. Parked keys are not deleted, because a job is working on them.
 * Nothing is deleted while writes are paused.
 *
 * Keys expire by the wall clock, as in Redis. Replicas, savefiles and logs store an absolute time. Nothing else depends
 * on that clock.
 */
import {TYPE_PART, isLarge, keyLength, keyOffset, ownerOf, pageBytes, typeOf} from '../../storage/keyspace/node.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Roles} from '../replication/roles.ts'
import type {WritePause} from '../clients.ts'

export class Expiry {
  readonly #effects: Effects
  readonly #roles: Roles
  readonly #pause: WritePause
  /** DEBUG SET-ACTIVE-EXPIRE switches active expiry on and off with this flag. */
  isActive = true

  constructor(effects: Effects, roles: Roles, pause: WritePause) {
    this.#effects = effects
    this.#roles = roles
    this.#pause = pause
  }

  get #isResting(): boolean {
    return !this.isActive || this.#pause.isOn
  }

  /**
   * Deletes the keys and parts that have expired at `now` (Unix ms), visiting about `budget` nodes. Returns the unused
   * budget.
   */
  work(now: number, budget: number): number {
    if (this.#isResting || budget <= 0) return budget
    return this.#effects.keyspace.wheel.advance(now, budget, this.#due)
  }

  /** True if the last step ran out of budget, so more keys are already due. */
  get isBehind(): boolean {
    return !this.#isResting && this.#effects.keyspace.wheel.isBehind
  }

  readonly #due = (node: number): void => {
    const {keyspace} = this.#effects
    if (typeOf(keyspace.memory, node) === TYPE_PART) this.#duePart(node)
    else this.#dueKey(node)
  }

  #dueKey(node: number): void {
    const {keyspace} = this.#effects
    const bucket = keyspace.bucketOf(node)
    if (!this.#roles.mayChange(bucket, node)) return keyspace.wheel.postpone(node)
    // Skip a key of a cleared bucket, which only waits to be freed.
    if (keyspace.isReachable(bucket, node)) this.#effects.expire(bucket, node)
  }

  #duePart(part: number): void {
    const {keyspace} = this.#effects
    const {memory} = keyspace
    const node = keyspace.dict.owner(ownerOf(memory, part))
    // Skip a part whose value waits to be freed, because it is freed with that value.
    if (node === 0 || !isLarge(memory, node)) return
    const bucket = keyspace.bucketOf(node)
    if (!this.#roles.mayChange(bucket, node)) return keyspace.wheel.postpone(part)
    if (!keyspace.isReachable(bucket, node)) return
    const from = keyOffset(memory, part)
    const name = Buffer.from(pageBytes(memory, part).subarray(from, from + keyLength(memory, part)))
    keyspace.types.of(node).parts!.expire(this.#effects, bucket, node, name)
  }
}
