/**
 * The frames that the dashboard's server sends to the page, once a second. Both sides import this file, so it uses
 * nothing of Node.js.
 */
import type {HistoryEvent} from '../../base/monitoring/cluster-event.ts'

/** The charts reach 15 minutes back. */
export const SAMPLES_MAX = 900
/** The server sends an event of this name each second, even while the cluster keeps it waiting. */
export const HEARTBEAT = 'heartbeat'

export interface FrameNode {
  readonly id: string
  readonly address: string
  /** The node's number in `ranges`. */
  readonly slot: number
  readonly role: string
  /** `silent`: the cluster takes it to be up, but it does not answer the dashboard. */
  readonly status: 'up' | 'leaving' | 'down' | 'silent'
  readonly masters: number
  readonly copies: number
  /** Each of these is null if the node did not report it. */
  readonly requestsPerSecond: number | null
  readonly p99Us: number | null
  readonly memoryBytes: number | null
  readonly memoryMaxBytes: number | null
  /** The memory that compression saves. */
  readonly savedBytes: number | null
  readonly keys: number | null
  readonly clients: number | null
  /** The share of one core. */
  readonly cpuShare: number | null
  /** The size of the node's journal. Also null if it has none. */
  readonly diskBytes: number | null
  /** Sent to its replicas and not acknowledged yet. */
  readonly replicationLagBytes: number | null
}

export interface Verdict {
  /** `unreachable`: no node answers, and the rest of the frame is the last that was seen. */
  readonly health: 'healthy' | 'at risk' | 'unhealthy' | 'unreachable'
  readonly problems: readonly {readonly text: string; readonly command: string}[]
  readonly notes: readonly string[]
}

export interface Buckets {
  /** First and last bucket, slot of the master (-1: lost), slots of the replicas. */
  readonly ranges: readonly (readonly [number, number, number, readonly number[]])[]
  readonly wantedCopies: number
  /** False: no node answers for any bucket, although the cluster map still names masters. */
  readonly hasMajority: boolean
}

export interface FrameMove {
  readonly kind: 'copy' | 'master' | 'drop'
  readonly from: string
  readonly to: string
  readonly count: number
}

export interface FrameDatabase {
  readonly db: number
  readonly master: string
  readonly replicas: readonly string[]
  readonly keys: number | null
  readonly bytes: number
  /** 0: none. */
  readonly maxBytes: number
  /** Since each node started. */
  readonly requests: number
  readonly evictions: number
}

export interface FrameIndex {
  readonly name: string
  /** Empty for the cluster port. */
  readonly db: string
  /** Without replicas. Null if the master does not answer. */
  readonly documents: number | null
  readonly failures: number | null
  /** True while the buckets have different numbers of copies, so that the two counts are not exact. */
  readonly isEstimate: boolean
  /** On all nodes, with replicas. */
  readonly bytes: number
  /** On the slowest node: the share of the keys that the index has read, and of its vectors that are in the graph. */
  readonly built: number
  readonly linked: number
}

export interface SlowRequest {
  /** Unix ms. */
  readonly time: number
  readonly us: number
  readonly node: string
  readonly command: string
  readonly client: string
}

/** The whole cluster at one moment. Null: unknown. */
export interface Sample {
  /** Unix ms. */
  readonly time: number
  readonly requestsPerSecond: number | null
  /** The latencies of the slowest node. */
  readonly p50Us: number | null
  readonly p99Us: number | null
  readonly memoryBytes: number | null
}

/**
 * `time`: when the last backup succeeded, in Unix ms; null if the history has none. `hasFailed`: a later one failed.
 */
export interface LastBackup {
  readonly time: number | null
  readonly hasFailed: boolean
}

export interface PrefixRow {
  readonly name: string
  readonly keys: number
  readonly bytes: number
  readonly bytesWithoutTtl: number
}

/** The answer to the page's request for `keys`. On an error the answer is a string with the reason instead. */
export interface KeysView {
  /** Unix ms. */
  readonly time: number
  readonly total: PrefixRow
  readonly missingBuckets: number
  readonly prefixes: readonly PrefixRow[]
  readonly largest: readonly {readonly name: string; readonly type: string; readonly bytes: number}[]
  readonly hottest: readonly {readonly name: string; readonly requestsPerSecond: number}[]
}

export interface Frame {
  readonly clusterId: string
  /** Null: the events cannot be read. */
  readonly backup: LastBackup | null
  readonly verdict: Verdict
  readonly nodes: readonly FrameNode[]
  readonly buckets: Buckets
  readonly moves: readonly FrameMove[]
  /** Null: no node has a standalone port. */
  readonly databases: readonly FrameDatabase[] | null
  /** Newest first, or why they cannot be read. */
  readonly events: readonly HistoryEvent[] | string
  readonly slowLog: readonly SlowRequest[] | string
  readonly indexes: readonly FrameIndex[]
  /** Oldest first. The first frame of a stream has all, and each later one has only the newest. */
  readonly samples: readonly Sample[]
}
