/** The snapshots that a node's own log (journal.ts) still has to write. A bucket that a long change holds is passed over, so that it delays no other. */
import {RecordWriter} from '../../record/codec.ts'
import {BucketImage} from '../keyspace/image.ts'
import type {Effects} from '../changes/effects.ts'

/** Records of a snapshot in one step, about. */
const STEP_BUDGET = 200
/** Renewals that begin together, so that one entry announces them all. */
const RENEWALS_MAX = 256

export interface ImageLog {
  /** A renewal begins. */
  renews(bucket: number): void
  /** The rows are the log's. */
  write(bucket: number, rows: readonly Buffer[]): void
  ended(bucket: number): void
}

export class JournalImages {
  /** Buckets of which the log has a snapshot, and that need a new one. */
  readonly stale = new Set<number>()
  readonly #effects: Effects
  readonly #log: ImageLog
  readonly #images = new Map<number, BucketImage>()
  readonly #writer = new RecordWriter()

  constructor(effects: Effects, log: ImageLog) {
    this.#effects = effects
    this.#log = log
  }

  get isEmpty(): boolean {
    return this.#images.size + this.stale.size === 0
  }

  get hasWork(): boolean {
    return this.#canStep || (this.stale.size > 0 && this.#images.size < RENEWALS_MAX)
  }

  get #canStep(): boolean {
    if (this.#images.size > 0) for (const bucket of this.#images.keys()) if (!this.#effects.isBusy(bucket)) return true
    return false
  }

  has(bucket: number): boolean {
    return this.#images.has(bucket)
  }

  begin(bucket: number): void {
    this.#images.set(bucket, new BucketImage(this.#effects, bucket, this.#writer, false, true))
  }

  cancel(bucket: number): void {
    this.#images.get(bucket)?.end()
    this.#images.delete(bucket)
  }

  clear(): void {
    for (const bucket of this.#images.keys()) this.cancel(bucket)
    this.stale.clear()
  }

  /** Writes about `budget` records. */
  work(budget: number): void {
    if (!this.#canStep) this.#beginRenewals()
    let left = budget
    for (const [bucket, image] of this.#images) {
      if (left <= 0) break
      if (this.#effects.isBusy(bucket)) continue
      const given = Math.min(left, STEP_BUDGET)
      const rest = image.step(given)
      left -= Math.max(1, given - Math.max(0, rest))
      if (this.#writer.pendingBytes > 0) this.#log.write(bucket, this.#writer.frames())
      if (rest <= 0) continue
      this.#images.delete(bucket)
      this.#log.ended(bucket)
    }
  }

  #beginRenewals(): void {
    for (const bucket of this.stale) {
      if (this.#images.size >= RENEWALS_MAX) break
      this.stale.delete(bucket)
      this.#log.renews(bucket)
      this.begin(bucket)
    }
  }
}
