/**
 * The entries of a data log, which are stored in the order in which the node received them. An entry is a kind and a
 * body:
 *
 *   RECORDS         frames (batch.ts) of complete groups: changes of any buckets, as their masters sent them
 *   SNAPSHOT        frames of complete groups that are part of buckets' snapshots
 *   SNAPSHOT_BEGIN  lines: the bucket starts over here, empty, at this position; earlier entries are not continued.
 *                   `code` gives the reason
 *   SNAPSHOT_END    lines: the snapshot is complete, together with the bucket's RECORDS since it began
 *   EPOCH           lines: the bucket continues from this seq in this epoch, under a new master with the same content
 *   NOTE            JSON about the writing process (start time, incarnation, version), or the libraries and users from
 *                   here on (catalog.ts)
 *
 * All lines are the same 15 bytes, little-endian: bucket u16, epoch u32, seq f64, code u8.
 *
 * A bucket is complete (*whole* in the code) from SNAPSHOT_END until its next SNAPSHOT_BEGIN. Once a bucket has had a
 * SNAPSHOT_BEGIN, each of its records in RECORDS has its epoch and begins at its seq + 1 (log-position.ts). To get a
 * bucket's content at any point of the log, start empty at the last SNAPSHOT_BEGIN that has a SNAPSHOT_END, and apply
 * all its later records from SNAPSHOT and RECORDS in order.
 */
import {BUCKET_COUNT} from '../constants.ts'
import {bytesOf} from './frames/frame-rows.ts'

export const LOG_RECORDS = 1
export const LOG_SNAPSHOT = 2
export const LOG_SNAPSHOT_BEGIN = 3
export const LOG_SNAPSHOT_END = 4
export const LOG_EPOCH = 5
export const LOG_NOTE = 6

export function hasFrames(kind: number): boolean {
  return kind === LOG_RECORDS || kind === LOG_SNAPSHOT
}

/**
 * Why a snapshot begins. FIRST: the log had nothing of the bucket. GAP: the log had a position from which the master
 * could not continue.
 */
export const SNAPSHOT_FIRST = 0
export const SNAPSHOT_GAP = 1
/** Made by compaction: no node sent it. */
export const SNAPSHOT_COMPACTED = 2
/** The log missed nothing, but the segment with the snapshot before this one is to be removed. */
export const SNAPSHOT_RENEWED = 3
/** No snapshot follows: the node no longer holds the bucket. Only in a node's own log. */
export const SNAPSHOT_DROPPED = 4

export interface LogLine {
  readonly bucket: number
  readonly epoch: number
  readonly seq: number
  /** In a SNAPSHOT_BEGIN, the reason for the snapshot, such as SNAPSHOT_FIRST. Otherwise 0. */
  readonly code: number
}

export interface LogEntry {
  /** LOG_*. */
  readonly kind: number
  readonly body: Buffer
}

const LINE_BYTES = 15

export function encodeLogLines(lines: readonly LogLine[]): Buffer {
  const body = Buffer.allocUnsafe(lines.length * LINE_BYTES)
  lines.forEach(({bucket, epoch, seq, code}, i) => {
    const at = i * LINE_BYTES
    body.writeUInt16LE(bucket, at)
    body.writeUInt32LE(epoch, at + 2)
    body.writeDoubleLE(seq, at + 6)
    body[at + 14] = code
  })
  return body
}

/** Returns null if the bytes are not valid lines. */
export function decodeLogLines(body: Buffer): LogLine[] | null {
  if (body.length % LINE_BYTES !== 0) return null
  const lines: LogLine[] = []
  for (let at = 0; at < body.length; at += LINE_BYTES) {
    const bucket = body.readUInt16LE(at)
    const seq = body.readDoubleLE(at + 6)
    if (bucket >= BUCKET_COUNT || !Number.isSafeInteger(seq) || seq < 0) return null
    lines.push({bucket, epoch: body.readUInt32LE(at + 2), seq, code: body[at + 14]!})
  }
  return lines
}

/**
 * A sink copies a body up to this size, so that the caller can use the bytes again. A larger one must not change
 * afterwards.
 */
export const LARGE_BODY_BYTES = 8 * 1024 * 1024

/** Returns rows that a sink may keep if it cannot write the body at once. See LARGE_BODY_BYTES. */
export function keptRows(body: Buffer | readonly Buffer[]): readonly Buffer[] {
  const rows = Buffer.isBuffer(body) ? [body] : body
  return bytesOf(rows) > LARGE_BODY_BYTES ? rows : rows.map((row) => Buffer.from(row))
}

/** Where a data log is kept. */
export interface LogSink {
  /**
   * Appends an entry (LOG_*). Returns its number, counted from 1, which `Cluster.logged` reports once the entry is
   * durable.
   */
  append(kind: number, body: Buffer): number
}

/** A node's own log. */
export interface JournalSink extends LogSink {
  /**
   * The number of the last entry that is in the file, where it survives the death of the process. Absent if `append`
   * itself writes.
   */
  readonly written?: number
  /** True if the appended entries will not be in the file by the end of this turn. */
  readonly isLagging?: boolean
  /** Asks for the appended entries to be made durable without delay, because something is waiting for them. */
  hurry(): void
  /** Tries a failed disk again at once. The host reports the result, as after every try. */
  retry?(): void
  /** As `append`, for a body that is a list of rows (frame-rows.ts). A sink without this method gets them joined. */
  appendRows?(kind: number, rows: readonly Buffer[]): number
}
