/**
 * Decides what happens to a local copy that has left the in-sync set. Such a *stale* copy is never promoted. It is kept
 * for two reasons:
 *
 *   the node may get the bucket again   its master then sends only the missed changes (replication/catch-up.ts)
 *   the bucket has too few copies       if the others are lost, an operator can still order it served (`kv buckets
 *                                       use-stale`, or `--load`)
 *
 * A node that has loaded such a copy at its start keeps it in memory, and so in its log. A node that is stopping keeps
 * it only in its log. That log can have more than fits the memory limit. A node that has loaded so much gives up the
 * stale copies of served buckets before it evicts a key or refuses a write.
 */
import {bucketsWhere, parseBuckets} from '../../base/bucket-ranges.ts'
import {COPY_STALE} from './replication/copy-state.ts'
import {NO_NODE} from './map/layout.ts'
import type {Replica} from './replication/replica.ts'
import type {ClusterMap} from './map/cluster-map.ts'
import type {Absence} from './map/member.ts'

/** The tools of older versions would take a stale copy in a log for the current one. */
const LEVEL_STALE = 8
/** A node that has loaded too much gives up this many needed copies at a time. */
const GIVEN_UP_MAX = 32

export interface StaleCopiesContext {
  readonly replica: Replica
  readonly memory: {readonly usedBytes: number}
  readonly eviction: {readonly maxBytes: number}
  map(): ClusterMap
  /** NO_NODE: this node is not in the map. */
  selfIndex(): number
  appliedIndex(): number
}

export class StaleCopies {
  readonly #c: StaleCopiesContext
  #absence: Absence | undefined
  #awaited: ReadonlySet<number> = new Set()
  /** False: `makeRoom` has found nothing since the map last changed. */
  #maySpare = false
  /** The memory in use before the map first applied. */
  #loadedBytes: number | undefined

  constructor(context: StaleCopiesContext) {
    this.#c = context
  }

  /** The map says that this node has no copy of the bucket. */
  drop(bucket: number): void {
    const {replica} = this.#c
    const {master, members, isBalancing, syncMode} = this.#c.map()
    const {stop, isLeaving} = members[this.#c.selfIndex()]!
    const isNeeded = this.#isNeeded(bucket)
    if (!isNeeded) replica.journal?.release(bucket)
    else if (stop !== undefined || isLeaving) replica.journal?.keep(bucket)
    const mayReturn = isBalancing && syncMode !== 'no' && master[bucket] !== NO_NODE
    replica.drop(bucket, this.#c.appliedIndex(), isNeeded || mayReturn)
  }

  /** Called after the buckets' lines have been applied. */
  mapChanged(): void {
    const {replica} = this.#c
    const {level, isBalancing} = this.#c.map()
    replica.keepsStale = level >= LEVEL_STALE
    this.#maySpare = true
    this.#loadedBytes ??= this.#c.memory.usedBytes
    if (this.#c.selfIndex() === NO_NODE) return
    for (const bucket of replica.journal?.kept ?? []) if (!this.#isNeeded(bucket)) replica.journal!.release(bucket)
    if (!isBalancing) this.#forgetUnneeded()
  }

  /** Memory is full. False if no stale copy could be discarded. */
  makeRoom(): boolean {
    if (!this.#maySpare) return false
    this.#maySpare = this.#forgetUnneeded() || this.#giveUpSome()
    return this.#maySpare
  }

  /** Discards the copies that were kept only in case the planner wants them here. */
  #forgetUnneeded(): boolean {
    return this.#c.replica.forgetStale((bucket) => this.#isNeeded(bucket))
  }

  #giveUpSome(): boolean {
    const {maxBytes} = this.#c.eviction
    if (maxBytes === 0 || this.#loadedBytes! <= maxBytes) return false
    const {master, members} = this.#c.map()
    let left = GIVEN_UP_MAX
    return this.#c.replica.forgetStale((bucket) => members[master[bucket]!]?.isDown !== false || left-- <= 0)
  }

  /** The buckets of which this node's log has a stale copy. */
  get onDisk(): number[] {
    return bucketsWhere((bucket) => this.#c.replica.isStaleOnDisk(bucket))
  }

  /** `[bucket, epoch, seq]` for each of these buckets that has a stale copy in memory. */
  positionsOf(buckets: readonly number[]): (readonly number[])[] {
    const {replica} = this.#c
    const places = buckets.filter((one) => replica.copy[one] === COPY_STALE).map((one) => replica.position(one, 0))
    return places.map(({bucket, positionEpoch, seq}) => [bucket, positionEpoch, seq])
  }

  #isNeeded(bucket: number): boolean {
    const map = this.#c.map()
    if (map.level < LEVEL_STALE || map.syncMode === 'no') return false
    return map.copyCount(bucket) <= map.replicas || this.#awaitedBuckets(map).has(bucket)
  }

  #awaitedBuckets({members}: ClusterMap): ReadonlySet<number> {
    const absence = members[this.#c.selfIndex()]?.absence
    if (absence !== this.#absence) this.#awaited = new Set(parseBuckets(absence?.copies ?? ''))
    this.#absence = absence
    return this.#awaited
  }
}
