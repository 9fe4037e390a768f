/**
 * While kv follows a single server, the standalone port passes its commands to that server (protocol/migration.ts).
 *
 * To a batch sender (routing/sender/batch-sender.ts) the old server is one more master, behind a tunnel that ends in
 * this process. So a cutover is a change of master like any other: requests are handed back, wait, and go to the
 * database's own master.
 */
import {formatAddress} from '../../base/address.ts'
import {Connection} from '../../client/connection/connection.ts'
import {isActive, isHeld} from '../../protocol/migration.ts'
import {loopTunnel, type Tunnel} from '../../tunnel/tunnel.ts'
import {NODE_LOOP} from '../runtime/event-loop.ts'
import {CONNECT_MS, SourceConnection, type PassingTarget} from './source-connection.ts'
import type {Engine} from '../../core/engine.ts'
import type {MigrationSource} from '../../core/routing/host.ts'
import type {FollowState} from '../../protocol/migration.ts'
import type {NodeLog} from '../log.ts'

/** An unreachable old server is logged at most once in this interval. */
const WARN_MS = 10_000
/** A connection for CLIENT UNBLOCK is reused for this long, and then closed. */
const CONTROL_MS = 2_000

export class Passing implements MigrationSource {
  readonly engine: Engine
  readonly connections = new Set<SourceConnection>()
  readonly #log: NodeLog
  /**
   * The connections for CLIENT UNBLOCK, by address. They are shared, because a cutover unblocks all clients at once.
   */
  readonly #controls = new Map<string, Promise<Connection>>()
  #tunnel: Tunnel | null = null
  #warnedAt = Number.NEGATIVE_INFINITY

  constructor(engine: Engine, log: NodeLog) {
    this.engine = engine
    this.#log = log
  }

  /**
   * The server to pass requests to, or null if requests must wait. A node without a lease passes nothing, because it
   * may have missed the cutover and would read old values.
   */
  get target(): PassingTarget | null {
    const {following, cluster} = this.engine
    const {migration, login} = following
    if (!isActive(migration) || isHeld(migration) || migration.master === null) return null
    if (cluster?.hasLease === false || (migration.needsLogin && login === null)) return null
    return {address: migration.master, login: login ?? {}}
  }

  get tunnel(): Tunnel | null {
    if (this.target === null) return null
    return (this.#tunnel ??= loopTunnel(NODE_LOOP, (stream) => (stream.reader = new SourceConnection(this, stream))))
  }

  get counts(): FollowState['passing'] {
    return {clients: this.connections.size, waiting: [...this.connections].filter(({isWaiting}) => isWaiting).length}
  }

  /** Ends the connections that the migration no longer allows. A lease that has run out only stops new requests. */
  review(): void {
    const {migration} = this.engine.following
    const master = isActive(migration) && !isHeld(migration) ? migration.master : null
    for (const connection of this.connections) connection.keepOnlyTo(master, !isActive(migration))
  }

  /** Errors: those of the connection. */
  async unblock({address, login}: PassingTarget, clientId: string): Promise<boolean> {
    const name = formatAddress(address)
    if (!this.#controls.has(name)) {
      const made = Connection.connect(address, {...login, resp: 2, connectTimeoutMs: CONNECT_MS})
      this.#controls.set(name, made)
      setTimeout(() => {
        this.#controls.delete(name)
        made.then((connection) => connection.retire()).catch(() => undefined)
      }, CONTROL_MS).unref()
    }
    const connection = await this.#controls.get(name)!
    return (await connection.call(['CLIENT', 'UNBLOCK', clientId, 'ERROR'])) === 1
  }

  warn(problem: string): void {
    if (performance.now() - this.#warnedAt < WARN_MS) return
    this.#warnedAt = performance.now()
    this.#log.warn({problem}, 'cannot pass commands to the old server')
  }
}
