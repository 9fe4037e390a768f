/** The stamps of the batches that this node sends (protocol/batch-header.ts). */
import {BUCKET_COUNT} from '../../../constants.ts'
import {EPOCH_LEAP} from '../../cluster/map/forced-recovery.ts'
import type {Cluster} from '../../cluster/cluster.ts'

export class Stamps {
  /** Each bucket's stamp, and the epoch in which that stamp was taken. */
  readonly #stamps = new Float64Array(BUCKET_COUNT)
  readonly #epochs = new Uint32Array(BUCKET_COUNT)

  /**
   * The stamp for a batch to this bucket. It is renewed only when the bucket's epoch changes. If it were always the
   * newest index, every Raft entry would make writes wait until their master has applied it.
   */
  of(bucket: number, {map, appliedIndex}: Pick<Cluster, 'map' | 'appliedIndex'>): number {
    const epoch = map.epoch[bucket]!
    if (this.#epochs[bucket] !== epoch) {
      // Reset the stamp after a forced recovery: an index that a lost master reported may never be reached.
      if (epoch - this.#epochs[bucket]! >= EPOCH_LEAP) this.#stamps[bucket] = 0
      this.#epochs[bucket] = epoch
      this.raise(bucket, appliedIndex)
    }
    return this.#stamps[bucket]!
  }

  /** Raises the bucket's stamp to a Raft index that some node has applied. */
  raise(bucket: number, stamp: number): void {
    if (stamp > this.#stamps[bucket]!) this.#stamps[bucket] = stamp
  }
}
