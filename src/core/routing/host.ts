/**
 * All that forwarding needs from outside the core: an event loop, client connections and links to other nodes.
 * `node/clients/forwarding-host.ts` implements it with sockets, and `verify/sim/standalone/` with virtual time and the
 * simulated network.
 */
import type {FollowState} from '../../protocol/migration.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {Request} from '../../resp/request.ts'
import type {Member} from '../cluster/map/member.ts'
import type {Command} from '../execution/command/command.ts'
import type {CommandPort} from '../execution/context.ts'
import type {Session} from '../execution/session/session.ts'
import type {BlockedRequest} from '../execution/waiting/blocking.ts'
import type {EventLoop} from '../../tunnel/event-loop.ts'
import type {Stream} from '../../tunnel/stream.ts'
import type {Tunnel} from '../../tunnel/tunnel.ts'
import type {Commits} from '../execution/commit/commits.ts'

export interface ForwardingEngine extends CommandPort {
  readonly lastCommand: Command
  execute(session: Session, request: Request, out: ReplyWriter): number
  uncountLast(): void
  readonly commits: Commits
  afterCommit(): void
}

/** Keeps the replies of requests that ran on this node until the earlier requests on lanes are answered. */
export interface ReplyKeeper {
  /** Called when a request has written its reply to `out`, from `start` on. */
  keepReply(out: ReplyWriter, start: number): void
  /** Keeps a long reply if it must wait. Returns the pieces that may be sent now. */
  keepPieces(pieces: readonly Buffer[]): readonly Buffer[]
  /** Called at the end of a chunk of input. */
  seal(): void
}

/** A layer between a connection and the engine, for requests that may go to another node or come from one. */
export interface Router {
  /** Like `Engine.execute`, but never returns ELSEWHERE. */
  execute(request: Request, out: ReplyWriter): number
  /** True while the session waits for replies from another node. */
  readonly isWaiting: boolean
  /** True while the session waits for another node's reply to a blocking command. */
  readonly isBlocked: boolean
  /** True while CLIENT PAUSE holds one of the session's requests on another node. */
  readonly isPaused?: boolean
  /** True if requests that have not begun must be dropped when the client closes the connection. */
  readonly stopsAtClose: boolean
  /** The total bytes of the replies that wait for an earlier reply. */
  readonly heldBytes?: number
  readonly lanes?: ReplyKeeper | null
  /**
   * Calls `then` when no forwarded request is unanswered. A request that is blocked on a key or paused is recalled, and
   * gets no reply.
   */
  drain(then: () => void): void
  /**
   * Called when the client has closed its side. Elements that a blocking command pops for it from now on are put back.
   */
  abandon?(): void
  /** Wraps the pieces of a deferred reply for sending. If absent, they are sent as they are. */
  frame?(pieces: readonly Buffer[]): readonly Buffer[]
  /** Called just before the replies so far are sealed and sent. */
  beforeSeal?(): void
  /** Called just before the node closes the connection. */
  beforeEnd?(): void
  /** These three are described in `Forwarding`. */
  handBack(blocked: BlockedRequest | null): void
  unblock?(isError: boolean): boolean
  changed?(): void
  close(): void
}

/** Passes a session's requests to its router one by one, and sends the replies in order when the gate releases them. */
export interface ClientConnection {
  readonly session: Session
  /** Null on the cluster port, until its client asks for batches. */
  router: Router | null
  /** True while a request is unanswered, unless it is blocked on a key. */
  readonly isBusy: boolean
  /** Takes request bytes that arrived through a tunnel. */
  receiveForwarded(bytes: Buffer, from: number, to: number): void
  /** Retries the PARKED request. */
  wake(): void
  /** Answers the request that was WAITING. */
  complete(write: (out: ReplyWriter) => void): void
  /** Sends complete replies that another node has produced. */
  relay(bytes: Buffer, from: number, to: number): void
  relayPieces(pieces: readonly Buffer[]): void
  push(write: (out: ReplyWriter) => void): void
  /**
   * Called when a forwarded request was answered or has blocked. If the client has left, its connection may now be
   * closed.
   */
  progressed?(): void
  onClose(): void
}

/** A connection between two nodes that carries a tunnel. The host reports its events to the `TunnelPool`. */
export interface TunnelLink {
  /** True if the link is closing or closed. */
  readonly isOver: boolean
  /** Null until the link is open. */
  readonly peer: {readonly nodeId: string; readonly incarnation: string} | null
  /** The id of the node that this node dialled. Null if the other node dialled. */
  readonly expectedId: string | null
  /** Queues a packet until `flush`. Returns false if that fails, and the link is then unusable. */
  send(packet: Buffer): boolean
  flush(): void
  destroy(): void
  destroyUnlessEnding(): void
}

/** The old server of a migration, which takes the place of all masters (node/passing/). */
export interface MigrationSource {
  /** The tunnel to the old server. While it is null, requests must wait. */
  readonly tunnel: Tunnel | null
  readonly counts: FollowState['passing']
  /** Called when the migration has changed. */
  review(): void
}

export interface ForwardingHost {
  /** A name for this process that is unique in the cluster. */
  readonly name: string
  readonly loop: EventLoop
  readonly source: MigrationSource
  readonly log: Record<'info' | 'warn', (fields: object, message: string) => void>
  /** The connections of this node's own clients. */
  clients(): Iterable<ClientConnection>
  /** Finds a session's connection, also for a forwarded session. */
  find(session: Session): ClientConnection | undefined
  newSession(address: string, database: number): Session
  /** Opens the connection of a forwarded session, whose replies go into the stream. */
  connect(session: Session, stream: Stream): ClientConnection
  /** Returns null if the node cannot dial now. */
  dial(member: Member): TunnelLink | null
}
