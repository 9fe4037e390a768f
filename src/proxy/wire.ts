/**
 * A `Channel` over a socket, to a client or to a node. All sockets read into one buffer. The output that one read
 * causes collects in another buffer, and each socket then gets one write. Only bytes that the kernel does not accept
 * are copied and kept. A node waits for the end of the turn before it writes. Here that costs more than it saves,
 * because one read concerns only one session.
 *
 * Hot path: `npm run bench -- proxy`.
 */
import {copyBytes} from '../base/bytes.ts'
import {SHARED_READ_BYTES} from '../constants.ts'
import {Outbox} from '../resp/outbox.ts'
import {linger} from '../sockets/linger.ts'
import {handleOf, readInto, writeDirectly} from '../sockets/raw-socket.ts'
import type {Socket} from 'node:net'
import type {Channel, ChannelListener} from './host.ts'

const WRITE_BYTES = 256 * 1024
/** A longer piece is written at once, instead of being copied into the shared buffer. */
const COPY_BYTES_MAX = 16 * 1024

/** The read and write buffers that all wires of a proxy share. */
export class WirePool {
  readonly readBuffer = Buffer.allocUnsafeSlow(SHARED_READ_BYTES)
  /** The total backlog of all wires to clients. */
  clientBacklogBytes = 0
  readonly #buffer = Buffer.allocUnsafeSlow(WRITE_BYTES)
  readonly #view = new DataView(this.#buffer.buffer, 0, WRITE_BYTES)
  /** For each piece of the write buffer, the wire that it belongs to and its start offset. */
  readonly #wires: (Wire | null)[] = []
  readonly #starts: number[] = []
  #count = 0
  #used = 0
  readonly #beforeFlush: () => void
  /** True while an event is being handled, so that `#endEvent` will run without being scheduled. */
  #isEndNear = false
  #isEndPlanned = false

  /** `beforeFlush` is called after each event has been handled, and may write more. */
  constructor(beforeFlush: () => void) {
    this.#beforeFlush = beforeFlush
  }

  deliver(listener: ChannelListener, wire: Wire, bytes: Buffer, length: number): void {
    this.#isEndNear = true
    listener.receive(bytes, length, wire)
    this.#endEvent()
  }

  /** Runs work as one event, so that its writes leave as soon as it ends. */
  runEvent(work: () => void): void {
    this.#isEndNear = true
    work()
    this.#endEvent()
  }

  /** Makes sure that `beforeFlush` and `flush` are called soon. */
  planFlush(): void {
    if (this.#isEndNear || this.#isEndPlanned) return
    this.#isEndPlanned = true
    setImmediate(() => {
      this.#isEndPlanned = false
      this.#isEndNear = true
      this.#endEvent()
    })
  }

  #endEvent(): void {
    this.#beforeFlush()
    // Clear the flag first: a write that the kernel does not accept wakes its session, which needs a new event.
    this.#isEndNear = false
    this.flush()
  }

  add(wire: Wire, bytes: Buffer, from: number, to: number): void {
    const length = to - from
    if (length > COPY_BYTES_MAX || this.#used + length > WRITE_BYTES) this.flush()
    if (length > COPY_BYTES_MAX) return wire.send(bytes, from, to)
    if (this.#count === 0) this.planFlush()
    if (this.#count === 0 || this.#wires[this.#count - 1] !== wire) {
      this.#wires[this.#count] = wire
      this.#starts[this.#count++] = this.#used
    }
    copyBytes(this.#buffer, this.#view, this.#used, bytes, from, length)
    this.#used += length
  }

  flush(): void {
    const count = this.#count
    for (let i = 0; i < count; i++) {
      this.#wires[i]!.send(this.#buffer, this.#starts[i]!, i + 1 < count ? this.#starts[i + 1]! : this.#used)
      this.#wires[i] = null
    }
    this.#count = this.#used = 0
  }
}

export class Wire implements Channel {
  backlogBytes = 0
  readonly #pool: WirePool
  readonly #socket: Socket
  readonly #isClient: boolean
  #listener: ChannelListener | null = null
  /**
   * The descriptor for direct writes, or -1 if the socket is encrypted or still connecting, so its stream must be used.
   */
  #fd = -1
  /**
   * The backlog is, in order, the chunk in the socket's stream, these chunks, and the outbox. The stream gets one chunk
   * at a time, so that `backlogBytes` shows progress.
   */
  #chunks: Buffer[] = []
  #outbox: Outbox | null = null
  #isPaused = false
  /**
   * True if EOF arrived while reading was paused. TLS reports it before the earlier bytes, so it is passed on later.
   */
  #holdsEnd = false
  #isEnding = false

  constructor(pool: WirePool, socket: Socket, side: 'client' | 'node') {
    this.#pool = pool
    this.#socket = socket
    this.#isClient = side === 'client'
    socket.allowHalfOpen = true
  }

  get isLocal(): boolean {
    const {remoteAddress, destroyed} = this.#socket
    // A Unix socket has no address, and neither has a closed one.
    return remoteAddress === undefined ? !destroyed && this.#socket.localPort === undefined : isLoopback(remoteAddress)
  }

  get address(): string {
    const {remoteAddress = '', remotePort = 0} = this.#socket
    return `${this.isLocal ? '' : remoteAddress}:${remotePort}`
  }

  start(listener: ChannelListener): void {
    const socket = this.#socket
    const first = socket.readableLength > 0 ? (socket.read() as Buffer) : null
    this.#listener = listener
    socket.on('error', (error) => this.#closed(error)).on('close', () => this.#closed(null))
    socket.on('end', this.#ended)
    socket.on('data', (bytes: Buffer) => this.#listener?.receive(bytes, bytes.length, this))
    if (socket.connecting) socket.once('connect', () => this.#useHandle())
    else this.#useHandle()
    socket.resume()
    if (first !== null) listener.receive(first, first.length, this)
  }

  write(bytes: Buffer, from: number, to: number): void {
    this.#pool.add(this, bytes, from, to)
  }

  give(bytes: Buffer): void {
    this.#pool.flush()
    ;(this.#outbox ??= new Outbox()).append([bytes])
    this.#queued(bytes.length)
  }

  flush(): void {
    this.#pool.flush()
  }

  /** Writes to the socket now, and queues the bytes that the kernel does not accept. Only the pool calls this. */
  send(bytes: Buffer, from: number, to: number): void {
    if (this.#isEnding) return
    const at = from + (this.backlogBytes > 0 ? 0 : writeDirectly(this.#socket, this.#fd, bytes, from, to - from))
    if (at === to) return
    const rest = bytes.subarray(at, to)
    if (this.backlogBytes === 0) this.#chunks.push(Buffer.from(rest))
    else (this.#outbox ??= new Outbox()).add(rest)
    this.#queued(rest.length)
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return
    this.#isPaused = isPaused
    if (isPaused) return void this.#socket.pause()
    this.#socket.resume()
    if (this.#holdsEnd) setImmediate(this.#ended)
  }

  halfClose(): void {
    this.#pool.flush()
    if (this.#isEnding) return
    this.#isEnding = true
    if (this.backlogBytes === 0) this.#socket.end()
  }

  close(): void {
    this.#listener = null
    this.halfClose()
    // Keep reading: unread input would make the kernel reset the connection and drop the last bytes sent.
    this.setPaused(false)
    if (!this.#socket.destroyed) linger(this.#socket)
  }

  destroy(): void {
    this.#listener = null
    this.#closed(null)
  }

  #useHandle(): void {
    const socket = this.#socket
    if (!('encrypted' in socket)) this.#fd = handleOf(socket)?.fd ?? -1
    readInto(socket, this.#pool.readBuffer, (length, bytes) => {
      if (this.#listener !== null) this.#pool.deliver(this.#listener, this, bytes, length)
      return !this.#isPaused
    })
  }

  readonly #ended = (): void => {
    this.#holdsEnd = this.#isPaused
    if (!this.#holdsEnd) this.#listener?.ended(this)
  }

  #closed(error: Error | null): void {
    const listener = this.#listener
    this.#listener = this.#outbox = null
    this.#isEnding = true
    this.#chunks = []
    this.#count(-this.backlogBytes)
    this.#socket.destroy()
    listener?.closed(this, error)
  }

  #queued(bytes: number): void {
    const wasIdle = this.backlogBytes === 0
    this.#count(bytes)
    if (wasIdle) this.#writeChunk()
  }

  #writeChunk(): void {
    if (this.#chunks.length === 0) this.#chunks = this.#outbox!.take()
    const chunk = this.#chunks.shift()!
    this.#socket.write(chunk, (error) => {
      if (error || this.#socket.destroyed) return
      this.#count(-chunk.length)
      if (this.backlogBytes > 0) this.#writeChunk()
      else if (this.#isEnding) this.#socket.end()
    })
  }

  #count(bytes: number): void {
    this.backlogBytes += bytes
    if (this.#isClient) this.#pool.clientBacklogBytes += bytes
    this.#listener?.backlogChanged?.()
  }
}

function isLoopback(address: string): boolean {
  return address === '::1' || /^(::ffff:)?127\./.test(address)
}
