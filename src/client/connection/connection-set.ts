/**
 * Tracks every connection of one client, so that closing the client leaves none open. That includes shared connections,
 * those of transactions and subscriptions, abandoned ones that await a last reply, and those that are still opening.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {Connection, type ConnectionOptions} from './connection.ts'
import type {Settings} from '../options.ts'

export type ConnectionEvents = Pick<ConnectionOptions, 'onPush' | 'onClose'>

/** A connection from its dial to its end. */
export interface Dialed {
  readonly address: Address
  /** Monotonic ms. */
  readonly dialedMs: number
  /** Undefined until the handshake is over. */
  connection: Connection | undefined
}

export class ConnectionSet {
  readonly #settings: Settings
  readonly #all = new Map<Dialed, AbortController>()
  #hasSeenBatches = false
  #isCut = false

  constructor(settings: Settings) {
    this.#settings = settings
  }

  /** True if some node takes batches. Once this getter has returned true, it stays true. */
  get hasSeenBatches(): boolean {
    return (this.#hasSeenBatches ||= [...this.#all.keys()].some(({connection}) => connection?.batches.state === 'on'))
  }

  /** Errors: as `Connection.connect`. */
  async dial(address: Address, events: ConnectionEvents): Promise<Connection> {
    const {connectTimeoutMs, replyTimeoutMs, access, db, exactlyOnce} = this.#settings
    const dialed: Dialed = {address, dialedMs: performance.now(), connection: undefined}
    const cutter = new AbortController()
    if (this.#isCut) cutter.abort()
    this.#all.set(dialed, cutter)
    try {
      dialed.connection = await Connection.connect(address, {
        ...events,
        connectTimeoutMs,
        replyTimeoutMs,
        ...access,
        db,
        asksForBatches: exactlyOnce,
        signal: cutter.signal,
        onClose: (error) => {
          this.#all.delete(dialed)
          events.onClose?.(error)
        },
      })
    } catch (error) {
      this.#all.delete(dialed)
      throw error
    }
    return dialed.connection
  }

  /** Returns the connections whose node has owed a handshake or a reply for at least `ms` without sending a byte. */
  silentFor(ms: number): Dialed[] {
    const nowMs = performance.now()
    return [...this.#all.keys()].filter(
      ({connection, dialedMs}) => (connection?.silentMs(nowMs) ?? nowMs - dialedMs) >= ms,
    )
  }

  /** Ends all connections to a node that hangs. Their requests fail with E_TIMEOUT. */
  leave(node: Address): void {
    const name = formatAddress(node)
    for (const [{address}, cutter] of [...this.#all]) {
      if (formatAddress(address) === name) cutter.abort(new DOMException('The node is down.', 'TimeoutError'))
    }
  }

  /**
   * Closes all connections gracefully, after their requests in flight are answered, and then destroys any that remain.
   * Never throws, and takes a bounded time.
   */
  async close(): Promise<void> {
    await Promise.all([...this.#all.keys()].map(async ({connection}) => connection?.goodbye()))
    this.cut()
  }

  /** Destroys all connections at once. */
  cut(): void {
    this.#isCut = true
    for (const cutter of [...this.#all.values()]) cutter.abort()
  }
}
