/**
 * Carries the bytes of one session over TCP, a Unix socket, TLS, or a stream of a tunnel (stream.ts). A connection sees
 * only the `Transport` interface. `transportOf` is the only way to make one from a socket, and it uses the raw
 * descriptor only if the socket is not encrypted.
 *
 * Hot path: measured by `npm run bench` and `npm run bench -- security`.
 */
import {Socket} from 'node:net'
import {linger} from '../../sockets/linger.ts'
import {Sender} from './sender.ts'
import {handleOf, readInto, writeDirectly} from '../../sockets/raw-socket.ts'
import {isEncrypted} from '../tls/tls-acceptor.ts'

/** Its way out; sender.ts says what each does. */
export type Outlet = Pick<Sender, 'unreadBytes' | 'send' | 'give' | 'end' | 'closed'>

export interface Transport extends Outlet {
  readonly isDestroyed: boolean
  /** Reads on, after `Connection.receive` has said false. */
  resume(): void
  /** See `Sender.prepareEnd`. */
  prepareEnd?(): void
  destroy(): void
}

/** Who is told of what comes. */
export interface Receiver {
  /** `bytes` may be shared. False: no more for now. */
  receive(bytes: Buffer, length: number): boolean
  endWhenAnswered(): void
  onClose(): void
}

/** What all transports of a node share. */
export interface TransportPool {
  readonly readBuffer: Buffer
  droppedBytes: number
}

/** It reads nothing before `start`. */
export function transportOf(socket: Socket, pool: TransportPool): SocketTransport {
  return isEncrypted(socket) ? new TlsTransport(socket, pool) : new PlainTransport(socket, pool)
}

export abstract class SocketTransport extends Sender implements Transport {
  readonly socket: Socket
  /** Set by `start`. It changes when the connection becomes a tunnel. */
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
    // 'close' comes only at the end of the turn. Until then a client that has reset its connection could be given a
    // job.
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
    // Read on, to see the client's end; what it still says is for nobody.
    this.socket.resume()
    linger(this.socket)
  }

  destroy(): void {
    this.socket.destroy()
  }
}

/**
 * Node takes `onread` only for a TLS socket that connects; one that was accepted is given the same two fields by hand,
 * where they are found.
 */
class TlsTransport extends SocketTransport {
  readonly #readBuffer: Buffer
  #isPaused = false
  /**
   * TLS reports the client's end while reading is paused, when earlier requests still wait. The receiver hears of it
   * after `resume`, as with TCP.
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
 * Node gives each accepted socket a fresh 64 KB buffer per read. `onread` avoids that, but only for sockets that one
 * makes; so the accepted handle is put into a socket of our own. And most replies fit the kernel's buffer: a plain
 * write(2) on the descriptor then costs half of what the stream does.
 */
class PlainTransport extends SocketTransport {
  /** What the TLS acceptor has looked at. */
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
