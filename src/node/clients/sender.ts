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

/** A rest that the socket did not take is copied if it is no larger, so that it does not pin the buffer it lies in. */
const COPY_BYTES_MAX = 16 * 1024

export abstract class Sender {
  readonly #socket: Socket
  readonly #outbox = new Outbox()
  /** Is told of buffers that were let go, bytes: until a collection they take room. */
  readonly #dropped: (bytes: number) => void
  /** Bytes that the stream was given and has not taken yet; 0 = it has all. */
  #given = 0
  #isNearEnd = false

  constructor(socket: Socket, dropped: (bytes: number) => void) {
    this.#socket = socket
    this.#dropped = dropped
  }

  /** Writes as much as can be without the stream, and says how much that was. */
  protected abstract writeNow(bytes: Buffer): number

  /** Bytes that the client has not read, as far as we know. */
  get unreadBytes(): number {
    return this.#socket.writableLength + this.#outbox.bytes
  }

  /** Sends bytes; true if the socket goes on reading from them, so that they are no longer the caller's. */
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
   * Makes the last reply and the end of the connection reach the client in one TCP segment. Otherwise a fast client
   * would find the connection open after that reply, and send another request. Node.js has no TCP_CORK, so Nagle's
   * algorithm does it: a reply's first byte leaves alone, and the kernel keeps the rest until the client's delayed
   * acknowledgement, or until our end takes it along.
   */
  prepareEnd(): void {
    this.#isNearEnd = true
    this.#socket.setNoDelay(false)
  }

  #writeInTwo(bytes: Buffer): number {
    const first = this.writeNow(bytes.subarray(0, 1))
    return first === 0 || bytes.length === 1 ? first : first + this.writeNow(bytes.subarray(1))
  }

  /** Sends bytes that are ours from now on: nothing is copied, however many they are. */
  give(pieces: readonly Buffer[]): void {
    this.#outbox.append(pieces)
    if (this.#given === 0) this.#sendOutbox()
  }

  /** Ends our side once all is sent. */
  end(): void {
    this.#given += this.#outbox.bytes
    for (const chunk of this.#outbox.take()) this.#socket.write(chunk)
    this.#socket.end()
  }

  /** The socket is gone, and with it what it was not able to send. */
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
