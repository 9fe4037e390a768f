/**
 * A queue of bytes that wait to be sent, copied together into chunks. Except for the first chunk, its capacity never
 * exceeds twice its content.
 */

const CHUNK_BYTES_MIN = 4 * 1024
const CHUNK_BYTES_MAX = 256 * 1024

export class Outbox {
  bytes = 0
  #full: Buffer[] = []
  #tail: Buffer | null = null
  #used = 0

  /** Adds a copy of `bytes`. */
  add(bytes: Buffer): void {
    for (let at = 0; at < bytes.length;) {
      const tail = this.#tail ?? this.#begin(bytes.length - at)
      const copied = bytes.copy(tail, this.#used, at)
      this.#used += copied
      at += copied
      if (this.#used === tail.length) this.#end()
    }
    this.bytes += bytes.length
  }

  /** Adds the pieces without copying them. */
  append(pieces: readonly Buffer[]): void {
    this.#end()
    for (const piece of pieces) {
      this.#full.push(piece)
      this.bytes += piece.length
    }
  }

  /** Removes and returns all chunks, in order. */
  take(): Buffer[] {
    this.#end()
    const chunks = this.#full
    this.#full = []
    this.bytes = 0
    return chunks
  }

  #begin(wanted: number): Buffer {
    const size = Math.max(wanted, Math.min(this.bytes, CHUNK_BYTES_MAX), CHUNK_BYTES_MIN)
    this.#used = 0
    return (this.#tail = Buffer.allocUnsafeSlow(size))
  }

  #end(): void {
    if (this.#tail !== null && this.#used > 0) this.#full.push(this.#tail.subarray(0, this.#used))
    this.#tail = null
    this.#used = 0
  }
}
