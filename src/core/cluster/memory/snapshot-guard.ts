/**
 * A node abandons the snapshots that it is receiving before they push it over its memory limit. The planner orders only
 * what fits, but it works with estimates, clients write meanwhile, and a leader of an older version knows no limits at
 * all.
 *
 * To the master this looks like a gap in the copy, which all versions handle: it never counts the copy, and starts
 * again. So the node also takes the order back, and refuses the bucket for a while. Its reports name such buckets, and
 * the planner gives them to other nodes.
 *
 * In-sync replicas, and copies that catch up from an older state, get no snapshots. They are never refused.
 */
import {formatBuckets} from '../../../base/bucket-ranges.ts'
import {PROPOSAL_RETRY_MS} from '../../../constants.ts'
import {COPY_NONE, COPY_SYNCING} from '../replication/copy-state.ts'
import type {Keyspace} from '../../storage/keyspace/keyspace.ts'
import type {Eviction} from '../reclaim/eviction.ts'
import type {Replica} from '../replication/replica.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'

/**
 * The share of the memory limit at which snapshots are abandoned. It is above the planner's target, and below the mark
 * at which eviction begins (reclaim/shared-eviction.ts).
 */
const CEILING_SHARE = 0.98
/** A bucket is refused for this long, and for twice as long each time that it does not fit again. */
export const REFUSE_MS_MIN = 5_000
const REFUSE_MS_MAX = 300_000
const COLLECT_STEP = 512

export interface GuardContext {
  readonly selfId: string
  readonly keyspace: Keyspace
  readonly eviction: Eviction
  readonly replica: Replica
  map(): ClusterMap
  selfIndex(): number
  /** Monotonic ms. */
  now(): number
  mayOverflow(bucket: number): boolean
  /** Sends a memory report at once, so that the other nodes learn which buckets are refused. */
  report(): void
  propose(entry: MapEntry): void
}

export class SnapshotGuard {
  /** The number of snapshots that this process has abandoned. */
  abandonedCount = 0
  readonly #c: GuardContext
  /** Buckets whose snapshots have begun. */
  readonly #begun = new Set<number>()
  readonly #refusals = new Map<number, {readonly until: number; readonly ms: number}>()
  /** The memory limit under which the refusals were made. They are cleared if the limit changes. */
  #limitBytes = 0
  /**
   * The memory in use before a snapshot replaced an older copy. The snapshot may fill the node up to this level again.
   */
  #formerBytes = 0
  #proposedAt = Number.NEGATIVE_INFINITY

  constructor(context: GuardContext) {
    this.#c = context
  }

  get refused(): Set<number> {
    return new Set([...this.#refusals.keys()].filter((bucket) => this.#isRefused(bucket)))
  }

  /** True while the bucket's snapshot has arrived only in part. */
  isReceiving(bucket: number): boolean {
    return this.#c.replica.copy[bucket] === COPY_SYNCING && this.#begun.has(bucket)
  }

  /**
   * Called when a master starts a snapshot. Returns false if the bucket is refused, and the local data then stays
   * unchanged.
   */
  mayBegin(bucket: number): boolean {
    const {replica, keyspace} = this.#c
    if (replica.copy[bucket] === COPY_NONE) {
      if (this.#isRefused(bucket)) return false
    } else if (!this.isReceiving(bucket)) this.#formerBytes = Math.max(this.#formerBytes, keyspace.memory.usedBytes)
    this.#begun.add(bucket)
    return true
  }

  /**
   * Checks the memory when a piece of a snapshot arrives from member `index`, with `moreBytes` still to come. Returns
   * the buckets that it abandons, which the caller must report to the sender.
   */
  check(index: number, moreBytes: number): readonly number[] {
    const {replica, keyspace} = this.#c
    keyspace.compressor.keepUp()
    if (this.#c.eviction.maxBytes === 0 || this.#hasRoom(moreBytes)) return []
    const own = [...this.#begun].filter((bucket) => replica.source[bucket] === index)
    const abandoned = own.filter((bucket) => !this.#c.mayOverflow(bucket) && replica.abandonSnapshot(index, bucket))
    if (abandoned.length === 0) return abandoned
    for (const bucket of abandoned) {
      const ms = Math.min(REFUSE_MS_MAX, 2 * (this.#refusals.get(bucket)?.ms ?? 0) || REFUSE_MS_MIN)
      this.#refusals.set(bucket, {until: this.#c.now() + ms, ms})
    }
    this.abandonedCount += abandoned.length
    this.#limitBytes = this.#c.eviction.maxBytes
    this.#hasRoom(0)
    this.#c.report()
    return abandoned
  }

  tick(): void {
    const {replica, eviction} = this.#c
    for (const bucket of this.#begun) {
      if (replica.copy[bucket] === COPY_SYNCING) continue
      this.#begun.delete(bucket)
      if (replica.isComplete(bucket)) this.#refusals.delete(bucket)
    }
    if (this.#begun.size === 0 && !this.#c.map().isBalancing) this.#formerBytes = 0
    if (this.#refusals.size === 0) return
    if (eviction.maxBytes !== this.#limitBytes) this.#refusals.clear()
    if (this.#c.now() - this.#proposedAt >= PROPOSAL_RETRY_MS) this.#takeOrdersBack()
  }

  #isRefused(bucket: number): boolean {
    return (
      this.#c.now() < (this.#refusals.get(bucket)?.until ?? Number.NEGATIVE_INFINITY) && !this.#c.mayOverflow(bucket)
    )
  }

  /** True if `moreBytes` fit below the ceiling. Frees garbage and spare copies as far as that is needed. */
  #hasRoom(moreBytes: number): boolean {
    const {keyspace, eviction} = this.#c
    const ceiling = Math.min(eviction.maxBytes, Math.max(CEILING_SHARE * eviction.maxBytes, this.#formerBytes))
    while (keyspace.memory.usedBytes + moreBytes > ceiling) {
      if (keyspace.hasGarbage) keyspace.collect(COLLECT_STEP)
      else if (!eviction.spare()) return false
    }
    return true
  }

  #takeOrdersBack(): void {
    const map = this.#c.map()
    const self = this.#c.selfIndex()
    this.#proposedAt = this.#c.now()
    const ordered = [...this.#refusals.keys()].filter((bucket) => map.syncing[bucket] === self)
    const buckets = ordered.filter((bucket) => this.#isRefused(bucket)).sort((a, b) => a - b)
    if (buckets.length === 0) return
    this.#c.propose({type: 'unassign', node: this.#c.selfId, buckets: formatBuckets(buckets)})
  }
}
