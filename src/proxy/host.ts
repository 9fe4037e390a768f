/**
 * What a session and the watch over the nodes need from outside. proxy.ts gives them sockets and time; tests give them
 * neither.
 */
import type {OnUnknownOutcome} from '../protocol/kvbatch.ts'
import type {GenerationStart, Place, RecentIds} from '../protocol/message-ids.ts'
import type {RetrySessions} from '../protocol/retry-sessions.ts'
import type {Clock} from './clock.ts'
import type {Endpoint, NodeList} from './nodes/node-list.ts'
import type {Opening} from '../protocol/proxy-talk.ts'
import type {Stream} from '../tunnel/stream.ts'

/** pino implements it. Keys, values and secrets are never logged. */
export interface ProxyLog {
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

/** A connection to a client or a node. No method calls the listener before it returns, except `backlogChanged`. */
export interface Channel {
  /** The other end is on this machine. Of a node it is known once that has answered. */
  readonly isLocal: boolean
  /** A client's address, as `Opening` has it. */
  readonly address?: string
  /** Bytes that the other end has not taken. */
  readonly backlogBytes: number
  /** The bytes are copied. They leave together when the current event is dealt with. */
  write(bytes: Buffer, from: number, to: number): void
  /** As `write`, for bytes that never change: they are not copied. */
  give(bytes: Buffer): void
  /** Sends what was written now. */
  flush(): void
  setPaused(isPaused: boolean): void
  /** Closes this side behind what was written, and reads on. */
  halfClose(): void
  /** Closes behind what was written. The listener hears nothing more. */
  close(): void
  /** Closes at once. The listener hears nothing more. */
  destroy(): void
}

export interface ChannelListener {
  /** The next call overwrites `bytes`. */
  receive(bytes: Buffer, length: number, channel: Channel): void
  /** The other end has closed its side, and may still read. */
  ended(channel: Channel): void
  closed(channel: Channel, error: Error | null): void
  backlogChanged?(): void
}

export interface Counts {
  connections: number
  requests: number
  /** The requests that were answered on a lane. */
  laneRequests: number
  /** Connections to nodes that were lost or given up, and that moved to a better node. */
  losses: number
  moves: number
  /** Times that a session's requests had to be sent again. */
  retries: number
  unknownOutcomes: number
  noMasterErrors: number
  putBacks: number
  /** Times that a subscriber stayed connected and may have missed messages. */
  gaps: number
  /** Clients that the proxy has disconnected, by reason. */
  readonly disconnects: Record<DisconnectReason, number>
}

const DISCONNECT_REASONS = [
  ...(['unknown_outcome', 'gap', 'login', 'cut_reply', 'no_node', 'stalled', 'refused'] as const),
  ...(['by_node', 'idle', 'input_limit', 'output_limit', 'evicted'] as const),
]
export type DisconnectReason = (typeof DISCONNECT_REASONS)[number]

export function newCounts(): Counts {
  return {
    ...{
      connections: 0,
      requests: 0,
      laneRequests: 0,
      losses: 0,
      moves: 0,
      retries: 0,
      unknownOutcomes: 0,
      noMasterErrors: 0,
      putBacks: 0,
      gaps: 0,
    },
    disconnects: Object.fromEntries(DISCONNECT_REASONS.map((reason) => [reason, 0])) as Counts['disconnects'],
  }
}

export interface Policy {
  /** Null: as the cluster's setting says. */
  readonly onUnknownOutcome: OnUnknownOutcome | null
  /** What happens to a subscriber whose node is lost. */
  readonly onMessageGap: 'resubscribe' | 'close'
  /** Clients of other machines may use a node on this one that needs no password. */
  readonly allowsOpen: boolean
  /** The proxy shows the nodes a certificate, which may log it in as a user. */
  readonly hasCertificate: boolean
}

export interface Task {
  advance(): void
}

export interface NodeHost {
  readonly clock: Clock
  readonly nodes: NodeList
  readonly log: ProxyLog
  /** The channel takes writes at once. */
  connect(endpoint: Endpoint, listener: ChannelListener): Channel
  /** Have `advance` called when all sockets of this turn are read. */
  afterReads(task: Task): void
}

/** The proxy's tunnel to a node (nodes/node-tunnel.ts). */
export interface OpenTunnel {
  openStream(opening: Opening): Stream
  connect(address: string, listener: ChannelListener): Channel
}

export interface SessionHost extends NodeHost {
  readonly policy: Policy
  readonly retrySessions: RetrySessions
  readonly counts: Counts
  /** By message id: the places at which this proxy has seen the message. */
  readonly seenMessages: RecentIds<Place[]>
  /** By publisher: where its last few generations after the first have begun. */
  readonly generationStarts: RecentIds<GenerationStart[]>
  /** Null: the proxy has no working tunnel to the node. */
  tunnelTo(endpoint: Endpoint): OpenTunnel | null
  /** Returns a unique text that cannot be guessed. */
  newToken(): string
  /** Have `advance` called when the current event is dealt with, or in a few ms. */
  soon(task: Task): void
  later(task: Task): void
  /** The session has ended. */
  forget(task: Task): void
}
