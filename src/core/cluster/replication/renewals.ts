/**
 * Buffers the snapshots that renew buckets in a data log, while an early version of kv may still have to read that log.
 * Each is held until it is complete, with the changes that arrived meanwhile, and is then appended in one piece. So the
 * log always has every acknowledged change. For that version, a snapshot left unfinished by the death of this process
 * or the master would hide the changes after it.
 */
import {RecordPicker} from '../../../record/codec.ts'
import type {RecordCursor} from '../../../record/codec.ts'

/**
 * Below feature level 5 a bucket of which a data-log node wants a new image, though it misses nothing, may be this
 * large: it is held in memory until it is whole.
 */
const LOG_RENEWAL_BYTES_MAX = 1024 * 1024 * 1024

interface Renewal {
  readonly picker: RecordPicker
  readonly parts: Buffer[]
  /** Of the parts. */
  bytes: number
}

export class Renewals {
  readonly #renewals = new Map<number, Renewal>()
  /** Those that got records from the present message. */
  readonly #touched = new Set<Renewal>()
  /** Buckets that are too large to be held in memory: their old images stay. */
  readonly #tooLarge = new Set<number>()

  /** False: it is known to be too large. */
  isPossible(bucket: number): boolean {
    return !this.#tooLarge.has(bucket)
  }

  has(bucket: number): boolean {
    return this.#renewals.has(bucket)
  }

  /** The image begins, and takes the place of one that was not finished. */
  begin(bucket: number): void {
    this.#renewals.set(bucket, {picker: new RecordPicker(), parts: [], bytes: 0})
  }

  /** The bucket's records do not go on. */
  cancel(bucket: number): void {
    this.#renewals.delete(bucket)
  }

  /**
   * Takes a record of a message, be it of the image or a change, if its bucket is being renewed. `endMessage` must
   * follow.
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

  /** The image is whole: frames of its records, in order. */
  end(bucket: number): readonly Buffer[] {
    const parts = this.#renewals.get(bucket)?.parts ?? []
    this.#renewals.delete(bucket)
    return parts
  }
}
