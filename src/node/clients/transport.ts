/**
 * Carries the bytes of one session over TCP, a Unix socket, TLS, or a stream of a tunnel (stream.ts). A connection sees
 * only the `Transport` interface. `transportOf` is the only way to make one from a socket, and it uses the raw
 * descriptor only if the socket is not encrypted.
 *
 * Hot path: measured by `npm run bench` and `npm run bench -- wide`.
 */
import {Socket} from 'node:net'
import {linger} from '../../sockets/linger.ts'
import {Sender} from './sender.ts'
import {handleOf, readInto, writeDirectly} from '../../sockets/raw-socket.ts'
import {isEncrypted} from '../tls/tls-acceptor.ts'

/** The sending half of a transport. The methods are documented in sender.ts. */
export type Outlet = Pick<Sender, 'unreadBytes' | 'send' | 'give' | 'end' | 'closed'>

export interface Transport extends Outlet {
  readonly isDestroyed: boolean
  /** Resumes reading after `Connection.receive` returned false. */
  resume(): void
  /** See `Sender.prepareEnd`. */
  prepareEnd?(): void
  destroy(): void
}

/** The consumer of a transport's input and close events. */
export interface Receiver {
  /** `bytes` may be a shared buffer. Returns false to pause reading. */
  receive(bytes: Buffer, length: number): boolean
  endWhenAnswered(): void
  onClose(): void
}

/** The state that all transports of a node share. */
export interface TransportPool {
  readonly readBuffer: Buffer
  droppedBytes: number
}

/** Wraps a socket. The transport reads nothing until `start` is called. */
export function transportOf(socket: Socket, pool: TransportPool): SocketTransport {
  return isEncrypted(socket) ? new TlsTransport(socket, pool) : new PlainTransport(socket, pool)
}

export abstract class SocketTransport extends Sender implements Transport {
  readonly socket: Socket
  /** Set by `start`, and replaced when the connection becomes a tunnel. */
  receiver!: Receiver

  protected constructor(socket: Socket, pool: TransportPool) {
    super(socket, (bytes) => (pool.droppedBytes += bytes))
    this.socket = socket
    socket.allowHalfOpen = true
  }

  start(receiver: Receiver): void {
    const {socket} = this
    this.receiver = receiver
    socket.on('data', (bytes: Buffer) => void (this.receive(bytes, bytes.length) || socket.pause()))
    // Report the close now, because the 'close' event comes only at the end of the turn. Until then an element could be
    // popped for a blocked client that has reset its connection.
    socket.on('error', () => {
      socket.destroy()
      this.receiver.onClose()
    })
    socket.on('close', () => this.receiver.onClose())
    socket.on('end', () => this.ended())
    socket.resume()
  }

  protected receive(bytes: Buffer, length: number): boolean {
    return this.receiver.receive(bytes, length)
  }

  protected ended(): void {
    this.receiver.endWhenAnswered()
  }

  get isDestroyed(): boolean {
    return this.socket.destroyed
  }

  resume(): void {
    this.socket.resume()
  }

  override end(): void {
    super.end()
    // Keep reading, to see the client's FIN. Any further input is discarded.
    this.socket.resume()
    linger(this.socket)
  }

  destroy(): void {
    this.socket.destroy()
  }
}

/**
 * Node.js supports `onread` only for outgoing TLS sockets. For an accepted socket, `readInto` sets the same two
 * internal fields directly, if it can find them.
 */
class TlsTransport extends SocketTransport {
  readonly #readBuffer: Buffer
  #isPaused = false
  /**
   * True if the client's EOF arrived while reading was paused. TLS reports it even though earlier requests still wait,
   * so it is passed to the receiver only after `resume`, as with TCP.
   */
  #holdsEnd = false

  public constructor(socket: Socket, pool: TransportPool) {
    super(socket, pool)
    this.#readBuffer = pool.readBuffer
  }

  override start(receiver: Receiver): void {
    readInto(this.socket, this.#readBuffer, (length, bytes) => this.receive(bytes, length))
    super.start(receiver)
  }

  protected override receive(bytes: Buffer, length: number): boolean {
    return !(this.#isPaused = !super.receive(bytes, length))
  }

  protected override ended(): void {
    if (this.#isPaused) this.#holdsEnd = true
    else super.ended()
  }

  override resume(): void {
    if (this.#holdsEnd) setImmediate(() => this.ended())
    this.#holdsEnd = false
    this.#isPaused = false
    super.resume()
  }

  protected writeNow(): number {
    return 0
  }
}

/**
 * A transport without TLS. Node.js allocates a new 64 KB buffer for each read of an accepted socket. `onread` avoids
 * that, but it is a constructor option, so the accepted handle is moved into a new `Socket`. Most replies fit the
 * kernel's buffer, and a direct write(2) on the descriptor then costs half as much as a write to the stream.
 */
class PlainTransport extends SocketTransport {
  /** The first bytes of the connection, which the TLS acceptor has already peeked at. */
  #first: Buffer | null
  readonly #fd = handleOf(this.socket)?.fd ?? -1

  public constructor(accepted: Socket, pool: TransportPool) {
    const first = accepted.readableLength > 0 ? (accepted.read() as Buffer) : null
    const callback = (length: number, buffer: Uint8Array): boolean => this.receiver.receive(buffer as Buffer, length)
    super(adopt(accepted, {buffer: pool.readBuffer, callback}), pool)
    this.#first = first
  }

  override start(receiver: Receiver): void {
    const first = this.#first
    this.#first = null
    super.start(receiver)
    if (first !== null && !receiver.receive(first, first.length)) this.socket.pause()
  }

  protected writeNow(bytes: Buffer): number {
    return writeDirectly(this.socket, this.#fd, bytes, 0, bytes.length)
  }
}

function adopt(accepted: Socket, onread: object): Socket {
  const handle = handleOf(accepted)
  if (handle === null) return accepted
  ;(accepted as unknown as {_handle: null})._handle = null
  if (handle.reading) handle.readStop()
  handle.reading = false
  const socket = new Socket({handle, onread} as unknown as ConstructorParameters<typeof Socket>[0])
  return socket.setNoDelay(true)
}
