/**
 * The input that a connection has received while one of its requests waits.
 *
 * A server reads on until the backlog is full, because the requests of a client that closes without reading must be out
 * of the kernel before a reply resets the connection. For a blocked client it reads up to `client-query-buffer-limit`,
 * or it would not notice that the client has left.
 */

const BYTES_MAX = 1024 * 1024
/** About the memory that a piece takes beside its bytes. */
const PIECE_BYTES = 256

export class Backlog {
  bytes = 0
  #pieces: Buffer[] = []

  get isEmpty(): boolean {
    return this.#pieces.length === 0
  }

  get isFull(): boolean {
    return this.exceeds(BYTES_MAX)
  }

  exceeds(limitBytes: number): boolean {
    return this.bytes + this.#pieces.length * PIECE_BYTES > limitBytes
  }

  /** Copies the bytes to the end. */
  add(bytes: Buffer): void {
    this.#pieces.push(Buffer.from(bytes))
    this.bytes += bytes.length
  }

  /** Copies the bytes to the front. */
  putBack(bytes: Buffer): void {
    this.#pieces.unshift(Buffer.from(bytes))
    this.bytes += bytes.length
  }

  take(): Buffer {
    const piece = this.#pieces.shift()!
    this.bytes -= piece.length
    return piece
  }

  clear(): void {
    this.#pieces = []
    this.bytes = 0
  }
}
