/**
 * Buckets that a fault may have left half changed. The change's records are dropped, so replicas and logs stay at the
 * state before it. Requests for such a bucket are parked, and it counts as busy, so no snapshot is taken of it. Then:
 *
 *   another live node is in sync   when that node has all earlier changes, the entry `damaged` makes it master, and
 *                                  this node discards its copy
 *   otherwise                      the process exits. Its next start reads the bucket from its log
 */
import {hasOtherAlive} from '../../cluster/map/member-loss.ts'
import {dropRecords} from './drop-records.ts'
import {ROLE_HANDING, type Roles} from '../../cluster/replication/roles.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {ClusterMap} from '../../cluster/map/cluster-map.ts'
import type {Host} from '../host.ts'
import type {Proposals} from '../../cluster/replication/proposals.ts'
import type {Parking} from '../waiting/parking.ts'

/**
 * Ticks to wait before the exit, so that the client gets its error and the event is recorded. Without that error,
 * another node would send the request again.
 */
const EXIT_TICKS = 3
/** Ticks to wait for the cluster to agree on a new master, before the process exits: about five seconds. */
const AGREE_TICKS = 50

export interface DamagedNode {
  readonly effects: Effects
  readonly parking: Pick<Parking, 'park' | 'unpark' | 'abandon'>
  readonly host: Pick<Host, 'exit'>
  readonly cluster: {
    readonly map: ClusterMap
    readonly selfIndex: number
    readonly now: number
    readonly roles: Roles
    readonly sets: {isClean(bucket: number, ticket: number): boolean}
    readonly master: {readonly proposals: Proposals}
    readonly replica: {forget(bucket: number): void}
  } | null
}

export class DamagedBuckets {
  readonly #node: DamagedNode
  readonly #buckets = new Set<number>()
  #ticks = 0

  constructor(node: DamagedNode) {
    this.#node = node
  }

  /** True if other nodes can take over all damaged buckets. */
  get canHandOver(): boolean {
    const {cluster} = this.#node
    if (cluster === null) return false
    const {map, selfIndex} = cluster
    return [...this.#buckets].every(
      (bucket) => map.master[bucket] === selfIndex && hasOtherAlive(map, bucket, selfIndex),
    )
  }

  /**
   * Marks buckets as damaged, and drops the records of the failed change. `seqs` has each bucket's seq before that
   * change. `finishEarlier` may write records that earlier, complete changes still need.
   */
  add(seqs: ReadonlyMap<number, number>, finishEarlier?: () => void): void {
    const {effects, parking} = this.#node
    for (const writer of new Set(Array.from(seqs.keys(), (bucket) => effects.listener(bucket))))
      if (writer !== null) dropRecords(writer, seqs)
    for (const [bucket, seq] of seqs) effects.seq[bucket] = seq
    finishEarlier?.()
    for (const bucket of seqs.keys()) {
      effects.divert(bucket, null, effects.seq[bucket]!)
      this.#buckets.add(bucket)
      parking.park(bucket)
      parking.abandon(bucket)
    }
  }

  /**
   * Drops the record of a change that was recorded but not applied. Returns true if that was the only change, so that
   * the bucket is undamaged.
   */
  takeBackOnlyRecord(seqs: ReadonlyMap<number, number>): boolean {
    const {effects} = this.#node
    const [bucket, seq] = [...seqs][0] ?? [0, Number.NaN]
    if (seqs.size !== 1 || effects.seq[bucket] !== seq + 1 || effects.isBusy(bucket)) return false
    const writer = effects.listener(bucket)
    if (writer !== null) dropRecords(writer, seqs)
    effects.seq[bucket] = seq
    return true
  }

  /** Discards a damaged bucket, once this node is no longer its master. */
  resigned(bucket: number): void {
    if (!this.#buckets.delete(bucket)) return
    const {effects, parking, cluster} = this.#node
    effects.endUncommitted(bucket)
    cluster!.replica.forget(bucket)
    parking.unpark(bucket)
    if (this.#buckets.size === 0) this.#ticks = 0
  }

  tick(): void {
    if (this.#buckets.size === 0) return
    const {effects, host, cluster} = this.#node
    const {canHandOver} = this
    if (++this.#ticks >= (canHandOver ? AGREE_TICKS : EXIT_TICKS))
      return host.exit('a fault has left data half changed, and no other node can take it over')
    if (!canHandOver) return
    for (const bucket of this.#buckets) {
      if (!cluster!.sets.isClean(bucket, effects.ticketOf[bucket]!)) continue
      // Stop serving first, as in a move: the new master may apply the entry earlier, and then serves at once (R7).
      if (cluster!.roles.isServing(bucket)) cluster!.roles.set(bucket, ROLE_HANDING, cluster!.now)
      cluster!.master.proposals.want('damaged', bucket, cluster!.selfIndex)
    }
  }
}
