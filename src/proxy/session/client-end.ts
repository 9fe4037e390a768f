/**
 * A session's connection to its client: its unread replies, its idle time, and the close.
 *
 * The proxy keeps a client's unread replies as a node does, up to the node's output limit. It cannot leave them with
 * the node instead: some clients write a whole pipeline before they read, and the node's notices would wait behind
 * them.
 */
import {OutputLimiter, type OutputLimit} from '../../protocol/client-limits.ts'
import {UNREAD_BYTES_MAX} from '../limits.ts'
import type {Channel, SessionHost} from '../host.ts'

/** A client counts as stalled after this many ticks without reading. A session ticks four times a second. */
const STALLED_TICKS_MAX = 4

export class ClientEnd {
  readonly isRemote: boolean
  readonly address: string
  /** True once the client has closed its sending side. */
  hasEnded = false
  /** True once the connection is closed, so that the client cannot read replies either. */
  isGone = false
  /** The client has passed its output limit. It is sent nothing more, and must be disconnected. */
  isTooSlow = false
  /** When the client last sent or read bytes or waited for a reply, by the clock's `nowMs`. */
  activeAtMs: number
  readonly #host: SessionHost
  readonly #channel: Channel
  readonly #limit: () => OutputLimit
  readonly #limiter: OutputLimiter
  #unreadAtTick = 0
  /** The number of consecutive ticks at which the unread bytes have not decreased. */
  #stalledTicks = 0

  constructor(host: SessionHost, channel: Channel, limit: () => OutputLimit) {
    this.#host = host
    this.#channel = channel
    this.#limit = limit
    this.#limiter = new OutputLimiter(() => host.clock.nowMs)
    this.address = channel.address ?? ':0'
    this.isRemote = !channel.isLocal
    this.activeAtMs = host.clock.nowMs
  }

  get unreadBytes(): number {
    return this.isGone ? 0 : this.#channel.backlogBytes
  }

  /**
   * True while the client has much unread output and is reading it. A client that has stopped reading does not count,
   * because it may want to write more first.
   */
  get isCatchingUp(): boolean {
    return this.unreadBytes > UNREAD_BYTES_MAX && this.#stalledTicks < STALLED_TICKS_MAX
  }

  /** Sends the written bytes now. Returns true if none remain unread. */
  flush(): boolean {
    this.#channel.flush()
    return this.unreadBytes === 0
  }

  /** Sends a reply or message, or the beginning of one. */
  write(bytes: Buffer, from = 0, to = bytes.length): void {
    const unread = this.#channel.backlogBytes
    if (unread > 0 && this.#limiter.isExceeded(this.#limit(), unread)) this.isTooSlow = true
    this.writeMore(bytes, from, to)
  }

  /** Sends a long reply without copying it. */
  give(pieces: readonly Buffer[]): void {
    this.write(pieces[0]!)
    if (!this.isGone && !this.isTooSlow) for (const piece of pieces.slice(1)) this.#channel.give(piece)
  }

  /** Continues a long reply without checking the output limit, which a single reply may exceed. */
  writeMore(bytes: Buffer, from: number, to: number): void {
    this.activeAtMs = this.#host.clock.nowMs
    if (!this.isGone && !this.isTooSlow && to > from) this.#channel.write(bytes, from, to)
  }

  setPaused(isPaused: boolean): void {
    this.#channel.setPaused(isPaused)
  }

  tick(): void {
    const {unreadBytes} = this
    if (unreadBytes !== this.#unreadAtTick) this.activeAtMs = this.#host.clock.nowMs
    this.#stalledTicks = unreadBytes > 0 && unreadBytes >= this.#unreadAtTick ? this.#stalledTicks + 1 : 0
    this.#unreadAtTick = unreadBytes
    this.isTooSlow ||= this.#limiter.isSoftExceeded(this.#limit(), unreadBytes)
  }

  close(): void {
    if (!this.isGone) this.#channel.close()
    this.hasEnded = this.isGone = true
  }

  destroy(): void {
    this.#channel.destroy()
    this.hasEnded = this.isGone = true
  }
}
