/**
 * Tracks every connection of one client, so that closing the client leaves none open. That includes shared connections, those of transactions and
 * subscriptions, abandoned ones that await a last reply, and those that are still opening.
 */
import {Connection, type ConnectionOptions} from './connection.ts'
import type {Address} from '../../base/address.ts'
import type {Settings} from '../options.ts'

export type ConnectionEvents = Pick<ConnectionOptions, 'onPush' | 'onClose'>

export class ConnectionSet {
  readonly #settings: Settings
  readonly #open = new Set<Connection>()
  readonly #cutter = new AbortController()

  constructor(settings: Settings) {
    this.#settings = settings
  }

  /** Errors: as `Connection.connect`. */
  async dial(address: Address, events: ConnectionEvents): Promise<Connection> {
    const {connectTimeoutMs, replyTimeoutMs, access, db} = this.#settings
    const own: {connection?: Connection} = {}
    const connection = await Connection.connect(address, {
      ...events,
      connectTimeoutMs,
      replyTimeoutMs,
      ...access,
      db,
      signal: this.#cutter.signal,
      onClose: (error) => {
        if (own.connection) this.#open.delete(own.connection)
        events.onClose?.(error)
      },
    })
    own.connection = connection
    if (connection.isOpen) this.#open.add(connection)
    return connection
  }

  /** Says goodbye on each, once what is in flight is answered, and cuts what is left. Never throws, and takes a bounded time. */
  async close(): Promise<void> {
    await Promise.all([...this.#open].map((connection) => connection.goodbye()))
    this.cut()
  }

  /** Ends all of them at once. */
  cut(): void {
    this.#cutter.abort()
  }
}
