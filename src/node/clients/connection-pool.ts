/** The state that all client connections of a node share. */
import type {Engine} from '../../core/engine.ts'
import type {Session} from '../../core/execution/session/session.ts'
import type {NodeClock} from '../cluster/node-clock.ts'
import type {ClientMemory} from './client-memory.ts'
import type {OutputLimits} from './output-limits.ts'
import type {Turn} from './turn.ts'
import type {Request} from '../../resp/request.ts'

/** The type of a connection is a parameter, because connection.ts imports this file. */
export interface Pool<Connection> {
  readonly engine: Engine
  readonly clock: NodeClock
  readonly turn: Turn
  /**
   * Reusable objects for the requests that are decoded ahead. `ends` has the offset in the chunk where each one ends.
   */
  readonly requests: Request[]
  readonly ends: number[]
  bytesIn: number
  bytesOut: number
  /** The limits for a client's unread output. */
  readonly outputLimits: OutputLimits
  readonly clientMemory: ClientMemory
  /** Counts and logs a connection that is being closed for exceeding its output limit. */
  cutOff(connection: Connection, unreadBytes: number): void
  /** Bytes of large buffers that were released and await garbage collection (see garbage-collection.ts). */
  droppedBytes: number
  /** The buffer that all sockets are read into. */
  readonly readBuffer: Buffer
  /** This node's own clients, by id. */
  readonly connections: ReadonlyMap<number, Connection>
  /** Forwarded sessions, by id: their clients are connected to other nodes. */
  readonly forwarded: Map<number, Connection>
  newSession(address: string, localAddress: string, database: number): Session
  find(session: Session): Connection | undefined
  closed(connection: Connection): void
  /** Called when a client starts a TLS handshake, and this node has no certificate to answer it with. */
  spokeTls(session: Session): void
}
