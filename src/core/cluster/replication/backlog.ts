/**
 * Keeps the latest records of all local buckets, as they were sent or received. A data-log node or a restarted node
 * catches up from them, if it has not missed too much. Replicas keep a backlog too, because they are asked once the
 * master dies. The records are in chunks, and the oldest chunk is reused first.
 *
 * Writing costs one copy of the bytes. The index of each bucket's records (record-index.ts) is built on demand.
 */
import {RecordCursor, RecordPicker} from '../../../record/codec.ts'
import {bytesOf} from '../../../record/frames/frame-rows.ts'
import {RecordIndex} from './record-index.ts'

/** Old records are dropped in pieces of this size. */
export const BACKLOG_CHUNK_BYTES = 1024 * 1024
/** A turn's records are not kept if they exceed this size, because a peer that missed them gets a snapshot anyway. */
export const BACKLOG_PUSH_BYTES_MAX = 16 * 1024 * 1024
/** The number of chunks that one call of `prepare` indexes, which takes a few ms. */
const CHUNKS_PER_STEP = 8
/** `pickNext` looks at about this many records in one call. */
const RECORDS_PER_STEP = 10_000

interface Chunk {
  readonly bytes: Buffer
  /** The number of bytes in use. They hold only complete frames of complete groups. */
  end: number
  index: RecordIndex | null
}

/** A range of one bucket's records, by seq. */
export interface Span {
  readonly bucket: number
  /** `from` is the seq before the first record, and `to` is the seq of the last record. */
  readonly from: number
  readonly to: number
  /** Returns the epoch in which the wanted record was written. Records of other epochs may have the same seq. */
  readonly epochOf: (seq: number) => number
  /** How far back to search, in bytes of all buckets' records. If absent, the whole backlog is searched. */
  readonly reach?: number
}

/** How far `pickNext` has come with a span. */
export interface Progress {
  /** The seq of the last picked record, or the span's `from` if none was picked. */
  readonly seq: number
  /** The number of the chunk in which the search continues. */
  readonly chunk: number
}

export class Backlog {
  readonly #chunks: Chunk[] = []
  /** The number of the oldest chunk. */
  #firstChunk = 0
  /** The allocated size of all chunks, including their unused space. */
  #bytes = 0
  readonly #cursor = new RecordCursor()
  readonly #picker = new RecordPicker()
  #hasIndexes = false
  readonly #bytesMax: () => number

  /** `bytesMax` returns the backlog's current memory limit. */
  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax
  }

  /**
   * Copies frames of complete groups into the backlog. Oversized input is skipped, which leaves a gap, because it would
   * evict too many other records.
   */
  push(frames: Buffer): void {
    if (frames.length > BACKLOG_PUSH_BYTES_MAX) return
    let chunk = this.#chunks.at(-1)
    if (!chunk || chunk.bytes.length - chunk.end < frames.length) chunk = this.#begin(frames.length)
    frames.copy(chunk.bytes, chunk.end)
    chunk.end += frames.length
  }

  /** Like `push`, for frames that are spread over several buffers. */
  pushRows(rows: readonly Buffer[]): void {
    if (bytesOf(rows) <= BACKLOG_PUSH_BYTES_MAX) for (const row of rows) this.push(row)
  }

  /**
   * Indexes a few chunks, and returns true once all have an index. Call it until then before `pick`, so that no single
   * step takes long.
   */
  prepare(): boolean {
    const unknown = this.#chunks.filter(({index}) => index === null)
    for (const chunk of unknown.slice(0, CHUNKS_PER_STEP)) this.#indexOf(chunk)
    return unknown.length <= CHUNKS_PER_STEP
  }

  /** Frees the chunks' indexes. Called when no peer is expected to catch up for a while. */
  rest(): void {
    if (!this.#hasIndexes) return
    this.#hasIndexes = false
    for (const chunk of this.#chunks) chunk.index = null
  }

  /**
   * Adds the span's records, in order, to the output of `take`, and returns their size in bytes. Adds nothing and
   * returns -1 if a record is missing or the size exceeds `bytesMax`. If `epoch` is given, the records are relabelled
   * with that epoch.
   */
  pick(span: Span, bytesMax: number, epoch?: number): number {
    const found = this.#find(span, bytesMax)
    if (found === null) return -1
    return this.#pickAll(found.reverse(), epoch)
  }

  /**
   * Like `pick`, for a span of any length. Adds the span's next complete groups, and may exceed `bytesMax` by about a
   * chunk. `firstChunk` is the `chunk` of the previous result, or 0 at first. Returns null if a record is missing.
   */
  pickNext(span: Span, firstChunk: number, bytesMax: number, epoch: number): (Progress & {bytes: number}) | null {
    const {bucket, from, to, epochOf} = span
    const cursor = this.#cursor
    const found: (readonly [Chunk, number])[] = []
    let [seq, bytes, seen, isInGroup] = [from, 0, 0, false]
    let i = Math.max(0, firstChunk - this.#firstChunk)
    for (; i < this.#chunks.length && seq < to; i++) {
      if (!isInGroup && (bytes >= bytesMax || seen >= RECORDS_PER_STEP)) break
      const chunk = this.#chunks[i]!
      for (const offset of this.#indexOf(chunk).offsetsOf(bucket)) {
        seen++
        cursor.open(chunk.bytes, offset, chunk.end)
        cursor.next()
        if (seq === to || cursor.firstSeq !== seq + 1 || cursor.epoch !== epochOf(cursor.seq)) continue
        found.push([chunk, offset])
        bytes += cursor.recordEnd - cursor.recordOff
        seq = cursor.seq
        isInGroup = !cursor.isGroupEnd
      }
    }
    cursor.close()
    if (seq > to || (seq < to && i >= this.#chunks.length)) return null
    return {seq, chunk: this.#firstChunk + i, bytes: this.#pickAll(found, epoch)}
  }

  #pickAll(found: readonly (readonly [Chunk, number])[], epoch?: number): number {
    let bytes = 0
    for (const [chunk, offset] of found) {
      this.#cursor.open(chunk.bytes, offset, chunk.end)
      this.#cursor.next()
      bytes += this.#cursor.recordEnd - this.#cursor.recordOff
      this.#picker.pick(this.#cursor, epoch)
    }
    this.#cursor.close()
    return bytes
  }

  /** Returns the picked records as frames. The caller owns the buffer. */
  take(): Buffer {
    return this.#picker.take()
  }

  /**
   * Returns the chunk and offset of each record of the span, newest first. Returns null if a record is missing or the
   * size exceeds `bytesMax`.
   */
  #find({bucket, from, to, epochOf, reach = Infinity}: Span, bytesMax: number): (readonly [Chunk, number])[] | null {
    const found: (readonly [Chunk, number])[] = []
    let seq = to
    let bytes = 0
    let left = reach
    for (let i = this.#chunks.length - 1; i >= 0 && seq > from && left > 0; i--) {
      const chunk = this.#chunks[i]!
      left -= chunk.end
      const {last, before, offset} = this.#indexOf(chunk)
      for (let number = last[bucket]!; number !== 0 && seq > from; number = before[number]!) {
        this.#cursor.open(chunk.bytes, offset[number]!, chunk.end)
        this.#cursor.next()
        // Skip records outside the span, and those of a history that a failover discarded.
        if (this.#cursor.seq !== seq || this.#cursor.epoch !== epochOf(seq)) continue
        bytes += this.#cursor.recordEnd - this.#cursor.recordOff
        if (bytes > bytesMax) return null
        found.push([chunk, offset[number]!])
        seq -= this.#cursor.changes
      }
    }
    return seq === Math.min(from, to) ? found : null
  }

  #indexOf(chunk: Chunk): RecordIndex {
    this.#hasIndexes = true
    chunk.index ??= new RecordIndex()
    chunk.index.extend(chunk.bytes, chunk.end)
    return chunk.index
  }

  /** Starts a chunk with room for `bytes`. Evicts the oldest chunks if the backlog would exceed its limit. */
  #begin(bytes: number): Chunk {
    const size = Math.max(bytes, BACKLOG_CHUNK_BYTES)
    const bytesMax = this.#bytesMax()
    let reused: Buffer | null = null
    while (this.#chunks.length > 0 && this.#bytes + size > bytesMax) {
      const {bytes: oldest} = this.#chunks.shift()!
      this.#firstChunk++
      this.#bytes -= oldest.length
      if (oldest.length === size) reused = oldest
    }
    const chunk = {bytes: reused ?? Buffer.allocUnsafeSlow(size), end: 0, index: null}
    this.#chunks.push(chunk)
    this.#bytes += size
    return chunk
  }
}
