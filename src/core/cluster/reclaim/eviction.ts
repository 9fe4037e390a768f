/**
 * Makes room when memory is full. As in Redis, the coldest key of a small sample is evicted; the delete is replicated
 * like any other. A node never evicts from its replicas of other nodes' buckets. While their masters have keys to
 * evict, shared-eviction.ts decides which node evicts how much.
 *
 * One call does a bounded amount of work. The rest, such as freeing a large hash or reaching a lowered limit, goes on
 * in the background. Writes are let through meanwhile, as in Redis: each of them makes more room than it takes.
 */
import {Candidates} from './candidates.ts'
import {BY_FREQUENCY, POLICIES, rankOf, type MaxMemoryPolicy, type Policy} from './policy.ts'
import type {Prng} from '../../../base/prng.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Offer, Quota} from './eviction-messages.ts'
import type {Roles} from '../replication/roles.ts'
import type {Client, WritePause} from '../clients.ts'

/**
 * The number of keyspace nodes that one call may free. An eviction counts as EVICTION_COST nodes, because of its
 * samples.
 */
const ROOM_BUDGET = 2048
const EVICTION_COST = 8
/**
 * While a helper is late, a write evicts only enough for itself, and nothing is evicted in the background. Otherwise
 * one slow answer would cost this node all its hot keys, to make room for a replica of cold ones.
 */
const LATE_BUDGET = 2 * EVICTION_COST
/** The amount of garbage that is freed in one step. A deleted large hash counts as used memory until it is freed. */
const COLLECT_STEP = 512
/** The number of sampled keys whose ranks an offer contains. */
const OFFER_KEYS = 32
/** The number of elements from which the size of a large value is estimated. */
const SIZE_SAMPLES = 5

/** The masters of this node's replicas. */
export interface Helpers {
  /** True if some helper has keys to evict, or has not been asked recently. */
  readonly canHelp: boolean
  /** True if some helper has reported that it has keys to evict. */
  readonly hasKeys: boolean
  /** True if a helper that had keys to evict has stopped answering. */
  readonly isLate: boolean
  /** Parks the session's write until the helpers have answered, if it must wait. Returns true if it did. */
  parks(session: Client): boolean
  work(): void
}

export class Eviction {
  /** The limit on the bytes of blocks in use, or 0 for no limit. */
  maxBytes = 0
  /**
   * The bytes that unfinished holds (long scripts and transactions) have added. They do not count against the limit.
   */
  uncountedBytes = 0
  /** Drops data that no node relies on. Returns false if there is none. */
  readonly spare: () => boolean
  /** The masters that evict keys to make room on this node. Null without a cluster. */
  helpers: Helpers | null = null
  /** The eviction candidates among all keys that this node is master of. */
  readonly own: Candidates
  readonly random: Prng
  #policy: MaxMemoryPolicy = 'noeviction'
  readonly #effects: Effects
  readonly #roles: Roles
  readonly #pause: WritePause

  constructor(effects: Effects, random: Prng, roles: Roles, pause: WritePause, spare: () => boolean) {
    this.spare = spare
    this.#effects = effects
    this.random = random
    this.#roles = roles
    this.#pause = pause
    this.own = this.candidatesIn(() => true)
  }

  get policy(): MaxMemoryPolicy {
    return this.#policy
  }

  set policy(policy: MaxMemoryPolicy) {
    this.#policy = policy
    this.#effects.keyspace.usage.isCounting = POLICIES[policy]?.order === BY_FREQUENCY
  }

  /** The current policy's rule, or null under `noeviction`. */
  get #rule(): Policy | null {
    return POLICIES[this.#policy]
  }

  /** True while writes are paused, so nothing may be evicted. */
  get isPaused(): boolean {
    return this.#pause.isOn
  }

  /**
   * True if memory use is above the limit, or if the addressable memory is nearly full. Always false while writes are
   * paused.
   */
  get isOver(): boolean {
    if (this.#pause.isOn) return false
    return (this.maxBytes > 0 && this.excessBytes > 0) || this.#effects.keyspace.memory.isNearlyFull
  }

  /** The bytes in use above the limit, which is negative below it. Meaningful only if there is a limit. */
  get excessBytes(): number {
    return this.#effects.keyspace.memory.usedBytes - this.uncountedBytes - this.maxBytes
  }

  /** True if other nodes help to make room here (shared-eviction.ts), so this node does not evict on its own. */
  get isShared(): boolean {
    return (this.helpers?.canHelp ?? false) && !this.#effects.keyspace.memory.isNearlyFull
  }

  /** True if commands that add data get OOM now. Unlike `makeRoom` it evicts nothing. */
  get isExhausted(): boolean {
    if (!this.isOver || this.#effects.keyspace.hasGarbage || this.helpers?.hasKeys) return false
    return this.#rule === null || (this.own.victim(this.#rule) === 0 && !this.own.isHindered)
  }

  /** Makes room if necessary. Returns false if memory is over its limit and nothing can be evicted. */
  makeRoom(): boolean {
    return this.#free(this.helpers?.isLate ? LATE_BUDGET : ROOM_BUDGET) >= 0 || this.isShared
  }

  /**
   * Frees and evicts about `budget` keyspace nodes, until memory is below the limit. Returns the unused budget, or -1
   * if it cannot continue.
   */
  work(budget: number): number {
    this.helpers?.work()
    return this.helpers?.isLate ? -1 : this.#free(budget)
  }

  #free(budget: number): number {
    const {keyspace} = this.#effects
    const rule = this.#rule
    let left = budget
    while (left > 0 && this.isOver) {
      if (keyspace.hasGarbage) {
        keyspace.collect(COLLECT_STEP)
        left -= COLLECT_STEP
        continue
      }
      if (this.spare()) continue
      const victim = rule === null || this.isShared ? 0 : this.own.victim(rule)
      if (victim === 0) return -1
      this.#effects.evict(keyspace.bucketOf(victim), victim)
      left -= EVICTION_COST
    }
    return Math.max(left, 0)
  }

  /** Returns the eviction candidates in those selected buckets that this node is master of. */
  candidatesIn(includes: (bucket: number) => boolean): Candidates {
    return new Candidates(this.#effects, this.#roles, this.random, includes)
  }

  /** Returns an offer: the count and sampled ranks of the keys that the policy allows to be evicted. */
  offer(candidates: Candidates): Offer {
    const rule = this.#rule
    const nodes = rule === null ? [] : candidates.sample(rule, OFFER_KEYS)
    const order = rule?.order ?? 0
    return {order, keyCount: candidates.count, ranks: nodes.map((node) => rankOf(this.#effects.keyspace, order, node))}
  }

  /** Evicts up to the quota, whether memory is full here or not. Returns about how many bytes that frees. */
  evict(candidates: Candidates, {samples, bytes, rank}: Quota): number {
    const {keyspace} = this.#effects
    const rule = this.#rule
    let freed = 0
    for (let left = samples; rule !== null && left > 0 && freed < bytes; left--) {
      const victim = candidates.victim(rule)
      if (victim === 0) break
      if (rankOf(keyspace, rule.order, victim) < rank) continue
      freed += keyspace.bytesWithIndexes(victim, SIZE_SAMPLES)
      this.#effects.evict(keyspace.bucketOf(victim), victim)
    }
    return freed
  }
}
