/**
 * Two reusable buffers in which entries wait for the disk. One is filled while the system reads from the other.
 *
 * They are resizable, because only such a buffer gives its pages back to the system at once. JavaScript reads them
 * slowly, so bytes are only copied in and handed to the system.
 */

/** A buffer keeps this much when the writer is idle. */
const BYTES_MIN = 256 * 1024
/** A node holds writes back long before this (core/cluster/replication/disk-window.ts). */
const BYTES_MAX = 128 * 1024 * 1024
/** A buffer shrinks to what it needed during this time. Pages that it takes again cost a fault each. */
const SHRINK_MS = 10_000

export class WriteBuffer {
  used = 0
  /** Entries in it that are not written yet. */
  entries = 0
  /** The most that was used since it last shrank. */
  peak = 0
  readonly #memory = new ArrayBuffer(0, {maxByteLength: BYTES_MAX})
  readonly bytes = new Uint8Array(this.#memory)

  get isLarge(): boolean {
    return this.#memory.byteLength > BYTES_MIN
  }

  /** Takes room for one entry. Returns where it begins. */
  reserve(length: number): number {
    const at = this.used
    this.used += length
    this.entries++
    this.peak = Math.max(this.peak, this.used)
    if (this.used > this.#memory.byteLength) this.#resize(this.used)
    return at
  }

  /** Call this when one of the buffer's entries has been written. */
  release(): void {
    if (--this.entries === 0) this.used = 0
  }

  shrink(): void {
    this.#resize(this.peak)
    this.peak = this.used
  }

  free(): void {
    this.#memory.resize(0)
  }

  #resize(bytes: number): void {
    this.#memory.resize(Math.min(BYTES_MAX, Math.ceil((bytes + 1) / BYTES_MIN) * BYTES_MIN))
  }
}

export class WriteBuffers {
  #filling = new WriteBuffer()
  #other = new WriteBuffer()
  #timer: NodeJS.Timeout | null = null

  /** A buffer that can take so many bytes. */
  withRoom(length: number): WriteBuffer {
    if (this.#filling.used + length > BYTES_MAX) this.#filling = new WriteBuffer()
    if (this.#filling.used + length > BYTES_MIN) this.#planShrink()
    return this.#filling
  }

  /** Call this when a write from the filling buffer begins. New entries go to the other buffer, if that is empty. */
  swap(): void {
    if (this.#other.entries === 0) [this.#filling, this.#other] = [this.#other, this.#filling]
  }

  /** Frees the buffers. No write may be in progress. */
  close(): void {
    if (this.#timer) clearTimeout(this.#timer)
    for (const buffer of [this.#filling, this.#other]) buffer.free()
  }

  #planShrink(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = null
      for (const buffer of [this.#filling, this.#other]) {
        buffer.shrink()
        if (buffer.isLarge) this.#planShrink()
      }
    }, SHRINK_MS).unref()
  }
}
