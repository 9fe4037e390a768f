/**
 * The planner's counts for each node and each bucket, in typed arrays, taken in one pass over the cluster map. They
 * include moves in progress: a copy that is being made counts as a copy, and a target as the master. Each order updates
 * the counts, so that nothing is ordered twice.
 *
 * The same pass finds out which of the planner's other passes are needed. The planner runs up to forty times a second
 * while buckets move, and most of its passes look for rare cases.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from '../map/layout.ts'
import {Burdens, handicaps, sum} from './node-weights.ts'
import {Zones, type Pool} from './zones.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Formers} from './former-copies.ts'
import type {MemoryBudget} from './memory-budget.ts'

/**
 * The length of arrays by member index. It covers every byte value, so NO_NODE can be used as an index without a check.
 */
const MEMBER_INDEXES = 256
/** Buckets are visited in runs: long enough to keep ranges whole, short enough to have many masters send at once. */
const RUN_BUCKETS = 64
const RUNS = BUCKET_COUNT / RUN_BUCKETS
/** The step from one visited run to the next. It is large to spread the runs, and odd so that each is visited once. */
const RUN_STRIDE = 89
/** Buckets in the order in which they are visited. */
const VISITS = Uint16Array.from({length: BUCKET_COUNT}, (_, i) => {
  const run = (Math.floor(i / RUN_BUCKETS) * RUN_STRIDE) % RUNS
  return run * RUN_BUCKETS + (i % RUN_BUCKETS)
})

export class Survey {
  readonly map: ClusterMap
  readonly usable = new Uint8Array(MEMBER_INDEXES)
  /** 1 for each live member that must hold no buckets, for example because it is leaving or only votes. */
  readonly isLeaving = new Uint8Array(MEMBER_INDEXES)
  /** The indexes of the usable members, in ascending order. */
  readonly nodes: number[] = []
  /** Copies that a bucket should have. */
  readonly wanted: number
  /** Null if zones do not constrain the placement, because copies are always in different zones or never can be. */
  readonly zones: Zones | null
  readonly burdens: Burdens
  /** 1 for each heavy bucket, which heavy-buckets.ts places. */
  readonly isHeavy = new Uint8Array(BUCKET_COUNT)
  /** Each node's target number of copies, rounded down. */
  readonly floor = new Int32Array(MEMBER_INDEXES)
  /** 1 if the node may have one copy more than `floor`, because its pool's copies do not divide evenly. */
  readonly isOneMoreRight = new Uint8Array(MEMBER_INDEXES)
  /** The number of copies that each node will have once all orders are carried out. */
  readonly load = new Int32Array(MEMBER_INDEXES)
  /** The number of buckets of which each node will be master, plus its handicap for heavy buckets (node-weights.ts). */
  readonly masters = new Int32Array(MEMBER_INDEXES)
  /** The number of copies that each member has now, including those in progress, whether or not it is usable. */
  readonly held = new Int32Array(MEMBER_INDEXES)
  /** How many more copies or handoffs may be ordered to each node. */
  readonly room = new Int32Array(MEMBER_INDEXES)
  /** Each node's copies minus its target, so a deficit is negative. Valid after `setGoals`. */
  readonly surplus = new Int32Array(MEMBER_INDEXES)
  /** In-sync copies of each bucket on usable nodes, and on leaving ones. */
  readonly usableCopies = new Uint8Array(BUCKET_COUNT)
  readonly leavingCopies = new Uint8Array(BUCKET_COUNT)
  /** 1 if the bucket's master is up. The planner can do nothing for the other buckets, which are waiting or lost. */
  readonly isServed = new Uint8Array(BUCKET_COUNT)
  /** The last bucket that `giveAway` (copies.ts) ordered a handoff for, and that handoff's target. */
  givenBucket = -1
  givenTo = NO_NODE
  /** The number of buckets with a copy or handoff in progress. */
  underWay = 0
  copiesUnderWay = 0
  /** These flags show which rare cases occur in the map, so that the passes for the others can be skipped. */
  hasUseless = false
  hasExtra = false
  hasLack = false
  hasLeavingMaster = false
  /** Null if no node has a memory limit. */
  memory: MemoryBudget | null = null
  /** 1 if a copy of the bucket was wanted on a node that had no memory for it. */
  readonly isDenied = new Uint8Array(BUCKET_COUNT)
  #copiesGoal = 0
  #served = 0
  /** The sum of the handicaps that are included in `masters`. */
  #mastersHandicap = 0
  #pools: readonly Pool[] = []

  readonly #homes: Uint8Array | null
  readonly formers: Formers | null

  /** For `moving`, `homes` and `formers`, see `PlanOptions`. */
  constructor(map: ClusterMap, moving: number, homes: Uint8Array | null = null, formers: Formers | null = null) {
    this.map = map
    this.#homes = homes
    this.formers = formers
    for (const member of map.members) {
      if (member === null) continue
      if (map.isUsable(member.index)) this.nodes.push(member.index)
      else if (!member.isDown) this.isLeaving[member.index] = 1
    }
    for (const index of this.nodes) this.usable[index] = 1
    this.wanted = map.wantedCopies()
    this.room.fill(moving)
    for (const member of map.members) if (member?.stop && !member.isLeaving) this.room[member.index] = 0
    this.zones = Zones.of(map, this.nodes, this.usable, this.wanted)
    this.#countBuckets()
    this.burdens = new Burdens(this)
    for (const {bucket} of this.burdens.buckets) this.isHeavy[bucket] = 1
    this.#share()
  }

  /** The i-th bucket to visit. */
  static bucketAt(i: number): number {
    return VISITS[i]!
  }

  static isSameRun(a: number, b: number): boolean {
    return Math.floor(a / RUN_BUCKETS) === Math.floor(b / RUN_BUCKETS)
  }

  /**
   * True if visit `i` starts a run. Passes then choose a node again, instead of keeping the last one for a contiguous
   * range.
   */
  static isRunStart(i: number): boolean {
    return i % RUN_BUCKETS === 0
  }

  /** True if the node has more copies than even its rounded-up target. */
  hasTooMany(index: number): boolean {
    return this.over(index) > this.isOneMoreRight[index]!
  }

  /** The number of copies that the node has above its rounded-down target. */
  over(index: number): number {
    return this.load[index]! - this.floor[index]!
  }

  get mastersFloor(): number {
    return Math.floor((this.#served + this.#mastersHandicap) / this.nodes.length)
  }

  get mastersCeil(): number {
    return Math.ceil((this.#served + this.#mastersHandicap) / this.nodes.length)
  }

  /** The node that will be the bucket's master once all orders are carried out. */
  futureMaster(bucket: number): number {
    const target = this.map.target[bucket]!
    return this.usable[target] === 1 ? target : this.map.master[bucket]!
  }

  /**
   * True if the bucket has exactly the wanted copies and no move in progress. Only such buckets are moved for balance.
   */
  isSettled(bucket: number): boolean {
    const {map} = this
    if (this.isServed[bucket] === 0 || map.syncing[bucket] !== NO_NODE || map.target[bucket] !== NO_NODE) return false
    return this.usableCopies[bucket] === this.wanted && map.copyCount(bucket) === this.wanted
  }

  /** The node that an operator wants as the bucket's master, or NO_NODE if there is no such order. */
  homeOf(bucket: number): number {
    return this.#homes?.[bucket] ?? NO_NODE
  }

  /**
   * True if a copy of the bucket may move for balance: it is settled, and no operator's order for it is outstanding.
   */
  isFree(bucket: number): boolean {
    const home = this.homeOf(bucket)
    return this.isSettled(bucket) && (home === NO_NODE || home === this.map.master[bucket])
  }

  /** True if a copy of the bucket may move to even out the nodes' copy counts. */
  mayMoveCopy(bucket: number): boolean {
    return this.isHeavy[bucket] === 0 && this.isFree(bucket)
  }

  /** True if the bucket may get another master to even out the nodes' master counts. */
  mayMoveMaster(bucket: number): boolean {
    return this.isHeavy[bucket] === 0 && this.homeOf(bucket) === NO_NODE && this.isSettled(bucket)
  }

  #share(): void {
    if (this.nodes.length === 0) return
    const goal = this.#copiesGoal
    const pools = this.zones?.pools(goal, this.#served, this.wanted) ?? [{nodes: this.nodes, copies: goal}]
    this.#pools = pools.map((pool) => this.#shareCopies(pool))
    const fewer = handicaps(this.nodes, this.burdens.masters, this.#served, (index) => this.floor[index]!)
    for (const [i, index] of this.nodes.entries()) this.masters[index]! += fewer[i]!
    this.#mastersHandicap = sum(fewer)
  }

  /** Returns the pool with the handicaps of its nodes counted as copies. */
  #shareCopies({nodes, copies: real}: Pool): Pool {
    const fewer = handicaps(nodes, this.burdens.copies, real, () => this.#served)
    const copies = real + sum(fewer)
    for (const [i, index] of nodes.entries()) {
      this.floor[index] = Math.floor(copies / nodes.length) - fewer[i]!
      this.isOneMoreRight[index] = Number(copies % nodes.length > 0)
    }
    return {nodes, copies}
  }

  /**
   * Sets each node's target number of copies: the mean, rounded down or up. The nodes with the most copies get the
   * higher target, so that as few as possible move. If all loads are within one of each other, nothing moves.
   */
  setGoals(): void {
    for (const {nodes, copies} of this.#pools) {
      let larger = copies % nodes.length
      const byLoad = [...nodes].sort((a, b) => this.over(b) - this.over(a) || a - b)
      for (const index of byLoad) this.surplus[index] = this.over(index) - (larger-- > 0 ? 1 : 0)
    }
  }

  /**
   * True if the node has the memory for a copy of the bucket. Check this last, because a false result is recorded as a
   * shortage. shortage.ts replaces this function for its passes.
   */
  hasMemory = (index: number, bucket: number): boolean => {
    if (!this.memory || this.memory.fits(index, bucket)) return true
    this.memory.isDenied = true
    this.isDenied[bucket] = 1
    return false
  }

  /** Counts a copy that is being ordered. */
  addCopy(index: number, bucket: number): void {
    this.memory?.take(index, bucket)
    this.load[index]!++
    this.surplus[index]!++
    this.room[index]!--
  }

  /** Counts a handoff that is being ordered. */
  moveMaster(from: number, to: number): void {
    this.masters[from]!--
    this.masters[to]!++
    this.room[to]!--
  }

  /** Counts all buckets in one pass. This runs for every plan, so it uses plain loops over local arrays. */
  #countBuckets(): void {
    const {map, usable, isLeaving, held, load, usableCopies, leavingCopies, masters, wanted} = this
    const {master, inSync, syncing, target} = map
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      const owner = master[bucket]!
      if (owner === NO_NODE) continue
      let copies = 0
      let leaving = 0
      for (let i = bucket * COPIES_MAX, end = i + COPIES_MAX; i < end; i++) {
        const index = inSync[i]!
        if (index === NO_NODE) break
        held[index]!++
        load[index]!++
        copies += usable[index]!
        leaving += isLeaving[index]!
      }
      usableCopies[bucket] = copies
      leavingCopies[bucket] = leaving
      const coming = syncing[bucket]!
      const next = target[bucket]!
      if (coming !== NO_NODE) held[coming]!++
      if ((coming !== NO_NODE && usable[coming] === 0) || (next !== NO_NODE && usable[next] === 0))
        this.hasUseless = true
      load[coming]!++
      masters[usable[next] === 1 ? next : owner]!++
      copies += usable[coming]!
      if (usable[owner] === 0 && isLeaving[owner] === 0) {
        this.#copiesGoal += copies
        continue
      }
      this.isServed[bucket] = 1
      this.#served++
      if (coming !== NO_NODE || next !== NO_NODE) this.#countOrdered(coming, next)
      if (leaving > 0 || copies > wanted) this.hasExtra = true
      if (copies < wanted) this.hasLack = true
      if (isLeaving[owner] === 1) this.hasLeavingMaster = true
    }
    this.#copiesGoal += this.#served * wanted
  }

  #countOrdered(coming: number, target: number): void {
    this.underWay++
    if (coming !== NO_NODE) this.copiesUnderWay++
    this.room[coming]!--
    if (target !== coming) this.room[target]!--
  }
}

/** True if a survey would count any bucket as `underWay`. This is much cheaper than a survey. */
export function hasMoves(map: ClusterMap): boolean {
  const {master, syncing, target} = map
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    if (syncing[bucket] === NO_NODE && target[bucket] === NO_NODE) continue
    if (map.members[master[bucket]!]?.isDown === false) return true
  }
  return false
}
