/**
 * An event of the cluster's history: what nodes store (core/cluster/events/) and what `kv events` and the dashboard
 * show.
 */

/** Each kind, and whether it means trouble. Trouble is logged as a warning. */
export const EVENT_KINDS = {
  'node-joined': false,
  'node-left': false,
  'node-stopped': false,
  'node-overdue': true,
  'node-down': true,
  'node-returned': false,
  failover: true,
  move: false,
  election: false,
  'buckets-lost': true,
  'buckets-restored': false,
  disk: true,
  memory: true,
  'long-script': true,
  fault: true,
  backup: false,
  restore: false,
  flush: false,
  migration: false,
  user: false,
  setting: false,
} as const

export type EventKind = keyof typeof EVENT_KINDS

/** The cause of the event `flush` for FT.DROPINDEX with DD. */
export const DROP_CAUSE = 'drop-index'

/** The kinds that a client may add, with CLUSTER REPORT. Only nodes report the others. */
export const CLIENT_EVENT_KINDS = ['backup'] as const satisfies readonly EventKind[]

/** The description of an event, without its time and id. */
export interface EventFacts {
  readonly kind: EventKind
  /** The whole event as a sentence, without `by`. */
  readonly text: string
  /** The client address and the id of the node that the event is about. */
  readonly node?: string
  readonly nodeId?: string
  /** One word for scripts; monitoring.md lists them. */
  readonly cause?: string
  readonly bucketCount?: number
  /** As ranges. Absent if they would be long. */
  readonly buckets?: string
  /** For a flush: the database, and the position of the first record that empties it (record/log-position.ts). */
  readonly database?: number
  readonly position?: string
  /** Shared by the events of one FLUSHALL. Without a position, this id names the marks of record/flush-mark.ts. */
  readonly flushId?: string
  /** For FLUSHDB on the cluster port: the tags of the databases that it has left. */
  readonly keptTags?: readonly number[]
  /** For the drop of an index with its documents: the tag of their database (`ownerOfIndex`), and their number. */
  readonly tag?: number
  readonly keyCount?: number
  /** Whether a data log had the keys of a flush, so that it can be undone. */
  readonly isLogged?: boolean
  /** How long the condition had lasted at the event's time. */
  readonly durationMs?: number
  /** The client that made the change: `user@host:port`. */
  readonly by?: string
}

export interface TimedEvent extends EventFacts {
  /** Unix ms, by the clock of the node that noticed it. */
  readonly time: number
}

export interface HistoryEvent extends TimedEvent {
  /** Rises by 1 with each event of a cluster. */
  readonly id: number
}

/** The reply to CLUSTER EVENTS. */
export interface HistoryPage {
  readonly clusterId: string
  /** The commands of 0.9 read no page without this. */
  readonly isKept: true
  /** False: the node has no lease, so it may lack the newest events. */
  readonly isCurrent: boolean
  /** In the order of their ids. */
  readonly events: readonly HistoryEvent[]
}

export function isEventKind(word: unknown): word is EventKind {
  return typeof word === 'string' && Object.hasOwn(EVENT_KINDS, word)
}

/** The event in one line. */
export function eventLine({text, by}: EventFacts): string {
  return by === undefined ? text : `${text} (by ${by})`
}
