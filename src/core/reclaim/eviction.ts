/**
 * Making room when memory is full, by a policy as in Redis: a few keys are sampled and the best of them goes. Deletes
 * travel as records like any other. The volatile policies sample the expiry wheel: `volatile-ttl` from where it stands, because
 * there the next ones are. A node also holds copies of others' buckets, which it must not evict: where a sample has nothing
 * else, own-keys.ts finds what may go.
 *
 * One call does a bounded amount of work. What is left - a large map to be freed, a limit that was lowered - goes on in the
 * background, and meanwhile writes are let through, as in Redis: each of them makes more room than it takes.
 */
import {TYPE_PART, expireAt, idleSeconds, typeOf} from '../keyspace/node.ts'
import {OwnKeys} from './own-keys.ts'
import {isFresh} from '../database/receipt-age.ts'
import type {Prng} from '../../base/prng.ts'
import type {Effects} from '../changes/effects.ts'
import type {Pause} from '../waiting/pause.ts'
import type {Roles} from '../replication/roles.ts'

export const MAX_MEMORY_POLICIES = [
  ...(['noeviction', 'allkeys-lru', 'volatile-lru', 'volatile-ttl'] as const),
  ...(['allkeys-random', 'volatile-random'] as const),
] as const

export type MaxMemoryPolicy = (typeof MAX_MEMORY_POLICIES)[number]

export const SAMPLES = 8
/** Random keys that are looked at for so many that may go. */
const TRIES = 32
/** Nodes of the wheel looked at for so many keys: most may be fields of maps. */
const VISITS = 64
/** The same when the first look found only fields. */
const VISITS_MAX = 512
/** Nodes that one call may free; an eviction counts as a few, for its samples. */
const ROOM_BUDGET = 2048
const EVICTION_COST = 8
/** Freed per round when a large map waits to be freed: it counts as used until then. */
const COLLECT_STEP = 512

type IsBetter = (node: number, best: number) => boolean

/** The first of a sample is as good as any. */
const ANY: IsBetter = () => false

export class Eviction {
  /** Bytes of blocks in use that may not be passed; 0 = no limit. */
  maxBytes = 0
  policy: MaxMemoryPolicy = 'noeviction'
  /** What holds that have not ended have added. */
  uncountedBytes = 0
  /** Lets go of what nobody counts on; false if there is nothing. */
  spare: () => boolean = () => false
  readonly #effects: Effects
  readonly #random: Prng
  readonly #roles: Roles
  readonly #pause: Pause
  readonly #ownKeys: OwnKeys

  constructor(effects: Effects, random: Prng, roles: Roles, pause: Pause) {
    this.#effects = effects
    this.#random = random
    this.#roles = roles
    this.#pause = pause
    this.#ownKeys = new OwnKeys(effects.keyspace, roles)
  }

  /** True above the limit, and where there is none: when no more memory can be addressed. Not while writes are paused: nothing goes, and nothing comes. */
  get isOver(): boolean {
    if (this.#pause.isOn) return false
    const {memory} = this.#effects.keyspace
    return (this.maxBytes > 0 && memory.usedBytes - this.uncountedBytes > this.maxBytes) || memory.isNearlyFull
  }

  /** Makes room, if need be; false if memory is over its limit and nothing can go. */
  makeRoom(): boolean {
    return this.work(ROOM_BUDGET) >= 0
  }

  /** Frees and evicts about `budget` nodes' worth until memory is below the limit; returns what is left, -1 if nothing can go. */
  work(budget: number): number {
    const {keyspace} = this.#effects
    let left = budget
    while (left > 0 && this.isOver) {
      if (keyspace.hasGarbage) {
        keyspace.collect(COLLECT_STEP)
        left -= COLLECT_STEP
        continue
      }
      if (this.spare()) continue
      const victim = this.#victim()
      if (victim === 0) return -1
      this.#effects.evict(keyspace.bucketOf(victim), victim)
      left -= EVICTION_COST
    }
    return Math.max(left, 0)
  }

  #victim(): number {
    switch (this.policy) {
      case 'noeviction':
        return 0
      case 'allkeys-lru':
        return this.#ofAll((a, b) => this.#isOlder(a, b))
      case 'allkeys-random':
        return this.#ofAll(ANY)
      case 'volatile-random':
        return this.#expiring(ANY)
      case 'volatile-lru':
        return this.#expiring((a, b) => this.#isOlder(a, b))
      case 'volatile-ttl':
        return this.#expiring((a, b) => this.#isSooner(a, b))
    }
  }

  /** The best of some keys. */
  #ofAll(isBetter: IsBetter): number {
    const {keyspace} = this.#effects
    let best = 0
    let found = 0
    for (let tries = 0; found < SAMPLES && tries < TRIES; tries++) {
      const node = keyspace.randomKey(this.#chance(), this.#chance(), this.#chance())
      if (this.#unlessNeeded(node) === 0 || !this.#roles.mayChange(keyspace.bucketOf(node), node)) continue
      found++
      if (best === 0 || isBetter(node, best)) best = node
    }
    return best === 0 ? this.#unlessNeeded(this.#ofNextBucket(isBetter)) : best
  }

  #ofNextBucket(isBetter: IsBetter): number {
    const {keyspace} = this.#effects
    const bucket = this.#ownKeys.nextBucket()
    if (bucket < 0) return 0
    const table = keyspace.table(bucket)
    let best = keyspace.randomNode(table, this.#chance(), this.#chance())
    for (let i = 1; i < SAMPLES; i++) {
      const node = keyspace.randomNode(table, this.#chance(), this.#chance())
      if (isBetter(node, best)) best = node
    }
    return best
  }

  /** The best of some keys with an expiry. */
  #expiring(isBetter: IsBetter): number {
    const {keyspace} = this.#effects
    if (keyspace.expiringCount === 0) return 0
    let best = 0
    let found = 0
    let visits = 0
    const visit = (node: number): boolean => {
      visits++
      if (this.#isCandidate(node)) {
        found++
        if (best === 0 || isBetter(node, best)) best = node
      }
      return found === SAMPLES || visits >= (found === 0 ? VISITS_MAX : VISITS)
    }
    if (this.policy === 'volatile-ttl') keyspace.wheel.soonest(visit)
    else keyspace.wheel.sample(this.#chance(), visit)
    return best === 0 ? this.#unlessNeeded(this.#ownKeys.nextExpiring()) : best
  }

  #isCandidate(node: number): boolean {
    const {keyspace} = this.#effects
    if (typeOf(keyspace.memory, node) === TYPE_PART || this.#unlessNeeded(node) === 0) return false
    const bucket = keyspace.bucketOf(node)
    return this.#roles.mayChange(bucket, node) && keyspace.isReachable(bucket, node)
  }

  #unlessNeeded(node: number): number {
    const {keyspace, time} = this.#effects
    // Without its receipt a write that is sent again would run twice.
    return node !== 0 && keyspace.tags.isReceipt(node) && isFresh(expireAt(keyspace.memory, node), time) ? 0 : node
  }

  #isOlder(a: number, b: number): boolean {
    const {memory, usedClock} = this.#effects.keyspace
    return idleSeconds(memory, a, usedClock) > idleSeconds(memory, b, usedClock)
  }

  #isSooner(a: number, b: number): boolean {
    const {memory} = this.#effects.keyspace
    return expireAt(memory, a) < expireAt(memory, b)
  }

  #chance(): number {
    return this.#random.next32() / 2 ** 32
  }
}
