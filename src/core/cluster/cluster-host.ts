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

export interface PeerAddress {
  readonly id: string
  readonly host: string
  readonly port: number
}

export interface ClusterHost {
  sendPacket(id: string, packet: Buffer): boolean
  /** Bytes for this node that were sent and have not left yet. */
  queuedBytes(id: string): number
  /** Something was said that `Cluster.flush` sends: it is to be called when this turn ends. */
  flushSoon(): void
  /** It may look at a packet even after the peer has acknowledged it. */
  readonly keepsPackets: boolean
  /** Makes it durable, in order, and says so by `Cluster.persisted`, not from within this call. */
  persist(write: RaftWrite): void
  /** The nodes to be connected with. */
  setPeers(peers: readonly PeerAddress[]): void
  release(session: Client): void
  abort(session: Client): void
  /** Something that an operator may want to read. */
  event(name: ClusterEvent, detail: Readonly<Record<string, unknown>>): void
}

export type ClusterEvent =
  | 'admitted'
  | 'removed'
  /** The map says that this process stops with its cluster. */
  | 'cluster-stop'
  | 'join-refused'
  | 'leader'
  | 'entry'
  | 'link-broken'
  /** A peer's watchdog reports a stall. */
  | 'peer-busy'
  | 'entry-refused'
  /** Somebody runs a newer kv, and uses what this one does not know. */
  | 'entry-unknown'
  | 'peer-too-new'

export interface JournalOptions {
  readonly sink: JournalSink
  /** Buckets that were loaded from it, with all that it has. */
  readonly whole: readonly number[]
  /** Lives of this node that have written there. */
  readonly incarnations: readonly string[]
}

export interface ClusterOptions {
  readonly self: MemberInfo
  /** 32 bits. */
  readonly seed: number
  /** Monotonic ms. */
  readonly now: number
  /** What was durable at start; null: nothing. */
  readonly state: RaftState | null
  /** A data-log node: where what it hears is written, and what is there already. */
  readonly log?: {readonly sink: LogSink; readonly positions: LogPositions}
  /** This node's own disk, for what it holds; absent: it has none, or keeps a data log. */
  readonly journal?: JournalOptions
  /** What KV_PLANT names: faults on purpose. */
  readonly injectedBugs: ReadonlySet<string>
}
