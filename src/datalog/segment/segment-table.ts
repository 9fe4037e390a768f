/**
 * A log's state at some point, by bucket: its position, the segments in which its snapshots begin, and its range of
 * blocks in the current segment. The writer keeps this table and stores it in HEAD and FOOT (segment-format.ts).
 */
import {assert} from '../../base/assert.ts'
import {viewOf} from '../../base/bytes.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {RecordCursor, walkSealed} from '../../record/codec.ts'
import {bytesOf, runsOf, walkSpans} from '../../record/frames/frame-rows.ts'
import {
  SNAPSHOT_DROPPED,
  SNAPSHOT_GAP,
  SNAPSHOT_RENEWED,
  hasFrames,
  LOG_SNAPSHOT_BEGIN,
  LOG_SNAPSHOT_END,
  LOG_RECORDS,
} from '../../record/log-entry.ts'
import {LOG_NONE, LOG_WHOLE, LogPositions} from '../../record/log-position.ts'
import {walkEntry, type EntryVisitor} from '../entry-walk.ts'
import {LargeBody} from './large-body.ts'
import {
  FOOT_ROW_BYTES,
  FOOT_ROWS_OFF,
  HEAD_ROW_BYTES,
  HEAD_ROWS_OFF,
  SEGMENT_FORMAT,
  SEGMENT_FORMAT_WITH_PARTS,
  TRAILER_BYTES,
  writeIdentity,
  writeTrailer,
  writeUint48,
} from './segment-format.ts'
import type {LogLine} from '../../record/log-entry.ts'
import type {LogIdentity} from '../types.ts'

const RENEWED_SHARE_OFF = 98
const SHARE_MAX = 0xffff

/** Counts of a segment's contents. */
export interface SegmentCounts {
  /** Entries. */
  readonly blocks: number
  /** The number of changes in RECORDS entries. */
  readonly records: number
  /** The number of records in SNAPSHOT entries. A PARTS record counts once for each part. */
  readonly imageRecords: number
  /** Lines of SNAPSHOT_BEGIN. */
  readonly images: number
  /** The number of snapshots that begin after a gap. */
  readonly gaps: number
}

export class SegmentTable implements EntryVisitor, SegmentCounts {
  readonly positions = new LogPositions()
  /** Segment in which the last complete snapshot of each bucket begins, and of its last SNAPSHOT_BEGIN; 0 = none. */
  readonly snapshot = new Uint32Array(BUCKET_COUNT)
  readonly begun = new Uint32Array(BUCKET_COUNT)
  /** The segment's format. It never decreases within a log. */
  format = SEGMENT_FORMAT
  /** Unix ms at which the segment was begun, and of its first and last entry. */
  created = 0
  from = 0
  to = 0
  blocks = 0
  records = 0
  imageRecords = 0
  images = 0
  gaps = 0
  readonly #first = new Float64Array(BUCKET_COUNT)
  readonly #last = new Float64Array(BUCKET_COUNT)
  /** 1: the bucket's last snapshot is a renewal. */
  readonly #isRenewed = new Uint8Array(BUCKET_COUNT)
  readonly #cursor = new RecordCursor()
  #segment = 0
  #bytes = 0
  #renewedBytes = 0
  /** The size, kind and offset of the current entry. The size becomes 0 once it has been counted as renewed. */
  #entryBytes = 0
  #kind = 0
  #offset = 0
  #misfit: string | null = null

  /** Starts the next segment, and resets the counts. */
  begin(segment: number, created: number): void {
    this.#segment = segment
    this.created = this.from = this.to = created
    this.blocks = this.records = this.imageRecords = this.images = this.gaps = this.#bytes = this.#renewedBytes = 0
    this.#first.fill(0)
    this.#last.fill(0)
  }

  /**
   * Adds the entry at `offset`. Returns null, or the reason why the entry is invalid there. After such a fault the
   * table is unusable.
   */
  take(kind: number, body: Buffer, offset: number, time: number): string | null {
    this.#begin(kind, body.length, offset, time)
    return walkEntry(kind, body, this.#cursor, this) ?? this.#misfit
  }

  /**
   * Like `take`, for an entry whose bytes this process has written or already checked. Only frames come in several
   * rows.
   */
  takeOwn(kind: number, rows: readonly Buffer[] | LargeBody, offset: number, time: number): string | null {
    if (rows instanceof LargeBody) return this.#takeLarge(kind, rows, offset, time)
    if (!hasFrames(kind)) return this.take(kind, rows[0]!, offset, time)
    this.#begin(kind, bytesOf(rows), offset, time)
    let fault: string | null = null
    for (const row of rows) fault ??= walkSealed(row, this.#cursor, this.#takeRecord)
    return fault ?? this.#misfit
  }

  /** As `takeOwn`, for a block of a span (record-span.ts), whose body is `bytes[from, to)`. */
  takeSmall(bytes: Buffer, from: number, to: number, offset: number, time: number): string | null {
    this.#begin(LOG_RECORDS, to - from, offset, time)
    const fault = walkSealed(bytes, this.#cursor, this.#takeRecord, from, to)
    return fault ?? (this.#cursor.isGroupEnd ? this.#misfit : 'the entry ends within a group')
  }

  readonly #takeRecord = ({bucket, epoch, firstSeq, changes}: RecordCursor): void =>
    this.record(this.#kind, bucket, epoch, firstSeq, changes)

  /** A group may have millions of records: most of its frames are counted by their heads. */
  #takeLarge(kind: number, {rows, length}: LargeBody, offset: number, time: number): string | null {
    this.#begin(kind, length, offset, time)
    let fault: string | null = null
    for (const run of runsOf(rows))
      fault ??= walkSpans(run, this.#cursor, ({bucket, epoch, firstSeq}, count) =>
        this.record(kind, bucket, epoch, firstSeq, count),
      )
    this.#cursor.close()
    return fault ?? this.#misfit
  }

  #begin(kind: number, bytes: number, offset: number, time: number): void {
    if (this.blocks++ === 0) this.from = time
    this.to = time
    this.#bytes += bytes
    this.#entryBytes = bytes
    this.#kind = kind
    this.#offset = offset
    this.#misfit = null
  }

  record(kind: number, bucket: number, epoch: number, seq: number, count: number): void {
    this.#touch(bucket)
    if (kind !== LOG_RECORDS) {
      this.imageRecords += count
      if (this.#isRenewed[bucket] === 0) return
      this.#renewedBytes += this.#entryBytes
      this.#entryBytes = 0
      return
    }
    this.records += count
    // An entry may include records of a bucket that has no snapshot in the log yet. They are ignored.
    if (this.positions.record(bucket, epoch, seq, seq + count - 1) || this.positions.state[bucket] === LOG_NONE) return
    this.#misfit ??= `record ${epoch}.${seq} of bucket ${bucket} does not follow ${this.#position(bucket)}`
  }

  line(kind: number, line: LogLine): void {
    const {bucket, epoch, seq, code} = line
    this.#touch(bucket)
    if (!this.positions.line(kind, line)) {
      this.#misfit ??= `line ${kind} at ${epoch}.${seq} of bucket ${bucket} does not follow ${this.#position(bucket)}`
    }
    if (kind === LOG_SNAPSHOT_END) this.snapshot[bucket] = this.begun[bucket]!
    if (kind !== LOG_SNAPSHOT_BEGIN) return
    if (code === SNAPSHOT_DROPPED) {
      this.snapshot[bucket] = this.begun[bucket] = 0
      return
    }
    this.begun[bucket] = this.#segment
    this.#isRenewed[bucket] = Number(code === SNAPSHOT_RENEWED)
    this.images++
    if (code === SNAPSHOT_GAP) this.gaps++
  }

  /**
   * The first segment that is needed to rebuild the present, if the log ends here; `none` if there is nothing to
   * rebuild.
   */
  neededFrom(none: number): number {
    let needed = none
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) needed = Math.min(needed, this.#firstOf(bucket))
    return needed
  }

  /** For each bucket, the first segment that is needed to rebuild it. Infinity if the log does not have the bucket. */
  firstSegments(): Float64Array {
    return Float64Array.from({length: BUCKET_COUNT}, (_, bucket) => this.#firstOf(bucket))
  }

  /** The buckets whose current state cannot be rebuilt without this segment or an earlier one. */
  neededBy(segment: number): number[] {
    const buckets: number[] = []
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (this.#firstOf(bucket) <= segment) buckets.push(bucket)
    return buckets
  }

  #firstOf(bucket: number): number {
    if (this.positions.state[bucket] === LOG_NONE) return Infinity
    return this.snapshot[bucket]! || this.begun[bucket]!
  }

  encodeHead(identity: LogIdentity): Buffer {
    const buckets = this.#buckets()
    const body = Buffer.alloc(HEAD_ROWS_OFF + buckets.length * HEAD_ROW_BYTES)
    writeIdentity(body, identity, this.format, buckets.length)
    const view = viewOf(body)
    buckets.forEach((bucket, i) => this.#writeRow(view, HEAD_ROWS_OFF + i * HEAD_ROW_BYTES, bucket))
    return body
  }

  /** `offset`: where the FOOT will be written. */
  encodeFoot(identity: LogIdentity, offset: number): Buffer {
    const buckets = this.#buckets()
    const body = Buffer.alloc(FOOT_ROWS_OFF + buckets.length * FOOT_ROW_BYTES + TRAILER_BYTES)
    writeIdentity(body, identity, this.format, buckets.length)
    body.writeUIntLE(this.created, 80, 6)
    body.writeUIntLE(this.from, 86, 6)
    body.writeUIntLE(this.to, 92, 6)
    if (this.format >= SEGMENT_FORMAT_WITH_PARTS)
      body.writeUInt16LE(Math.round((SHARE_MAX * this.#renewedBytes) / (this.#bytes || 1)), RENEWED_SHARE_OFF)
    const counts = [this.blocks, this.records, this.imageRecords, this.images, this.gaps]
    counts.forEach((count, i) => body.writeDoubleLE(count, 100 + 8 * i))
    const view = viewOf(body)
    buckets.forEach((bucket, i) => {
      const at = FOOT_ROWS_OFF + i * FOOT_ROW_BYTES
      this.#writeRow(view, at, bucket)
      writeUint48(view, at + 24, this.#first[bucket]!)
      writeUint48(view, at + 30, this.#last[bucket]!)
    })
    writeTrailer(body, offset)
    return body
  }

  /** Loads the rows of a HEAD or FOOT. Returns false if they are malformed, which leaves the table unusable. */
  decodeRows(body: Buffer, isFoot: boolean): boolean {
    this.format = body.readUInt16LE(0)
    return eachRow(body, isFoot, ({bucket, state, epoch, seq, snapshot, begun}) => {
      this.positions.state[bucket] = state
      this.positions.epoch[bucket] = epoch
      this.positions.seq[bucket] = seq
      this.snapshot[bucket] = snapshot
      this.begun[bucket] = begun
    })
  }

  /** The buckets that need a row: those with a state, or with a block in this segment. */
  #buckets(): number[] {
    const buckets: number[] = []
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (this.positions.state[bucket] !== LOG_NONE || this.#first[bucket] !== 0) buckets.push(bucket)
    }
    return buckets
  }

  /** Uses a DataView: a seal writes 32,768 rows in one turn, too seldom for V8 to have compiled Buffer's methods. */
  #writeRow(view: DataView, at: number, bucket: number): void {
    assert(bucket < BUCKET_COUNT, 'a row is of a bucket')
    view.setUint16(at, bucket, true)
    view.setUint8(at + 2, this.positions.state[bucket]!)
    view.setUint32(at + 4, this.positions.epoch[bucket]!, true)
    view.setFloat64(at + 8, this.positions.seq[bucket]!, true)
    view.setUint32(at + 16, this.snapshot[bucket]!, true)
    view.setUint32(at + 20, this.begun[bucket]!, true)
  }

  #touch(bucket: number): void {
    if (this.#first[bucket] === 0) this.#first[bucket] = this.#offset
    this.#last[bucket] = this.#offset
  }

  #position(bucket: number): string {
    return `${this.positions.epoch[bucket]}.${this.positions.seq[bucket]}`
  }
}

/** One bucket's row in a HEAD or FOOT. */
export interface TableRow {
  readonly bucket: number
  readonly state: number
  readonly epoch: number
  readonly seq: number
  readonly snapshot: number
  readonly begun: number
}

/** Calls `take` with each row of a HEAD's or FOOT's body. Stops and returns false if the rows are malformed. */
export function eachRow(body: Buffer, isFoot: boolean, take: (row: TableRow) => void): boolean {
  const off = isFoot ? FOOT_ROWS_OFF : HEAD_ROWS_OFF
  const rowBytes = isFoot ? FOOT_ROW_BYTES : HEAD_ROW_BYTES
  const end = body.length - (isFoot ? TRAILER_BYTES : 0)
  if (end < off || end !== off + body.readUInt32LE(HEAD_ROWS_OFF - 4) * rowBytes) return false
  let before = -1
  for (let at = off; at < end; at += rowBytes) {
    const bucket = body.readUInt16LE(at)
    const state = body[at + 2]!
    const seq = body.readDoubleLE(at + 8)
    if (bucket <= before || bucket >= BUCKET_COUNT || state > LOG_WHOLE) return false
    if (!Number.isSafeInteger(seq) || seq < 0) return false
    before = bucket
    const [epoch, snapshot, begun] = [body.readUInt32LE(at + 4), body.readUInt32LE(at + 16), body.readUInt32LE(at + 20)]
    take({bucket, state, epoch, seq, snapshot, begun})
  }
  return true
}

/** A decoded FOOT. */
export interface SegmentFoot extends SegmentCounts {
  readonly created: number
  readonly from: number
  readonly to: number
}

/** Decodes the counts and times in a FOOT's body. Null if the body is malformed. */
export function decodeFoot(body: Buffer): SegmentFoot | null {
  if (body.length < FOOT_ROWS_OFF + TRAILER_BYTES) return null
  const counts = [0, 1, 2, 3, 4].map((i) => body.readDoubleLE(100 + 8 * i))
  if (!counts.every((count) => Number.isSafeInteger(count) && count >= 0)) return null
  const [blocks, records, imageRecords, images, gaps] = counts as [number, number, number, number, number]
  const times = {created: body.readUIntLE(80, 6), from: body.readUIntLE(86, 6), to: body.readUIntLE(92, 6)}
  return {...times, blocks, records, imageRecords, images, gaps}
}

/**
 * The share of renewed snapshots in a segment's bytes, 0 to 1. Older formats do not record it, so all their snapshot
 * records count.
 */
export function renewedShareOf(body: Buffer, {records, imageRecords}: SegmentFoot): number {
  if (body.readUInt16LE(0) >= SEGMENT_FORMAT_WITH_PARTS) return body.readUInt16LE(RENEWED_SHARE_OFF) / SHARE_MAX
  return imageRecords / (records + imageRecords || 1)
}

/** The offsets of a segment's first and last block that concern any of the buckets. Null if no block does. */
export function rangeOf(
  foot: Buffer,
  buckets: ReadonlySet<number>,
): {readonly first: number; readonly last: number} | null {
  let first = Infinity
  let last = 0
  for (let at = FOOT_ROWS_OFF; at + FOOT_ROW_BYTES <= foot.length - TRAILER_BYTES; at += FOOT_ROW_BYTES) {
    const begin = foot.readUIntLE(at + 24, 6)
    if (begin === 0 || !buckets.has(foot.readUInt16LE(at))) continue
    first = Math.min(first, begin)
    last = Math.max(last, foot.readUIntLE(at + 30, 6))
  }
  return last === 0 ? null : {first, last}
}
