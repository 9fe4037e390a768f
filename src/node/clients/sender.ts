/**
 * Sends bytes to one client. What the transport cannot write at once goes through the socket's stream, and so does
 * everything after it. Replies then collect in an outbox until the stream has drained.
 *
 * The outbox copies replies into shared buffers. Otherwise a client that sends PINGs and reads nothing would pin a
 * buffer, a request object and a callback for every seven bytes of reply.
 *
 * Hot path: measured by `npm run bench`.
 */
import {Outbox} from '../../resp/outbox.ts'
import type {Socket} from 'node:net'

/** An unsent remainder up to this size is copied, so that it does not pin the large buffer that contains it. */
const COPY_BYTES_MAX = 16 * 1024

export abstract class Sender {
  readonly #socket: Socket
  readonly #outbox = new Outbox()
  /** Called with the size of released buffers, which use memory until the next garbage collection. */
  readonly #dropped: (bytes: number) => void
  /** Bytes passed to the socket's stream whose write has not completed. 0 if no write is pending. */
  #given = 0
  #isNearEnd = false

  constructor(socket: Socket, dropped: (bytes: number) => void) {
    this.#socket = socket
    this.#dropped = dropped
  }

  /** Writes as much as possible directly, bypassing the stream. Returns the number of bytes written. */
  protected abstract writeNow(bytes: Buffer): number

  /** Bytes that were sent to the client, and that the kernel has not accepted yet. */
  get unreadBytes(): number {
    return this.#socket.writableLength + this.#outbox.bytes
  }

  /** Sends bytes. Returns true if the socket still references them, so that the caller must not reuse the buffer. */
  send(bytes: Buffer): boolean {
    if (this.#given > 0) {
      this.#outbox.add(bytes)
      return false
    }
    const written = this.#isNearEnd ? this.#writeInTwo(bytes) : this.writeNow(bytes)
    if (written === bytes.length) return false
    const rest = bytes.subarray(written)
    const isSmall = rest.length <= COPY_BYTES_MAX
    this.#given = rest.length
    this.#socket.write(isSmall ? Buffer.from(rest) : rest, this.#taken)
    return !isSmall
  }

  /**
   * Makes the last reply and the FIN reach the client in one TCP segment. Otherwise a fast client would find the
   * connection open after that reply, and send another request. Node.js has no TCP_CORK, so this uses Nagle's
   * algorithm: a reply's first byte is sent alone, and the kernel holds the rest until the client's delayed ACK, or
   * until it can go out with the FIN.
   */
  prepareEnd(): void {
    this.#isNearEnd = true
    this.#socket.setNoDelay(false)
  }

  #writeInTwo(bytes: Buffer): number {
    const first = this.writeNow(bytes.subarray(0, 1))
    return first === 0 || bytes.length === 1 ? first : first + this.writeNow(bytes.subarray(1))
  }

  /** Sends these buffers without copying them, and takes ownership of them. */
  give(pieces: readonly Buffer[]): void {
    this.#outbox.append(pieces)
    if (this.#given === 0) this.#sendOutbox()
  }

  /** Closes the sending side after all queued bytes are sent. */
  end(): void {
    this.#given += this.#outbox.bytes
    for (const chunk of this.#outbox.take()) this.#socket.write(chunk)
    this.#socket.end()
  }

  /** Discards the unsent bytes. Called when the socket has closed. */
  closed(): void {
    this.#dropped(this.#given + this.#outbox.bytes)
    this.#outbox.take()
  }

  readonly #taken = (error?: Error | null): void => {
    if (error || this.#socket.writableEnded) return
    this.#dropped(this.#given)
    this.#given = 0
    this.#sendOutbox()
  }

  #sendOutbox(): void {
    if (this.#outbox.bytes === 0) return
    this.#given = this.#outbox.bytes
    const chunks = this.#outbox.take()
    const last = chunks.pop()!
    this.#socket.cork()
    for (const chunk of chunks) this.#socket.write(chunk)
    this.#socket.write(last, this.#taken)
    this.#socket.uncork()
  }
}
