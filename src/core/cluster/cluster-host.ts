/**
 * The options of a cluster core, and the interface that its driver implements: `src/node` with sockets and disks, the
 * simulator with simulated ones. The core calls these functions in the middle of its work, so none of them may call
 * back into it.
 */
import type {RaftState, RaftWrite} from './consensus/types.ts'
import type {LogPositions} from '../../record/log-position.ts'
import type {MemberInfo} from './map/member.ts'
import type {LogSink, JournalSink} from '../../record/log-entry.ts'
import type {Client} from './clients.ts'
import type {InjectedBugs} from '../../base/injected-bugs.ts'

export interface PeerAddress {
  readonly id: string
  readonly host: string
  readonly port: number
}

export interface ClusterHost {
  sendPacket(id: string, packet: Buffer): boolean
  /** The number of bytes for this peer that are still in the send queue. */
  queuedBytes(id: string): number
  /** Asks the host to call `Cluster.flush` at the end of this turn, because messages are waiting. */
  flushSoon(): void
  /** True if the host may still read a packet after the peer has acknowledged it, so its buffer must not be reused. */
  readonly keepsPackets: boolean
  /** Makes the write durable, in order, and then calls `Cluster.persisted`, but never from within this call. */
  persist(write: RaftWrite): void
  /** Sets the nodes that the host keeps connections to. */
  setPeers(peers: readonly PeerAddress[]): void
  release(session: Client): void
  abort(session: Client): void
  /** Reports an event that may interest an operator. */
  event(name: ClusterEvent, detail: Readonly<Record<string, unknown>>): void
}

export type ClusterEvent =
  | 'admitted'
  | 'removed'
  /** The cluster map shows that this process must stop with the whole cluster. */
  | 'cluster-stop'
  | 'join-refused'
  | 'leader'
  | 'entry'
  | 'link-broken'
  /** A peer is no longer an in-sync replica of some buckets that this node is master of. */
  | 'replica-removed'
  /** A peer's watchdog reports a stall. */
  | 'peer-busy'
  | 'entry-refused'
  /** This event and the next: another node runs a newer kv and used a feature that this version does not know. */
  | 'entry-unknown'
  | 'peer-too-new'

export interface JournalOptions {
  readonly sink: JournalSink
  /** The buckets that were loaded completely from the journal. */
  readonly whole: readonly number[]
  /** The incarnations of this node that have written to the journal. */
  readonly incarnations: readonly string[]
}

export interface ClusterOptions {
  readonly self: MemberInfo
  /** A 32-bit seed for Raft's random election timeouts. */
  readonly seed: number
  /** The start time, in monotonic ms. */
  readonly now: number
  /** The Raft state that was on disk at startup, or null if there was none. */
  readonly state: RaftState | null
  /** Only for a data-log node: the sink for received records, and the positions that the log already has. */
  readonly log?: {readonly sink: LogSink; readonly positions: LogPositions}
  /** The log of this node's own buckets. Absent if the node has no disk or is a data-log node. */
  readonly journal?: JournalOptions
  /** The injected bugs that KV_PLANT names. */
  readonly injectedBugs: InjectedBugs
}
