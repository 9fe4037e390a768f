/** The stamps of the batches that this node sends (protocol/batch-header.ts). */
import {BUCKET_COUNT} from '../../../constants.ts'
import {EPOCH_LEAP} from '../../cluster/map/forced-recovery.ts'
import type {Cluster} from '../../cluster/cluster.ts'

export class Stamps {
  /** By bucket: its stamp, and the epoch for which that was taken. */
  readonly #stamps = new Float64Array(BUCKET_COUNT)
  readonly #epochs = new Uint32Array(BUCKET_COUNT)

  /**
   * It rises only with the bucket's epoch. With the newest index, each Raft entry would make writes wait until their
   * master has applied it.
   */
  of(bucket: number, {map, appliedIndex}: Pick<Cluster, 'map' | 'appliedIndex'>): number {
    const epoch = map.epoch[bucket]!
    if (this.#epochs[bucket] !== epoch) {
      // After a forced recovery, an index that a lost master has told may never be reached.
      if (epoch - this.#epochs[bucket]! >= EPOCH_LEAP) this.#stamps[bucket] = 0
      this.#epochs[bucket] = epoch
      this.raise(bucket, appliedIndex)
    }
    return this.#stamps[bucket]!
  }

  /** `stamp`: a Raft index that some node has applied. */
  raise(bucket: number, stamp: number): void {
    if (stamp > this.#stamps[bucket]!) this.#stamps[bucket] = stamp
  }
}
