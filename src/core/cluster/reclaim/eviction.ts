/**
 * Makes room when the node or a database is full. Values are compressed first. Then, as in Redis, the coldest key of a
 * small sample is evicted; the delete is replicated like any other. A node never evicts from its replicas of other
 * nodes' buckets. While their masters have keys to evict, shared-eviction.ts decides which node evicts how much.
 *
 * One call does a bounded amount of work. The rest, such as freeing a large hash or reaching a lowered limit, goes on
 * in the background. Writes are let through meanwhile, as in Redis: each of them makes more room than it takes.
 */
import {NO_TAG} from '../../../base/database-tag.ts'
import {SQUEEZE_BUDGET} from '../../storage/compression/compressor.ts'
import {Candidates} from './candidates.ts'
import {rankOf, type MaxMemoryPolicy} from './policy.ts'
import type {Prng} from '../../../base/prng.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {DatabaseRules} from './database-rules.ts'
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
/**
 * A write stops compressing after this many steps in a row that free nothing. A dictionary takes about 150 to learn.
 */
const IDLE_SQUEEZES_MAX = 400
/** Eviction by other nodes keeps the compressor's reserve free for this long after a write has needed room. */
const RESERVE_MS = 10_000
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

interface EvictionEngine {
  readonly effects: Effects
  readonly roles: Roles
  readonly pause: WritePause
  /** Drops copies that no node relies on. Returns false if there are none. */
  dropSpareCopies(): boolean
}

export class Eviction {
  /**
   * The bytes that unfinished holds (long scripts and transactions) have added. They do not count against the limit.
   */
  uncountedBytes = 0
  /** The masters that evict keys to make room on this node. Null without a cluster. */
  helpers: Helpers | null = null
  /** The eviction candidates among all keys that this node is master of. */
  readonly own: Candidates
  readonly random: Prng
  readonly rules: DatabaseRules
  readonly #engine: EvictionEngine
  readonly #effects: Effects
  readonly #ofDatabase = new Map<number, Candidates>()
  /** When a write last needed room, in Unix ms, and the memory in use after that. */
  #pressedAt = Number.NEGATIVE_INFINITY
  #pressedBytes = 0

  constructor(engine: EvictionEngine, rules: DatabaseRules, random: Prng) {
    this.#engine = engine
    this.#effects = engine.effects
    this.rules = rules
    this.random = random
    this.own = this.candidatesIn(() => true)
  }

  /** The limit on the bytes of blocks in use, or 0 for no limit. */
  get maxBytes(): number {
    return this.#effects.keyspace.compressor.limitBytes
  }

  set maxBytes(bytes: number) {
    this.#effects.keyspace.compressor.limitBytes = bytes
  }

  get policy(): MaxMemoryPolicy {
    return this.rules.policy
  }

  set policy(policy: MaxMemoryPolicy) {
    this.rules.policy = policy
  }

  /** True while writes are paused, so nothing may be evicted. */
  get isPaused(): boolean {
    return this.#engine.pause.isOn
  }

  /**
   * True if memory use is above the limit, or if the addressable memory is nearly full. Always false while writes are
   * paused.
   */
  get isOver(): boolean {
    return this.#exceeds(0)
  }

  #exceeds(reserveBytes: number): boolean {
    if (this.isPaused) return false
    return (this.maxBytes > 0 && this.excessBytes + reserveBytes > 0) || this.#effects.keyspace.memory.isNearlyFull
  }

  /** True if the node has no room for a client's write. */
  get isFull(): boolean {
    return this.#exceeds(this.maxBytes > 0 ? this.#effects.keyspace.compressor.reserveBytes : 0)
  }

  /** True if the node, or the database with this tag, has no room for a client's write. */
  lacksRoom(tag: number): boolean {
    return this.isFull || (this.rules.hasLimits && this.#isDatabaseFull(this.rules.databaseOf(tag)))
  }

  /** A database keeps the same share of its limit in reserve as the node does of its memory. */
  #isDatabaseFull(database: number): boolean {
    const {compressor, memory} = this.#effects.keyspace
    const share = 1 - Math.min(0.05, compressor.reserveBytes / memory.usedBytes)
    return !this.isPaused && this.rules.excessBytes(database, share) > this.uncountedBytes
  }

  /** A database that is above its limit, or NO_TAG. */
  get overfullDatabase(): number {
    const {rules} = this
    if (!rules.hasLimits || this.isPaused) return NO_TAG
    return rules.limits.keys().find((database) => rules.excessBytes(database) > this.uncountedBytes) ?? NO_TAG
  }

  /** The bytes in use above the limit, which is negative below it. Meaningful only if there is a limit. */
  get excessBytes(): number {
    return this.#effects.keyspace.memory.usedBytes - this.uncountedBytes - this.maxBytes
  }

  /** The compressor's reserve while clients write to a full node, and otherwise 0. */
  get keptFreeBytes(): number {
    const {time, keyspace} = this.#effects
    return Math.abs(time - this.#pressedAt) < RESERVE_MS ? keyspace.compressor.reserveBytes : 0
  }

  /** True if other nodes help to make room here (shared-eviction.ts), so this node does not evict on its own. */
  get isShared(): boolean {
    return (this.helpers?.canHelp ?? false) && !this.#effects.keyspace.memory.isNearlyFull
  }

  /** True if commands that add data get OOM now. Unlike `makeRoom` it evicts nothing. */
  get isExhausted(): boolean {
    const {keyspace} = this.#effects
    if (!this.isFull || keyspace.hasGarbage || keyspace.compressor.isBusy || this.helpers?.hasKeys) return false
    return !this.rules.evictsAny || (this.own.victim() === 0 && !this.own.isHindered)
  }

  /** Takes one step to free memory without deleting a key. False if there is no such way. */
  spare(): boolean {
    return this.#squeeze() || this.#engine.dropSpareCopies()
  }

  /** An undo log points at nodes, so they must not move while a script runs. */
  #squeeze(): boolean {
    const {isTentative, keyspace} = this.#effects
    return !isTentative && !keyspace.compressor.mustFitPlain() && keyspace.compressor.squeeze()
  }

  /** Compresses values as far as data that has arrived needs it. Returns `isOver`. */
  isOverWhenCompressed(): boolean {
    const {compressor} = this.#effects.keyspace
    compressor.keepUp()
    while (this.isOver && compressor.squeeze(true));
    return this.isOver
  }

  /**
   * Makes room for a client's write to the database with this tag, if necessary. Returns false if there is none, and
   * nothing can be evicted.
   */
  makeRoom(tag = NO_TAG): boolean {
    if (!this.lacksRoom(tag)) return true
    if (this.isFull) this.#pressedAt = this.#effects.time
    const hasRoom = this.#compressesEnough(tag) || (this.#makeRoomInDatabase(tag) && this.#makeRoomInNode())
    this.#pressedBytes = this.#effects.keyspace.memory.usedBytes
    return hasRoom
  }

  /** True if compression has made room, or has freed more than the writes since the last call have taken. */
  #compressesEnough(tag: number): boolean {
    const {keyspace} = this.#effects
    const {memory} = keyspace
    const goalBytes = Math.min(this.#pressedBytes || Infinity, memory.usedBytes)
    for (let idle = 0, before = memory.usedBytes; idle < IDLE_SQUEEZES_MAX && this.#squeeze();) {
      if (keyspace.hasGarbage) keyspace.collect(COLLECT_STEP)
      if (memory.usedBytes < goalBytes || !this.lacksRoom(tag)) return true
      idle = memory.usedBytes < before ? 0 : idle + 1
      before = memory.usedBytes
    }
    return false
  }

  #makeRoomInDatabase(tag: number): boolean {
    if (!this.rules.hasLimits) return true
    const database = this.rules.databaseOf(tag)
    const victim = (): number => this.#candidatesOf(database).victim()
    return this.#free(ROOM_BUDGET, () => this.#isDatabaseFull(database), victim) >= 0
  }

  #makeRoomInNode(): boolean {
    const budget = this.helpers?.isLate ? LATE_BUDGET : ROOM_BUDGET
    return this.#free(budget, () => this.isFull, this.#victimOfNode) >= 0 || this.isShared
  }

  /** Returns null in place of a node after it has dropped a spare copy. */
  readonly #victimOfNode = (): number | null => {
    if (this.#engine.dropSpareCopies()) return null
    return this.rules.evictsAny && !this.isShared ? this.own.victim() : 0
  }

  #candidatesOf(database: number): Candidates {
    const {roles} = this.#engine
    const make = (): Candidates => new Candidates(this.#effects, roles, this.random, this.rules.only(database))
    return this.#ofDatabase.getOrInsertComputed(database, make)
  }

  /**
   * Compresses, frees and evicts about `budget` keyspace nodes, until the node and its databases are within their
   * limits. Returns the unused budget, or -1 if it cannot continue.
   */
  work(budget: number): number {
    this.helpers?.work()
    let left = budget
    for (; left > 0 && this.hasWork && this.#squeeze(); left -= SQUEEZE_BUDGET);
    if (left <= 0) return 0
    let isStuck = false
    for (const database of this.rules.hasLimits && !this.isPaused ? this.rules.limits.keys() : []) {
      const isOver = (): boolean => this.rules.excessBytes(database) > this.uncountedBytes
      const rest = this.#free(left, isOver, () => this.#candidatesOf(database).victim())
      if (rest >= 0) left = rest
      else isStuck = true
    }
    left = this.helpers?.isLate ? -1 : this.#free(left, () => this.isOver, this.#victimOfNode)
    return isStuck && left > 0 ? -1 : left
  }

  get hasWork(): boolean {
    return this.isOver || this.overfullDatabase !== NO_TAG
  }

  #free(budget: number, isOver: () => boolean, nextVictim: () => number | null): number {
    const {keyspace} = this.#effects
    let left = budget
    while (left > 0 && isOver()) {
      if (keyspace.hasGarbage) {
        keyspace.collect(COLLECT_STEP)
        left -= COLLECT_STEP
        continue
      }
      const victim = nextVictim()
      if (victim === 0) return -1
      if (victim === null) continue
      this.#evict(victim)
      left -= EVICTION_COST
    }
    return Math.max(left, 0)
  }

  #evict(node: number): void {
    const {keyspace} = this.#effects
    const {evictions} = this.rules
    const database = this.rules.databaseOf(keyspace.tags.of(node))
    if (!keyspace.tags.isReceipt(node)) evictions.set(database, (evictions.get(database) ?? 0) + 1)
    this.#effects.evict(keyspace.bucketOf(node), node)
  }

  /** Returns the eviction candidates in those selected buckets that this node is master of. */
  candidatesIn(includes: (bucket: number) => boolean): Candidates {
    return new Candidates(this.#effects, this.#engine.roles, this.random, this.rules, includes)
  }

  /** Returns an offer: the count and sampled ranks of the keys that their policies allow to be evicted. */
  offer(candidates: Candidates): Offer {
    const {order, evictsAny} = this.rules
    const nodes = evictsAny ? candidates.sample(OFFER_KEYS) : []
    return {order, keyCount: candidates.count, ranks: nodes.map((node) => rankOf(this.#effects.keyspace, order, node))}
  }

  /** Evicts up to the quota, whether memory is full here or not. Returns about how many bytes that frees. */
  evict(candidates: Candidates, {samples, bytes, rank}: Quota): number {
    const {keyspace} = this.#effects
    let freed = 0
    for (let left = samples; this.rules.evictsAny && left > 0 && freed < bytes; left--) {
      const victim = candidates.victim()
      if (victim === 0) break
      if (rankOf(keyspace, this.rules.order, victim) < rank) continue
      freed += keyspace.bytesWithIndexes(victim, SIZE_SAMPLES)
      this.#evict(victim)
    }
    return freed
  }
}
