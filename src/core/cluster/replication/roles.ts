/**
 * This node's role for each bucket. The engine checks it before it executes a command with a key.
 *
 *   FOREIGN   another node is master: MOVED
 *   WAITING   this node will be master but is not ready, or it was deposed and does not know the new master: parked
 *   SERVING   master
 *   HANDING   being handed to another node: parked
 *   DOWN      no node can serve it, or the wait took too long: CLUSTERDOWN
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import type {DatabaseKeys} from '../../storage/keyspace/database-keys.ts'
import type {ParkedWork} from '../clients.ts'

export const ROLE_SERVING = 0
export const ROLE_FOREIGN = 1
export const ROLE_WAITING = 2
export const ROLE_HANDING = 3
export const ROLE_DOWN = 4

const IS_PARKED = [false, false, true, true, false]

export interface RoleListener {
  /** Called when the bucket's role changes to or from FOREIGN. */
  changedOwner(bucket: number): void
  startedServing(bucket: number): void
  /** Called when this node stops serving the bucket, even temporarily. */
  stoppedServing(bucket: number): void
  /** Called when the bucket's role becomes FOREIGN or DOWN. */
  becameForeign(bucket: number): void
}

export class Roles {
  readonly role = new Uint8Array(BUCKET_COUNT)
  servingCount = BUCKET_COUNT
  /** True if this node has had no lease for a while (cluster/cut-off.ts). */
  isCutOff = false
  /** Whether this master runs, parks or refuses cluster-port requests that need a lease (cluster/cut-off.ts). */
  clusterRequests: 'run' | 'park' | 'refuse' = 'run'
  /**
   * `isFollowing` is true while a migration or restore fills some buckets (execution/database/following.ts).
   * `isPassing` is true while the standalone port passes its commands to the old server.
   */
  isFollowing = false
  isPassing = false
  /** The keys that a restore into one database fences in the followed buckets. Null means that all keys are fenced. */
  fencedKeys: DatabaseKeys | null = null
  readonly #followed = new Uint8Array(BUCKET_COUNT)
  readonly #listener: RoleListener
  readonly #parking: ParkedWork
  /** The time at which each parked bucket was parked, in monotonic ms. */
  readonly #parkedAt = new Map<number, number>()

  constructor(parking: ParkedWork, listener: RoleListener) {
    this.#listener = listener
    this.#parking = parking
  }

  /** Sets the bucket's role. If that unparks the bucket, its waiting requests are retried in arrival order. */
  set(bucket: number, role: number, now: number): void {
    const before = this.role[bucket]!
    if (before === role) return
    this.role[bucket] = role
    if (role === ROLE_FOREIGN || before === ROLE_FOREIGN) this.#listener.changedOwner(bucket)
    if (role === ROLE_SERVING) {
      this.servingCount++
      this.#listener.startedServing(bucket)
    } else if (before === ROLE_SERVING) {
      this.servingCount--
      this.#listener.stoppedServing(bucket)
    }
    if (role === ROLE_FOREIGN || role === ROLE_DOWN) this.#listener.becameForeign(bucket)
    if (IS_PARKED[role] && !IS_PARKED[before]) {
      this.#parkedAt.set(bucket, now)
      this.#parking.park(bucket)
    } else if (!IS_PARKED[role] && IS_PARKED[before]) {
      this.#parkedAt.delete(bucket)
      this.#parking.unpark(bucket)
    }
  }

  /** Buckets that have been parked since before `then`. */
  parkedSince(then: number): number[] {
    const late: number[] = []
    for (const [bucket, at] of this.#parkedAt) if (at < then) late.push(bucket)
    return late
  }

  /** True if this node may change any key of the bucket now: it is its master, and nothing is parked. */
  isOurs(bucket: number): boolean {
    return this.role[bucket] === ROLE_SERVING && this.#parking.isFree(bucket)
  }

  /** True if no key of the bucket may be changed now, because it is parked or a hold has it. */
  isHeld(bucket: number): boolean {
    return this.#parking.isParked(bucket) || this.#parking.holderOf(bucket) !== undefined
  }

  /** True if this node may change this key now. */
  mayChange(bucket: number, node: number): boolean {
    return this.role[bucket] === ROLE_SERVING && !this.isFenced(bucket, node) && !this.#parking.protects(bucket, node)
  }

  /**
   * Reserves these buckets for a migration's follower or a restore. If `keys` is not null, only those keys are
   * reserved.
   */
  follow(buckets: readonly number[], keys: DatabaseKeys | null): void {
    this.fencedKeys = keys
    this.#followed.fill(0)
    for (const bucket of buckets) this.#followed[bucket] = 1
    this.isFollowing = buckets.length > 0
  }

  isFollowed(bucket: number): boolean {
    return this.isFollowing && this.#followed[bucket] === 1
  }

  /**
   * True if a migration or restore owns the key, so it must neither expire nor be evicted. `node` 0 stands for any key.
   */
  isFenced(bucket: number, node: number): boolean {
    return this.isFollowed(bucket) && (node === 0 || (this.fencedKeys?.has(node) ?? true))
  }

  /** True if a migration or restore owns this bucket's keys of the database with this tag. */
  isDatabaseFenced(bucket: number, tag: number): boolean {
    return this.isFollowed(bucket) && (this.fencedKeys?.tag ?? tag) === tag
  }

  isServing(bucket: number): boolean {
    return this.role[bucket] === ROLE_SERVING
  }
}
