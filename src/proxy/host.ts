/**
 * The interfaces through which sessions and the node watch reach the outside. proxy.ts implements them with real
 * sockets and time, and tests with fakes.
 */
import type {OnUnknownOutcome} from '../protocol/kvbatch.ts'
import type {GenerationStart, Place, RecentIds} from '../protocol/message-ids.ts'
import type {RetrySessions} from '../protocol/retry-sessions.ts'
import type {Clock} from './clock.ts'
import type {Endpoint, NodeList} from './nodes/node-list.ts'
import type {Opening} from '../protocol/proxy-talk.ts'
import type {Stream} from '../tunnel/stream.ts'

/** The proxy's logger, which pino implements. Keys, values and secrets are never logged. */
export interface ProxyLog {
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

/** A connection to a client or a node. No method calls the listener before it returns, except `backlogChanged`. */
export interface Channel {
  /** True if the other end is on this machine. For a node this is known only after the node has answered. */
  readonly isLocal: boolean
  /** The client's address, in the format of `Opening.address`. */
  readonly address?: string
  /** The number of written bytes that the other end has not accepted yet. */
  readonly backlogBytes: number
  /** Copies the bytes. All writes are sent together after the current event has been handled. */
  write(bytes: Buffer, from: number, to: number): void
  /** Like `write`, but without copying, so the bytes must never change. */
  give(bytes: Buffer): void
  /** Sends the written bytes now, without waiting for the end of the event. */
  flush(): void
  setPaused(isPaused: boolean): void
  /** Closes the sending side after the written bytes, and keeps reading. */
  halfClose(): void
  /** Closes the channel after the written bytes are sent. The listener is not called again. */
  close(): void
  /** Closes the channel at once. The listener is not called again. */
  destroy(): void
}

export interface ChannelListener {
  /** `bytes` is a shared buffer, which the next read overwrites. */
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
  /** `losses` counts node connections that broke or were abandoned, and `moves` planned switches to another node. */
  losses: number
  moves: number
  /** How often a session's requests had to be sent again. */
  retries: number
  unknownOutcomes: number
  noMasterErrors: number
  putBacks: number
  /** How often a subscriber may have missed messages. */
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
  /** How to report a write whose outcome is unknown. If null, the cluster's setting applies. */
  readonly onUnknownOutcome: OnUnknownOutcome | null
  /** Whether a subscriber that may have missed messages stays connected, or is disconnected. */
  readonly onMessageGap: 'resubscribe' | 'close'
  /** If true, remote clients may use a node that trusts the proxy and asks for no password (--allow-open). */
  readonly allowsOpen: boolean
  /** True if the proxy presents a client certificate to the nodes, which may log it in as a user. */
  readonly hasCertificate: boolean
}

export interface Task {
  advance(): void
}

export interface NodeHost {
  readonly clock: Clock
  readonly nodes: NodeList
  readonly log: ProxyLog
  /** Dials a node. The channel accepts writes at once, before it is connected. */
  connect(endpoint: Endpoint, listener: ChannelListener): Channel
  /** Calls `task.advance` after all sockets of this turn have been read. */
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
  /** For each message id, the places (origin and number) at which this proxy has seen that message. */
  readonly seenMessages: RecentIds<Place[]>
  /** For each publisher, the places at which its last few generations began, not counting generation 0. */
  readonly generationStarts: RecentIds<GenerationStart[]>
  /** Returns null if the proxy has no working tunnel to the node. */
  tunnelTo(endpoint: Endpoint): OpenTunnel | null
  /** Returns a unique text that cannot be guessed. */
  newToken(): string
  /** `soon` calls `task.advance` after the current event has been handled, and `later` does so in a few ms. */
  soon(task: Task): void
  later(task: Task): void
  /** Removes a session that has ended from the proxy. */
  forget(task: Task): void
}
