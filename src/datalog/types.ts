/** The types that the data log's writer, readers and their consumers share. */
import type {LogEntry} from '../record/log-entry.ts'
import type {LogPositions} from '../record/log-position.ts'

/** Identifies the cluster and the node that a log belongs to. */
export interface LogIdentity {
  /** 40 hex digits. */
  readonly clusterId: string
  /** The data-log node's id, 40 hex digits. */
  readonly nodeId: string
}

/** An entry with where and when it was written. */
export interface LoggedEntry extends LogEntry {
  /** Number of the segment, from 1. */
  readonly segment: number
  /** The entry's offset in the uncompressed segment. */
  readonly offset: number
  /** Unix ms at which it was written; never falls within a log. */
  readonly time: number
  /** With `joinsRecords`: the number of entries that this one stands for. */
  readonly joinedCount?: number
}

/** Damage that a reader skipped (`salvage`), or at which it stopped. */
export interface LogDamage {
  readonly segment: number
  /** Path of the file. */
  readonly file: string
  readonly offset: number
  /** A description for the user. */
  readonly words: string
}

/** A place from which reading can go on. */
export interface LogPlace {
  readonly segment: number
  readonly offset: number
}

export interface ReadOptions {
  /**
   * Begin with the first entry at or after this place, so an entry's offset + 1 resumes after that entry. Default: the
   * beginning of the log.
   */
  readonly from?: LogPlace
  /**
   * Skip the parts that, according to the segments' footers, have nothing for these buckets or this time. Other entries
   * may still be returned.
   */
  readonly buckets?: ReadonlySet<number>
  /** Unix ms, compared with the time at which entries were written (`LoggedEntry.time`). */
  readonly since?: number
  readonly until?: number
  /**
   * If set, damage is reported here, and reading resumes at the next intact entry or segment. Otherwise damage is
   * thrown as KvError E_LOG_DAMAGED.
   */
  readonly onDamage?: (damage: LogDamage) => void
  /** The body of an entry is valid only until the next is asked for, so that one buffer serves all. */
  readonly reusesBuffer?: boolean
  /** Small RECORDS entries come as one, which only `walkSealed` can read. This is for readers of whole segments. */
  readonly joinsRecords?: boolean
  /** At the end of the log, wait for more, until it is aborted. */
  readonly follow?: AbortSignal
}

/** Reads a folder's entries in order. Memory is bounded by one entry and a few MB. */
export interface LogReader {
  readonly identity: LogIdentity
  entries(options?: ReadOptions): AsyncIterable<LoggedEntry>
  /** The uncompressed bytes of each segment by its number, in order. */
  segmentSizes(): Promise<ReadonlyMap<number, number>>
  close(): Promise<void>
}

/** Writes a folder's entries. One process at a time: the folder is locked. */
export interface LogWriter {
  readonly identity: LogIdentity
  /** Each bucket's position: as recovered when the log was opened, and kept up to date by `append`. */
  readonly positions: LogPositions
  /**
   * Appends in order; the body is copied unless it is large (LARGE_BODY_BYTES). Returns the number of the append: 1, 2,
   * 3 ...
   */
  append(kind: number, body: Buffer, time: number): number
  /**
   * The number of the last append that is durable (group commit: a sync begins as soon as the one before has ended).
   */
  readonly durable: number
  /** Flushes and releases the lock. The open segment is not sealed. */
  close(): Promise<void>
}
