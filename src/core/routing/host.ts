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

export interface ForwardingEngine extends CommandPort {
  readonly lastCommand: Command
  execute(session: Session, request: Request, out: ReplyWriter): number
  uncountLast(): void
}

/** Keeps the replies of requests that ran on this node until the earlier requests on lanes are answered. */
export interface ReplyKeeper {
  /** A request has written its reply from `start` on. */
  keepReply(out: ReplyWriter, start: number): void
  /** Returns the pieces of a long reply that are to be sent now. */
  keepPieces(pieces: readonly Buffer[]): readonly Buffer[]
  /** The chunk of input has ended. */
  seal(): void
}

/** Stands between a connection and the engine, where its requests may be for another node, or come from one. */
export interface Router {
  /** As `Engine.execute`, but never ELSEWHERE. */
  execute(request: Request, out: ReplyWriter): number
  /** Another node owes the session replies. */
  readonly isWaiting: boolean
  /** ... to a request that may wait for a key. */
  readonly isBlocked: boolean
  /** If the client closes the connection now, the requests that have not begun must not run. */
  readonly stopsAtClose: boolean
  /** The length of the replies that wait for an earlier one. */
  readonly heldBytes?: number
  readonly lanes?: ReplyKeeper | null
  /** Calls `then` when none is owed any more. A request that waits for a key is called back, and gets none. */
  drain(then: () => void): void
  /** The client has closed its side. What a blocking command pops for it from now on is put back. */
  abandon?(): void
  /** What is sent for these pieces of a reply that comes later. Absent: they are sent as they are. */
  frame?(pieces: readonly Buffer[]): readonly Buffer[]
  /** The replies so far are about to be sealed and sent. */
  beforeSeal?(): void
  /** The node is about to end the connection. */
  beforeEnd?(): void
  /** These three are described in `Forwarding`. */
  handBack(blocked: BlockedRequest | null): void
  unblock?(isError: boolean): boolean
  changed?(): void
  close(): void
}

/** Gives a session's requests to its router one by one, and sends the replies in order once the gate lets them go. */
export interface ClientConnection {
  readonly session: Session
  /** Null on the cluster port, until its client asks for batches. */
  router: Router | null
  /** It owes a reply to a request that does not wait for a key. */
  readonly isBusy: boolean
  /** Requests came through a tunnel. */
  receiveForwarded(bytes: Buffer, from: number, to: number): void
  /** The request that was PARKED may be tried again. */
  wake(): void
  /** Answers the request that was WAITING. */
  complete(write: (out: ReplyWriter) => void): void
  /** Sends whole replies that another node has made. */
  relay(bytes: Buffer, from: number, to: number): void
  relayPieces(pieces: readonly Buffer[]): void
  push(write: (out: ReplyWriter) => void): void
  /** A forwarded request was answered or has blocked, so the connection of a client that has left may be done. */
  progressed?(): void
  onClose(): void
}

/** A connection between two nodes that carries a tunnel. The host reports its events to the `TunnelPool`. */
export interface TunnelLink {
  /** It is being ended, or is closed. */
  readonly isOver: boolean
  /** Known once it is open. */
  readonly peer: {readonly nodeId: string; readonly incarnation: string} | null
  /** The node that was dialled; null if the other node dialled. */
  readonly expectedId: string | null
  /** Queues a packet until `flush`. False: it cannot, and the link is of no use any more. */
  send(packet: Buffer): boolean
  flush(): void
  destroy(): void
  destroyUnlessEnding(): void
}

/** The old server of a migration, which takes the place of all masters (node/passing/). */
export interface MigrationSource {
  /** Null: requests must wait. */
  readonly tunnel: Tunnel | null
  readonly counts: FollowState['passing']
  /** The migration has changed. */
  review(): void
}

export interface ForwardingHost {
  /** Names this process in the whole cluster. */
  readonly name: string
  readonly loop: EventLoop
  readonly source: MigrationSource
  readonly log: Record<'info' | 'warn', (fields: object, message: string) => void>
  /** The connections of this node's own clients. */
  clients(): Iterable<ClientConnection>
  /** Also finds forwarded sessions. */
  find(session: Session): ClientConnection | undefined
  newSession(address: string, database: number): Session
  /** Opens the connection of a forwarded session, whose replies go into the stream. */
  connect(session: Session, stream: Stream): ClientConnection
  /** Null: the node cannot dial now. */
  dial(member: Member): TunnelLink | null
}
