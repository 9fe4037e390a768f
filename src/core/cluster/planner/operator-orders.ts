/**
 * Remembers where operators want buckets while the leader balances. The map shows that a node has more than its share,
 * but not that an operator asked for it. The planner would take buckets away as fast as `kv buckets move` brings them,
 * and neither would finish. So the leader remembers the requested master of each bucket, and balances with the other
 * buckets.
 *
 * This is in the leader's memory, not in the cluster map. A new leader starts without it, so a caller that waits for an
 * order repeats it (cli/buckets/move.ts, commands/cluster/cluster-move.ts). An order expires shortly after the
 * balancing ends, or when a newer one replaces it.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {NO_NODE} from '../map/layout.ts'
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'

/** How long orders are kept while the cluster is not balancing, in case a node is about to join. */
export const ORDERS_KEPT_MS = 5_000

export class OperatorOrders {
  /**
   * By bucket, the index of the node that an operator wants as its master. NO_NODE leaves the choice to the planner.
   */
  readonly #homes = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  #hasAny = false
  /** When the orders expire, in monotonic ms. Null until the next tick starts the timer. */
  #keptUntil: number | null = null

  /**
   * Records an entry that does not come from the planner. The order counts even if the map refuses the entry, because a
   * bucket that is already on the wanted node must stay there.
   */
  note(entry: MapEntry, map: ClusterMap): void {
    if (entry.type === 'rebalance') this.#forget()
    if (entry.type !== 'target') return
    const index = map.member(entry.node)?.index ?? NO_NODE
    for (const bucket of parseBuckets(entry.buckets) ?? []) this.#homes[bucket] = index
    this.#hasAny = true
    this.#keptUntil = null
  }

  /** Expires the orders ORDERS_KEPT_MS after balancing has ended. `now` is in monotonic ms. */
  tick({isBalancing}: ClusterMap, now: number): void {
    if (isBalancing || this.#keptUntil === null) this.#keptUntil = now + ORDERS_KEPT_MS
    else if (now >= this.#keptUntil) this.#forget()
  }

  /**
   * Returns the wanted master of each bucket, without orders for unusable nodes. Returns null if there are no orders.
   */
  standing(map: ClusterMap): Uint8Array | null {
    if (!this.#hasAny) return null
    const isVoid = Uint8Array.from({length: NO_NODE + 1}, (_, index) => Number(!map.isUsable(index)))
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++)
      if (isVoid[this.#homes[bucket]!] === 1) this.#homes[bucket] = NO_NODE
    return this.#homes
  }

  #forget(): void {
    if (this.#hasAny) this.#homes.fill(NO_NODE)
    this.#hasAny = false
  }
}
