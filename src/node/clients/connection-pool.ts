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
  /** Room for the requests that are read ahead, and where each ends in the chunk. */
  readonly requests: Request[]
  readonly ends: number[]
  bytesIn: number
  bytesOut: number
  /** How far behind a client may be with reading. */
  readonly outputLimits: OutputLimits
  readonly clientMemory: ClientMemory
  /** The connection is cut off because its client is further behind. */
  cutOff(connection: Connection, unreadBytes: number): void
  /** Bytes of large buffers that were let go: see garbage-collection.ts. */
  droppedBytes: number
  /** All input is read into it. */
  readonly readBuffer: Buffer
  /** This node's own clients, by id. */
  readonly connections: ReadonlyMap<number, Connection>
  /** Forwarded sessions, by id: their clients are connected to other nodes. */
  readonly forwarded: Map<number, Connection>
  newSession(address: string, localAddress: string, database: number): Session
  find(session: Session): Connection | undefined
  closed(connection: Connection): void
  /** Its first bytes were a handshake, which a node without a certificate cannot answer. */
  spokeTls(session: Session): void
}
