/**
 * The interface through which the engine forwards requests to the masters of databases. dispatcher.ts implements it.
 */
import type {FollowState} from '../../../protocol/migration.ts'
import type {BlockedRequest} from '../waiting/blocking.ts'
import type {Session} from '../session/session.ts'
import type {EventLoop} from '../../../tunnel/event-loop.ts'

/** Between nodes only: see jobs-transfer.ts. */
export const ERR_IN_USE = 'TRYAGAIN The key is in use'

export interface Forwarding {
  readonly loop: EventLoop
  /** False below feature level 8, and while requests go to the old server of a migration. */
  readonly sendsBatches: boolean
  /** False below feature level 9, and during a migration too. */
  readonly getsNotices: boolean
  /** The index of the spread database, if its requests may take lanes now. */
  readonly laneDatabase: number | null
  /** This node cannot reach a master that the leader still hears. */
  readonly missesMaster: boolean
  /** The session's client is a sender of its own, and may send batches from now on. */
  takeBatches(session: Session): void
  /** Of the clients whose commands go to the old server of a migration. */
  readonly passing: FollowState['passing']
  /** The cluster has agreed on another phase of a migration, or on another old server. */
  migrationChanged(): void
  /**
   * Holds the requests of standalone clients for a change of master. `announce` is called later, when their replies
   * have left.
   */
  pauseClients(announce: () => void): void
  /**
   * The session's request that was WAITING is not done, and its database is not served here any more. `blocked`: it
   * waited for a key.
   */
  handBack(session: Session, blocked: BlockedRequest | null): void
  /** True if the session waits for a key on another node. */
  isBlocked(session: Session): boolean
  /**
   * Ends a request that is blocked on another node or on its way there, unless it is served first. Returns false if the
   * session has no such request.
   */
  unblock(session: Session, isError: boolean): boolean
  /** A command that was answered later has changed the session: its masters must be told. */
  changed(session: Session): void
  /** A forwarded session's client is to forget these keys; null: all. */
  invalidate(session: Session, keys: readonly Buffer[] | null): void
  /**
   * Has the master of the database, this node too, execute a command as for a client that has selected it. `done` gets
   * the reply in RESP2, later and while no client is served; it may be `outcome unknown` or CLUSTERDOWN. `bucket`:
   * whose master that is in the spread database; default: that of the command's key.
   */
  ask(database: number, args: readonly (string | Buffer)[], done: (reply: Buffer) => void, bucket?: number): void
  /**
   * Sends a command that uses no database to the bucket's master, once. Each character is one byte. `done` gets null if
   * there is no reply, perhaps at once. The result gives the request up.
   */
  askMaster(bucket: number, words: readonly string[], done: (reply: Buffer | null) => void): () => void
  /** As `ask`, for a write that answers OK, and runs once in each of these buckets of the spread database. */
  writeToEach(
    database: number,
    buckets: readonly number[],
    args: readonly string[],
    done: (reply: Buffer) => void,
  ): void
}
