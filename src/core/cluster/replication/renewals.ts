/**
 * Buffers the snapshots that renew buckets in a data log, while an early version of kv may still have to read that log.
 * Each is held until it is complete, with the changes that arrived meanwhile, and is then appended in one piece. So the
 * log always has every acknowledged change. For that version, a snapshot left unfinished by the death of this process
 * or the master would hide the changes after it.
 */
import {RecordPicker} from '../../../record/codec.ts'
import type {RecordCursor} from '../../../record/codec.ts'

/** The size limit of a renewal snapshot below feature level 5, where it is buffered in memory until it is complete. */
const LOG_RENEWAL_BYTES_MAX = 1024 * 1024 * 1024

interface Renewal {
  readonly picker: RecordPicker
  readonly parts: Buffer[]
  /** The total size of `parts`. */
  bytes: number
}

export class Renewals {
  readonly #renewals = new Map<number, Renewal>()
  /** The renewals that got records from the current message. */
  readonly #touched = new Set<Renewal>()
  /** The buckets that are too large to buffer in memory. The log keeps their old snapshots. */
  readonly #tooLarge = new Set<number>()

  /** False if an earlier attempt found the bucket too large to buffer. */
  isPossible(bucket: number): boolean {
    return !this.#tooLarge.has(bucket)
  }

  has(bucket: number): boolean {
    return this.#renewals.has(bucket)
  }

  /** Starts buffering a snapshot of the bucket, and discards any unfinished one. */
  begin(bucket: number): void {
    this.#renewals.set(bucket, {picker: new RecordPicker(), parts: [], bytes: 0})
  }

  /** Discards the bucket's buffered snapshot, because its stream of records was interrupted. */
  cancel(bucket: number): void {
    this.#renewals.delete(bucket)
  }

  /**
   * Buffers a snapshot record or a change if its bucket is being renewed. Call `endMessage` after the message's last
   * record.
   */
  take(cursor: RecordCursor): void {
    if (this.#renewals.size === 0) return
    const renewal = this.#renewals.get(cursor.bucket)
    if (!renewal) return
    renewal.picker.pick(cursor)
    this.#touched.add(renewal)
  }

  endMessage(): void {
    if (this.#touched.size === 0) return
    for (const renewal of this.#touched) {
      const part = renewal.picker.take()
      renewal.parts.push(part)
      renewal.bytes += part.length
    }
    this.#touched.clear()
    for (const [bucket, {bytes}] of this.#renewals) {
      if (bytes <= LOG_RENEWAL_BYTES_MAX) continue
      this.#renewals.delete(bucket)
      this.#tooLarge.add(bucket)
    }
  }

  /** Ends the bucket's completed snapshot, and returns its buffered frames in order. */
  end(bucket: number): readonly Buffer[] {
    const parts = this.#renewals.get(bucket)?.parts ?? []
    this.#renewals.delete(bucket)
    return parts
  }
}
