/**
 * The client's state for one server: its one connection, and whether it may be tried.
 *
 *   idle --connect--> opening --> open --lost, closed by the server, silent--> failed
 *                        '---no answer---------------------------------------> failed
 *   failed --connect, after `#retryAtMs`--> opening
 *
 * A failed server is not tried until its retry time. Callers are refused at once, and try another server or wait. Each
 * consecutive failure doubles the delay, and a connection that lasts resets it. If a server is silent for a whole reply
 * timeout, that connection gets no new requests. Pending requests keep waiting, because the server may only be slow.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {KvError} from '../../errors.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {backoffMs} from '../routing/retry.ts'
import type {Connection} from './connection.ts'
import type {ConnectionEvents, ConnectionSet} from './connection-set.ts'
import type {Settings} from '../options.ts'
import type {Push} from '../protocol/reply.ts'

/** The most idle dedicated connections that are kept per node, for reuse by later transactions. */
const CLIENT_IDLE_CONNECTIONS_MAX = 16

export interface ServerLinkEvents {
  onPush(push: Push): void
  /** The server's connection is gone, and not because we closed it. */
  onLost(link: ServerLink): void
}

export class ServerLink {
  readonly address: Address
  readonly name: string
  readonly #settings: Settings
  readonly #events: ServerLinkEvents
  readonly #connections: ConnectionSet
  #connection: Connection | undefined
  #opening: Promise<Connection> | undefined
  #openedMs = 0
  #failures = 0
  #retryAtMs = 0
  #lastError: ClientError | undefined
  /** Connections that transactions gave back. */
  readonly #idle: Connection[] = []
  #isRetired = false

  constructor(address: Address, settings: Settings, connections: ConnectionSet, events: ServerLinkEvents) {
    this.address = address
    this.name = formatAddress(address)
    this.#settings = settings
    this.#connections = connections
    this.#events = events
  }

  /** The connection, if there is one that may be used. */
  get connection(): Connection | undefined {
    return this.#connection
  }

  get isFailed(): boolean {
    return performance.now() < this.#retryAtMs
  }

  /**
   * True while the link is connecting or in its backoff. A new link in its place would lose that state, and dial at
   * once.
   */
  get isUnsettled(): boolean {
    return this.#opening !== undefined || this.isFailed
  }

  /**
   * Resolves to the shared connection, and opens it if needed. Errors: ClientError with outcome none, at once during
   * the backoff.
   */
  connect(): Promise<Connection> {
    if (this.#connection) return Promise.resolve(this.#connection)
    return (this.#opening ??= this.#open().finally(() => {
      this.#opening = undefined
    }))
  }

  /**
   * Called when a request has timed out. If the connection has been silent for a whole reply timeout, it gets no new
   * requests.
   */
  suspect(connection: Connection): void {
    const {replyTimeoutMs} = this.#settings
    if (connection !== this.#connection || replyTimeoutMs === 0) return
    if (connection.silentMs(performance.now()) < replyTimeoutMs) return
    this.#connection = undefined
    connection.retire()
    this.#fail(new ClientError('E_CONNECT', 'none', `${this.name} has not answered for ${replyTimeoutMs} ms.`))
    this.#events.onLost(this)
  }

  /** Borrows a dedicated connection: an idle one, or else a new one. Errors: as `connect`. */
  async lease(): Promise<Connection> {
    for (let idle = this.#idle.pop(); idle; idle = this.#idle.pop()) if (idle.isOpen) return idle
    return this.openOwn({})
  }

  /** A new connection, which is the caller's alone. Errors: as `connect`. */
  async openOwn(events: ConnectionEvents): Promise<Connection> {
    this.#refuseIfEarly()
    return this.#dial(events)
  }

  /** Returns a leased connection, which must be in the same state as when it was leased. */
  giveBack(connection: Connection): void {
    const isKept = connection.isOpen && !this.#isRetired && this.#idle.length < CLIENT_IDLE_CONNECTIONS_MAX
    if (isKept) this.#idle.push(connection)
    else connection.close()
  }

  /**
   * Closes a leased connection that did not answer. The idle ones are closed too: they are probably dead as well, and
   * each would cost its next user a timeout.
   */
  discard(connection: Connection): void {
    connection.close()
    this.#closeIdle()
  }

  /** Called when the client no longer needs this server. Requests in flight are still answered. */
  retire(): void {
    this.#isRetired = true
    this.#connection?.retire()
    this.#connection = undefined
    this.#closeIdle()
  }

  #closeIdle(): void {
    for (const idle of this.#idle.splice(0)) idle.close()
  }

  async #open(): Promise<Connection> {
    this.#refuseIfEarly()
    const own: {connection?: Connection} = {}
    own.connection = await this.#dial({
      onPush: (push) => this.#events.onPush(push),
      onClose: (error) => this.#closed(own.connection, error),
    })
    const {connection} = own
    if (this.#isRetired) connection.retire()
    else if (connection.isOpen) {
      this.#connection = connection
      this.#openedMs = performance.now()
      // If the server does not know this subcommand, the client learns of moves only from MOVED.
      if (!this.#settings.isTool) void connection.send(['CLIENT', 'MAINT_NOTIFICATIONS', 'ON']).catch(() => undefined)
    }
    return connection
  }

  async #dial(events: ConnectionEvents): Promise<Connection> {
    try {
      return await this.#connections.dial(this.address, events)
    } catch (error) {
      const cause = connectFailure(error, this.name)
      this.#fail(cause)
      throw this.#settings.isTool ? error : cause
    }
  }

  #closed(connection: Connection | undefined, error: KvError | undefined): void {
    if (connection === undefined || connection !== this.#connection) return
    this.#connection = undefined
    if (error === undefined) return
    if (performance.now() - this.#openedMs > this.#settings.backoff.maxMs) this.#failures = 0
    this.#fail(new ClientError('E_CONNECT', 'none', error.message))
    this.#events.onLost(this)
  }

  #fail(error: ClientError): void {
    const {backoff} = this.#settings
    this.#lastError = error
    this.#retryAtMs = performance.now() + backoffMs(backoff, this.#failures++, backoff.maxMs)
  }

  #refuseIfEarly(): void {
    if (this.#isRetired)
      throw new ClientError('E_CLOSED_UNSENT', 'none', `The client does not use ${this.name} any more.`)
    if (this.isFailed) throw this.#lastError!
  }
}

/** Converts a connection error to a ClientError, with hints for a library user instead of a command-line user. */
export function connectFailure(error: unknown, name: string): ClientError {
  if (error instanceof ReplyError) return error
  if (!(error instanceof KvError)) throw error
  const hints: Partial<Record<string, string>> = {
    E_CONNECT: 'Check the address, and that a node runs there (`kv node list` shows all of a cluster).',
    E_AUTH: 'See the options `user` and `password`.',
  }
  const message = error.code === 'E_AUTH' ? `${name}: ${error.message}` : error.message
  return new ClientError(error.code, 'none', message, hints[error.code] ?? error.hint)
}
