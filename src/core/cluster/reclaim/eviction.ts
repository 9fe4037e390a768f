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

/** Nodes that one call may free; an eviction counts as a few, for its samples. */
const ROOM_BUDGET = 2048
const EVICTION_COST = 8
/**
 * While a helper is late, a write evicts only enough for itself, and nothing is evicted in the background. Otherwise
 * one slow answer would cost this node all its hot keys, to make room for a replica of cold ones.
 */
const LATE_BUDGET = 2 * EVICTION_COST
/** Freed per round when a large hash waits to be freed: it counts as used until then. */
const COLLECT_STEP = 512
/** Keys whose ranks are in an offer. */
const OFFER_KEYS = 32
/** Elements from which the size of a large value is estimated. */
const SIZE_SAMPLES = 5

/** The masters of this node's replicas. */
export interface Helpers {
  /** Some of them have keys to evict, or have not been asked yet. */
  readonly canHelp: boolean
  /** Some of them have said that they have keys to evict. */
  readonly hasKeys: boolean
  /** One that had keys has not answered lately. */
  readonly isLate: boolean
  /** True if the session's write is parked until they have answered. */
  parks(session: Client): boolean
  work(): void
}

export class Eviction {
  /** Bytes of blocks in use that may not be passed; 0 = no limit. */
  maxBytes = 0
  /** What holds that have not ended have added. */
  uncountedBytes = 0
  /** Drops data that no node relies on; false if there is none. */
  readonly spare: () => boolean
  /** Null without a cluster. */
  helpers: Helpers | null = null
  /** All keys that this node is master of. */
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

  /** Null: the policy is `noeviction`. */
  get #rule(): Policy | null {
    return POLICIES[this.#policy]
  }

  /** Writes are paused, so nothing may be evicted. */
  get isPaused(): boolean {
    return this.#pause.isOn
  }

  /**
   * True above the limit, and where there is none: when no more memory can be addressed. False while writes are paused.
   */
  get isOver(): boolean {
    if (this.#pause.isOn) return false
    return (this.maxBytes > 0 && this.excessBytes > 0) || this.#effects.keyspace.memory.isNearlyFull
  }

  /** Negative below the limit. There must be a limit. */
  get excessBytes(): number {
    return this.#effects.keyspace.memory.usedBytes - this.uncountedBytes - this.maxBytes
  }

  /** Other nodes take part in making room here, so this one does not evict by itself. */
  get isShared(): boolean {
    return (this.helpers?.canHelp ?? false) && !this.#effects.keyspace.memory.isNearlyFull
  }

  /** True if commands that add data get OOM now. Unlike `makeRoom` it evicts nothing. */
  get isExhausted(): boolean {
    if (!this.isOver || this.#effects.keyspace.hasGarbage || this.helpers?.hasKeys) return false
    return this.#rule === null || (this.own.victim(this.#rule) === 0 && !this.own.isHindered)
  }

  /** Makes room, if need be; false if memory is over its limit and nothing can be evicted. */
  makeRoom(): boolean {
    return this.#free(this.helpers?.isLate ? LATE_BUDGET : ROOM_BUDGET) >= 0 || this.isShared
  }

  /**
   * Frees and evicts about `budget` nodes' worth until memory is below the limit; returns what is left, -1 if it cannot
   * go on.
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

  /** The keys of these buckets, as far as this node is their master. */
  candidatesIn(includes: (bucket: number) => boolean): Candidates {
    return new Candidates(this.#effects, this.#roles, this.random, includes)
  }

  /** Describes the keys that the policy allows to evict. */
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
