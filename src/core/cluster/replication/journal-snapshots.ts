/**
 * The snapshots that a node's own log (journal.ts) still has to write. A bucket that is in a long change is skipped, so
 * that it delays no other bucket.
 */
import {RECORD_WRITER_KEEP_BYTES_MAX} from '../../../constants.ts'
import {RecordWriter} from '../../../record/codec.ts'
import {BucketSnapshot} from '../../storage/keyspace/bucket-snapshot.ts'
import type {Effects} from '../../storage/changes/effects.ts'

/** The approximate number of snapshot records in one step. */
const STEP_BUDGET = 200
/** The most renewals that begin together, so that one log entry announces them all. */
const RENEWALS_MAX = 256

/**
 * Snapshots are written at this many times the byte rate of changes. Otherwise the log would grow for as long as
 * clients are busy.
 */
const PACE = 3
/** Snapshots that lag behind the changes may use at most this many times their budget in one turn. */
const ROUNDS_MAX = 12

export interface SnapshotLog {
  /** Called when a new snapshot begins for a bucket that the log already has. */
  renews(bucket: number): void
  /** Appends snapshot records to the log, under the rules of `LogSink.append`. */
  write(bucket: number, rows: readonly Buffer[]): void
  ended(bucket: number): void
}

export class JournalSnapshots {
  /** Buckets of which the log has a snapshot, and that need a new one. */
  readonly stale = new Set<number>()
  readonly #effects: Effects
  readonly #log: SnapshotLog
  readonly #snapshots = new Map<number, BucketSnapshot>()
  readonly #writer = new RecordWriter()
  /** Bytes by which the snapshots lag behind the changes. */
  #owedBytes = 0

  constructor(effects: Effects, log: SnapshotLog) {
    this.#effects = effects
    this.#log = log
  }

  get isEmpty(): boolean {
    return this.#snapshots.size + this.stale.size === 0
  }

  get hasWork(): boolean {
    return this.#canStep || (this.stale.size > 0 && this.#snapshots.size < RENEWALS_MAX)
  }

  get isBehind(): boolean {
    return this.#owedBytes > 0
  }

  /** Notes that `bytes` of changes were logged, which raises the amount of snapshot data that is due. */
  noteChanges(bytes: number): void {
    this.#owedBytes = this.isEmpty ? 0 : this.#owedBytes + PACE * bytes
  }

  get #canStep(): boolean {
    if (this.#snapshots.size > 0)
      for (const bucket of this.#snapshots.keys()) if (!this.#effects.isBusy(bucket)) return true
    return false
  }

  has(bucket: number): boolean {
    return this.#snapshots.has(bucket)
  }

  begin(bucket: number): void {
    this.#snapshots.set(bucket, new BucketSnapshot(this.#effects, bucket, this.#writer, false, true))
  }

  cancel(bucket: number): void {
    this.#snapshots.get(bucket)?.end()
    this.#snapshots.delete(bucket)
  }

  clear(): void {
    for (const bucket of this.#snapshots.keys()) this.cancel(bucket)
    this.stale.clear()
  }

  /** Writes about `budget` snapshot records, or more if the snapshots lag behind the changes. */
  work(budget: number): void {
    for (let left = budget; left > 0; left -= STEP_BUDGET) this.#round(Math.min(left, STEP_BUDGET))
    for (let round = 1; round < ROUNDS_MAX && this.isBehind && this.hasWork; round++) this.#round(budget)
  }

  #round(budget: number): void {
    if (!this.#canStep) this.#beginRenewals()
    let left = budget
    for (const [bucket, snapshot] of this.#snapshots) {
      if (left <= 0) break
      if (this.#effects.isBusy(bucket)) continue
      const given = Math.min(left, STEP_BUDGET)
      const rest = snapshot.step(given)
      left -= Math.max(1, given - Math.max(0, rest))
      const bytes = this.#writer.pendingBytes
      this.#owedBytes = Math.max(0, this.#owedBytes - bytes)
      if (bytes > 0)
        this.#log.write(bucket, bytes > RECORD_WRITER_KEEP_BYTES_MAX ? this.#writer.frames() : [this.#writer.frame()])
      if (rest <= 0) continue
      this.#snapshots.delete(bucket)
      this.#log.ended(bucket)
    }
  }

  #beginRenewals(): void {
    for (const bucket of this.stale) {
      if (this.#snapshots.size >= RENEWALS_MAX) break
      this.stale.delete(bucket)
      this.#log.renews(bucket)
      this.begin(bucket)
    }
  }
}
