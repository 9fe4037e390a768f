/**
 * The interface through which the engine forwards requests to the masters of databases. dispatcher.ts implements it.
 */
import type {FollowState} from '../../../protocol/migration.ts'
import type {BlockedRequest} from '../waiting/blocking.ts'
import type {Session} from '../session/session.ts'
import type {EventLoop} from '../../../tunnel/event-loop.ts'

/** An error that only passes between nodes. See jobs-transfer.ts. */
export const ERR_IN_USE = 'TRYAGAIN The key is in use'
/** The name of a node's session that pushes a popped element back. It may do so although memory is full. */
export const PUT_BACK_NAME = 'kv-put-back'

export interface Forwarding {
  readonly loop: EventLoop
  /** False while requests go to the old server of a migration. */
  readonly sendsBatches: boolean
  /** The index of the spread database, if its requests may take lanes now. */
  readonly laneDatabase: number | null
  /** True if this node cannot reach a master that the Raft leader is still in contact with. */
  readonly missesMaster: boolean
  /** Lets the session's client, such as the proxy, send its own numbered batches from now on. */
  takeBatches(session: Session): void
  /** The state of the clients whose commands go to the old server of a migration. */
  readonly passing: FollowState['passing']
  /** Called when the cluster has agreed on a new phase of a migration, or on another old server. */
  migrationChanged(): void
  /**
   * Holds the requests of standalone clients for a change of master. `announce` is called later, when their replies
   * have left.
   */
  pauseClients(announce: () => void): void
  /**
   * Sends a session's unfinished WAITING request on, because this node no longer serves its database. `blocked` is set
   * if the request was blocked on a key.
   */
  handBack(session: Session, blocked: BlockedRequest | null): void
  /** Notes the reply to a blocked request of a proxy's client, which must not change afterwards. */
  served(blocked: BlockedRequest, reply: Buffer): void
  /** Pushes back what was last popped for the proxy's connection with this token. False if there is no such pop. */
  putBackLast(token: string, checksum: number): boolean
  /** True if the session waits for a key on another node. */
  isBlocked(session: Session): boolean
  /**
   * Ends a request that is blocked on another node or on its way there, unless it is served first. Returns false if the
   * session has no such request.
   */
  unblock(session: Session, isError: boolean): boolean
  /** Updates the session's state on its masters, after a command with a deferred reply has changed the session. */
  changed(session: Session): void
  /** Sends an invalidation of these keys to the client of a forwarded session. Null invalidates all keys. */
  invalidate(session: Session, keys: readonly Buffer[] | null): void
  /**
   * Runs a command on the database's master, which may be this node, as if a client of that database had sent it.
   * `done` gets the RESP2 reply later, while no client is being served. The reply may be `outcome unknown` or
   * CLUSTERDOWN. In the spread database `bucket` selects the master; the default is the bucket of the command's key.
   */
  ask(database: number, args: readonly (string | Buffer)[], done: (reply: Buffer) => void, bucket?: number): void
  /** Like `ask`, for a command that runs as a transaction over several buckets. The reply has that protocol. */
  transact(
    client: Pick<Session, 'database' | 'proto'>,
    args: readonly (string | Buffer)[],
    done: (reply: Buffer) => void,
  ): void
  /**
   * Sends a command that uses no database to the bucket's master, without retries. Each character is one byte. If there
   * is no reply, `done` gets null, perhaps at once. Returns a function that cancels the request.
   */
  askMaster(bucket: number, words: readonly string[], done: (reply: Buffer | null) => void): () => void
  /** Like `ask`, for a write that replies OK. The write runs once in each of these buckets of the spread database. */
  writeToEach(
    database: number,
    buckets: readonly number[],
    args: readonly string[],
    done: (reply: Buffer) => void,
  ): void
}
