/**
 * Records where the recent epochs of each local bucket ended. An epoch belongs to one incarnation, so a position
 * (epoch, seq) identifies one state of the bucket. A copy is on our history if its epoch is one of ours and had not
 * ended before its seq. Such a copy lacks only the later changes:
 *
 *   local history: epoch 5 up to seq 100, then epoch 6 up to seq 200
 *   (5, 90) and (6, 150) are on it. (5, 105) is not: its last five changes were never acknowledged.
 *
 * A position that is older than the recorded epochs counts as a different history.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Position} from '../peer/message.ts'

/** The number of earlier epochs that are remembered for each bucket. */
const ENDS = 4

export class History {
  readonly #effects: Effects
  /** Each bucket's earlier epochs, newest first. 0 marks an unused slot. */
  readonly #epochs = new Uint32Array(BUCKET_COUNT * ENDS)
  /** For each slot of `#epochs`, the seq of the last change that survived from that epoch. */
  readonly #ends = new Float64Array(BUCKET_COUNT * ENDS)
  /** Injected bug `any-past`. */
  isIgnored = false

  constructor(effects: Effects) {
    this.#effects = effects
  }

  /** Moves the bucket to a new epoch with its current data, and records where the previous epoch ended. */
  goOn(bucket: number, epoch: number): void {
    const before = this.#effects.epoch[bucket]!
    if (before === epoch) return
    this.#effects.epoch[bucket] = epoch
    if (before === 0) return
    const first = bucket * ENDS
    this.#epochs.copyWithin(first + 1, first, first + ENDS - 1)
    this.#ends.copyWithin(first + 1, first, first + ENDS - 1)
    this.#epochs[first] = before
    this.#ends[first] = this.#effects.seq[bucket]!
  }

  /** Returns the positions at which the bucket's earlier epochs ended, newest first. */
  ends(bucket: number): Position[] {
    const ends: Position[] = []
    for (let i = bucket * ENDS; i < (bucket + 1) * ENDS && this.#epochs[i] !== 0; i++)
      ends.push({bucket, epoch: this.#effects.epoch[bucket]!, positionEpoch: this.#epochs[i]!, seq: this.#ends[i]!})
    return ends
  }

  /** Adopts the history that `ends` returned on the master. The bucket must have no local history. */
  learn(ends: readonly Position[]): void {
    ends.slice(0, ENDS).forEach(({bucket, positionEpoch, seq}, i) => {
      this.#epochs[bucket * ENDS + i] = positionEpoch
      this.#ends[bucket * ENDS + i] = seq
    })
  }

  /** Erases the bucket's earlier epochs. */
  forget(bucket: number): void {
    this.#epochs.fill(0, bucket * ENDS, (bucket + 1) * ENDS)
  }

  /** True if the local copy of the bucket has passed through this position. */
  has(bucket: number, epoch: number, seq: number): boolean {
    if (seq > this.#effects.seq[bucket]!) return false
    if (this.isIgnored || epoch === this.#effects.epoch[bucket]) return true
    for (let i = bucket * ENDS; i < (bucket + 1) * ENDS; i++)
      if (this.#epochs[i] === epoch) return seq <= this.#ends[i]!
    return false
  }

  /** Returns the epoch in which the bucket's change with this seq was made. */
  epochOf(bucket: number, seq: number): number {
    let epoch = this.#effects.epoch[bucket]!
    for (let i = bucket * ENDS; i < (bucket + 1) * ENDS && this.#epochs[i] !== 0 && seq <= this.#ends[i]!; i++)
      epoch = this.#epochs[i]!
    return epoch
  }
}
