/**
 * One session's bytes in a tunnel, both ways. Either end may close it. On the master it takes the place of a client's
 * socket.
 */
import {assert} from '../base/assert.ts'
import {Outbox} from '../resp/outbox.ts'
import type {TurnLoop} from './event-loop.ts'

export type Signal = 'pause' | 'resume' | 'end'

/** The part of a tunnel that its streams use. */
export interface Carrier {
  readonly loop: TurnLoop
  write(id: number, bytes: Buffer, from: number, to: number): boolean
  askForTurn(stream: Stream): void
  recall(id: number): void
  signal(id: number, signal: Signal): void
  closeStream(stream: Stream): void
}

/** A stream's callbacks. They are called only while no client is being served. */
export interface StreamReader {
  /** The bytes do not change afterwards. */
  data(bytes: Buffer, from: number, to: number): void
  recalled?(): void
  /** Called when the other end has half-closed: it sends nothing more, but still reads. */
  ended?(): void
  /** Called when all bytes that had to wait for the tunnel have been sent. */
  drained?(): void
  /** Called at each heartbeat while the other end is busy, once a silent node would have been declared down. */
  overdue?(): void
  closed(): void
}

export class Stream {
  readonly tunnel: Carrier
  readonly id: number
  reader!: StreamReader
  isDestroyed = false
  /**
   * The number of bytes that wait for the tunnel: first those in `#sending`, which is in reverse order, then those in
   * the outbox.
   */
  unreadBytes = 0
  #sending: Buffer[] = []
  readonly #outbox = new Outbox()
  #isEnding = false
  #owesHalfClose = false
  /** This end has asked the other to stop sending. */
  #isPaused = false
  /** The other end has asked this one to stop sending. */
  #isHeld = false

  constructor(tunnel: Carrier, id: number) {
    this.tunnel = tunnel
    this.id = id
  }

  /** The bytes are copied. */
  send(bytes: Buffer, from = 0, to = bytes.length): false {
    if (this.isDestroyed || from === to) return false
    if (this.unreadBytes === 0 && !this.#isHeld && this.tunnel.write(this.id, bytes, from, to)) return false
    this.#outbox.add(bytes.subarray(from, to))
    this.unreadBytes += to - from
    this.tunnel.askForTurn(this)
    return false
  }

  give(pieces: readonly Buffer[]): void {
    if (this.isDestroyed) return
    this.#outbox.append(pieces)
    for (const {length} of pieces) this.unreadBytes += length
    if (this.unreadBytes > 0) this.tunnel.askForTurn(this)
  }

  /** Sends up to `bytes` of the waiting data. The tunnel calls this when it has room. */
  takeTurn(bytes: number): void {
    if (this.#isHeld) return
    if (this.#sending.length === 0) this.#sending = this.#outbox.take().reverse()
    const piece = this.#sending.pop()!
    const length = Math.min(bytes, piece.length)
    const isWritten = this.tunnel.write(this.id, piece, 0, length)
    assert(isWritten, 'a stream gets a turn only if the tunnel has room')
    if (length < piece.length) this.#sending.push(piece.subarray(length))
    this.unreadBytes -= length
    if (this.unreadBytes > 0) this.tunnel.askForTurn(this)
    else if (this.#isEnding) this.destroy()
    else if (this.#owesHalfClose) this.halfClose()
    else this.reader.drained?.()
  }

  /** Asks the other end to stop sending. Up to one tunnel window of data may still arrive. */
  pause(): void {
    if (!this.#isPaused) this.tunnel.signal(this.id, 'pause')
    this.#isPaused = true
  }

  resume(): void {
    if (this.#isPaused) this.tunnel.signal(this.id, 'resume')
    this.#isPaused = false
  }

  setHeld(isHeld: boolean): void {
    this.#isHeld = isHeld
    if (!isHeld && this.unreadBytes > 0) this.tunnel.askForTurn(this)
  }

  /** Signals the other end, after all queued bytes, that no more will follow. */
  halfClose(): void {
    this.#owesHalfClose = this.unreadBytes > 0
    if (!this.#owesHalfClose) this.tunnel.signal(this.id, 'end')
  }

  end(): void {
    this.#isEnding = true
    if (this.unreadBytes === 0) this.destroy()
  }

  destroy(): void {
    if (this.isDestroyed) return
    this.closed()
    this.tunnel.loop.afterInput(() => this.reader.closed())
  }

  /** Called when the other end has closed the stream, or the tunnel is lost. */
  lose(): void {
    this.closed()
    this.reader.closed()
  }

  closed(): void {
    this.isDestroyed = true
    this.unreadBytes = 0
    this.#sending = []
    this.#outbox.take()
    this.tunnel.closeStream(this)
  }
}
