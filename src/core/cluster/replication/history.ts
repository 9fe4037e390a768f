/**
 * Records where the recent epochs of each local bucket ended. An epoch belongs to one incarnation, so a position
 * (epoch, seq) identifies one state of the bucket. A copy is on our history if its epoch is one of ours and had not
 * ended before its seq. Such a copy lacks only the later changes:
 *
 *   here    epoch 5 up to seq 100, then 6 up to 200        (5, 90) and (6, 150) are on it; (5, 105) is not: its last
 *                                                          five changes never were acknowledged
 *
 * A position that is older than the recorded epochs counts as a different history.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Position} from '../peer/message.ts'

/** Epochs of each bucket beside the present one. */
const ENDS = 4

export class History {
  readonly #effects: Effects
  /** By bucket, the last one first; 0: none. */
  readonly #epochs = new Uint32Array(BUCKET_COUNT * ENDS)
  /** Seq of the last change that counts of each. */
  readonly #ends = new Float64Array(BUCKET_COUNT * ENDS)
  /** Injected bug `any-past`. */
  isIgnored = false

  constructor(effects: Effects) {
    this.#effects = effects
  }

  /** The bucket, as it is, goes on in this epoch. */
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

  /** Where epochs of the bucket ended, the last one first. */
  ends(bucket: number): Position[] {
    const ends: Position[] = []
    for (let i = bucket * ENDS; i < (bucket + 1) * ENDS && this.#epochs[i] !== 0; i++)
      ends.push({bucket, epoch: this.#effects.epoch[bucket]!, positionEpoch: this.#epochs[i]!, seq: this.#ends[i]!})
    return ends
  }

  /** As `ends` gave it to another, of a bucket whose past is not known here. */
  learn(ends: readonly Position[]): void {
    ends.slice(0, ENDS).forEach(({bucket, positionEpoch, seq}, i) => {
      this.#epochs[bucket * ENDS + i] = positionEpoch
      this.#ends[bucket * ENDS + i] = seq
    })
  }

  /** What is here of the bucket, if anything, has no past. */
  forget(bucket: number): void {
    this.#epochs.fill(0, bucket * ENDS, (bucket + 1) * ENDS)
  }

  /** True if the bucket here was once as it is at this place. */
  has(bucket: number, epoch: number, seq: number): boolean {
    if (seq > this.#effects.seq[bucket]!) return false
    if (this.isIgnored || epoch === this.#effects.epoch[bucket]) return true
    for (let i = bucket * ENDS; i < (bucket + 1) * ENDS; i++)
      if (this.#epochs[i] === epoch) return seq <= this.#ends[i]!
    return false
  }

  /** The epoch of this change of the bucket. */
  epochOf(bucket: number, seq: number): number {
    let epoch = this.#effects.epoch[bucket]!
    for (let i = bucket * ENDS; i < (bucket + 1) * ENDS && this.#epochs[i] !== 0 && seq <= this.#ends[i]!; i++)
      epoch = this.#epochs[i]!
    return epoch
  }
}
