/**
 * Raft's types: its state, its messages and the interface of its host. All of it is plain data that survives JSON, so
 * that a scenario can be read, sent, stored and compared directly.
 */
import type {InjectedBugs} from '../../../base/injected-bugs.ts'

/**
 * The participants, as unique node ids. Voters elect and commit. Learners only receive the log, and count for no
 * majority.
 */
export interface RaftConfig {
  readonly voters: readonly string[]
  readonly learners: readonly string[]
}

/** One entry of the log. Indexes begin at 1. The data of a `config` entry is the JSON of a `RaftConfig`. */
export interface RaftEntry {
  readonly index: number
  readonly term: number
  readonly kind: 'data' | 'config' | 'noop'
  readonly data: string
}

/** The state machine as of `index`, with the term of that entry and the configuration in force there. */
export interface RaftSnapshot {
  readonly index: number
  readonly term: number
  readonly config: RaftConfig
  readonly data: string
}

/** Raft's durable state when the process starts. The entries follow the snapshot without a gap. */
export interface RaftState {
  readonly term: number
  readonly vote: string | null
  readonly snapshot: RaftSnapshot | null
  readonly entries: readonly RaftEntry[]
}

/**
 * One durable step, in this order: the snapshot, if any, replaces everything up to its index; everything from
 * `truncateFrom` on, if it is set, is dropped; entries are appended (the first of them follows what is left, without a
 * gap); term and vote are replaced. `applyWrite` in durable-state.ts implements this.
 */
export interface RaftWrite {
  /** Rises by 1 with each write. `persisted(n)` reports that all writes up to n are durable. */
  readonly id: number
  readonly term: number
  readonly vote: string | null
  readonly entries: readonly RaftEntry[]
  readonly truncateFrom: number | null
  readonly snapshot: RaftSnapshot | null
}

export type RaftRole = 'follower' | 'candidate' | 'leader'

/** The interface that Raft's host implements. No method may call back into Raft, except for its getters. */
export interface RaftHost {
  /** Sends a message, which may be lost, reordered or duplicated. */
  send(to: string, message: RaftMessage): void
  /** Makes the write durable, in the order of the ids, and later calls `raft.persisted(write.id)`. */
  persist(write: RaftWrite): void
  /**
   * Applies a committed entry, including no-ops and configurations. Each Raft instance delivers entries once and in
   * order.
   */
  apply(entry: RaftEntry): void
  /** Replaces the state machine. Also called by the constructor, if the durable state has a snapshot. */
  restore(snapshot: RaftSnapshot): void
  /** Returns the state machine's data as of the last applied entry. Called when the log is compacted. */
  snapshot(): string
  /** `leader` is null while none is known. */
  roleChanged(role: RaftRole, term: number, leader: string | null): void
}

export interface RaftOptions {
  readonly id: string
  /** Any 32-bit integer. The id is mixed in, so that nodes with one seed still draw different timeouts. */
  readonly seed: number
  /** The start time, in monotonic ms. */
  readonly now: number
  /** The minimum time without a leader before an election. Each wait is random, between this and twice this. */
  readonly electionTimeoutMs: number
  readonly heartbeatMs: number
  /**
   * Returns the moment `ms` ago, not counting this node's own stalls. A stalled node hears no peer, so a peer's silence
   * is measured with this.
   */
  readonly ago: (ms: number, now: number) => number
  /** A snapshot is taken when this many entries were applied since the last one. */
  readonly compactAfterEntries: number
  /** Bugs injected on purpose, for the simulator: `forget-vote`. */
  readonly injectedBugs?: InjectedBugs
}

/**
 * Carries the entries after (`prevIndex`, `prevTerm`). Without entries it is a heartbeat or updates the commit index.
 */
export interface AppendMessage {
  readonly type: 'append'
  readonly term: number
  /** The leader's current round, which the reply echoes. */
  readonly round: number
  readonly prevIndex: number
  readonly prevTerm: number
  readonly commit: number
  readonly entries: readonly RaftEntry[]
}

/**
 * If `ok`, the follower's log is durable and equal to the leader's up to `index`. Otherwise the logs differ at `index`,
 * and the leader should try the hint.
 */
export interface AppendReplyMessage {
  readonly type: 'appendReply'
  readonly term: number
  readonly round: number
  readonly ok: boolean
  readonly index: number
  /** Only in a refusal: the last index that may match, and its term. */
  readonly hintIndex: number
  readonly hintTerm: number
}

/**
 * A follower whose disk is stuck has the leader's entries up to `index` in memory, and asks for the next ones. It would
 * lose its lease without them. This promises nothing, and counts for no majority. Nodes before 0.9 ignore it.
 */
export interface ReceivedMessage {
  readonly type: 'received'
  readonly term: number
  readonly index: number
}

export interface VoteMessage {
  readonly type: 'vote'
  readonly term: number
  readonly lastIndex: number
  readonly lastTerm: number
  /** True if the leader asked for this election (`timeoutNow`), so voters may vote although they have just heard it. */
  readonly force: boolean
}

/** Asks whether the receiver would vote for the sender in `term`, which is the sender's term plus one. */
export interface PreVoteMessage {
  readonly type: 'preVote'
  readonly term: number
  readonly lastIndex: number
  readonly lastTerm: number
}

export interface VoteReplyMessage {
  readonly type: 'voteReply'
  readonly term: number
  readonly granted: boolean
}

/** If the pre-vote is granted, `term` is the requested term. If it is refused, `term` is the voter's own. */
export interface PreVoteReplyMessage {
  readonly type: 'preVoteReply'
  readonly term: number
  readonly granted: boolean
}

export interface SnapshotMessage {
  readonly type: 'snapshot'
  readonly term: number
  readonly round: number
  readonly snapshot: RaftSnapshot
}

/** Confirms that the follower's state is durable and equal to the leader's up to `index`. */
export interface SnapshotReplyMessage {
  readonly type: 'snapshotReply'
  readonly term: number
  readonly round: number
  readonly index: number
}

/** Transfers the leadership: the receiver must campaign at once. */
export interface TimeoutNowMessage {
  readonly type: 'timeoutNow'
  readonly term: number
}

/** `term` is the sender's current term, except in pre-votes and granted pre-vote replies. */
export type RaftMessage =
  | AppendMessage
  | AppendReplyMessage
  | VoteMessage
  | VoteReplyMessage
  | PreVoteMessage
  | PreVoteReplyMessage
  | SnapshotMessage
  | SnapshotReplyMessage
  | ReceivedMessage
  | TimeoutNowMessage
