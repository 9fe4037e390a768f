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
import {LEVEL_OLDEST} from '../../base/feature-level.ts'
import {bucketsWhere, parseBuckets} from '../../base/bucket-ranges.ts'
import {COPY_STALE} from './replication/copy-state.ts'
import {NO_NODE} from './map/layout.ts'
import type {Replica} from './replication/replica.ts'
import type {ClusterMap} from './map/cluster-map.ts'
import type {Absence} from './map/member.ts'

/** A node that has loaded more than its memory limit discards this many needed stale copies at a time. */
const GIVEN_UP_MAX = 32

export interface StaleCopiesContext {
  readonly replica: Replica
  readonly memory: {readonly usedBytes: number}
  readonly eviction: {readonly maxBytes: number}
  map(): ClusterMap
  /** This node's member index, or NO_NODE if it is not in the cluster map. */
  selfIndex(): number
  appliedIndex(): number
}

export class StaleCopies {
  readonly #c: StaleCopiesContext
  #absence: Absence | undefined
  #awaited: ReadonlySet<number> = new Set()
  /** False if `makeRoom` has found nothing to discard since the map last changed. */
  #maySpare = false
  /** The memory that was in use when the cluster map was first applied, which is the size of the loaded data. */
  #loadedBytes: number | undefined

  constructor(context: StaleCopiesContext) {
    this.#c = context
  }

  /** Drops the local copy, or keeps it as stale, because the cluster map no longer lists this node for the bucket. */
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

  /**
   * Discards stale copies that are no longer needed. Called after a change of the map has been applied to the buckets.
   */
  mapChanged(): void {
    const {replica} = this.#c
    const {level, isBalancing} = this.#c.map()
    replica.keepsStale = level >= LEVEL_OLDEST
    this.#maySpare = true
    this.#loadedBytes ??= this.#c.memory.usedBytes
    if (this.#c.selfIndex() === NO_NODE) return
    for (const bucket of replica.journal?.kept ?? []) if (!this.#isNeeded(bucket)) replica.journal!.release(bucket)
    if (!isBalancing) this.#forgetUnneeded()
  }

  /** Discards stale copies when memory is full. Returns false if none could be discarded. */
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
    if (map.level < LEVEL_OLDEST || map.syncMode === 'no') return false
    return map.copyCount(bucket) <= map.replicas || this.#awaitedBuckets(map).has(bucket)
  }

  #awaitedBuckets({members}: ClusterMap): ReadonlySet<number> {
    const absence = members[this.#c.selfIndex()]?.absence
    if (absence !== this.#absence) this.#awaited = new Set(parseBuckets(absence?.copies ?? ''))
    this.#absence = absence
    return this.#awaited
  }
}
