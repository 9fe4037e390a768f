/**
 * Keeps the latest records of all local buckets, as they were sent or received. A data-log node or a restarted node
 * catches up from them, if it has not missed too much. Replicas keep a backlog too, because they are asked once the
 * master dies. The records are in chunks, and the oldest chunk is reused first.
 *
 * Writing costs one copy of the bytes. The index of each bucket's records (record-index.ts) is built on demand.
 */
import {RecordCursor, RecordPicker} from '../../../record/codec.ts'
import {bytesOf} from '../../../record/frame-rows.ts'
import {RecordIndex} from './record-index.ts'

/** Old records are dropped in pieces of this size. */
export const BACKLOG_CHUNK_BYTES = 1024 * 1024
/** Records of one turn that are more than this are not kept: nobody would be given them in place of an image. */
export const BACKLOG_PUSH_BYTES_MAX = 16 * 1024 * 1024
/** Some ms. */
const CHUNKS_PER_STEP = 8
/** `pickNext` looks at about this many records in one call. */
const RECORDS_PER_STEP = 10_000

interface Chunk {
  readonly bytes: Buffer
  /** Whole frames of whole groups up to here. */
  end: number
  index: RecordIndex | null
}

/** A piece of a bucket's past. */
export interface Span {
  readonly bucket: number
  /** The seq before the first record, and that of the last. */
  readonly from: number
  readonly to: number
  /** The epoch in which the record of this seq was made: there may be others with its number. */
  readonly epochOf: (seq: number) => number
  /** How far back to look for it, bytes of all buckets; absent: as far as the backlog goes. */
  readonly reach?: number
}

/** How far `pickNext` has come with a span. */
export interface Progress {
  /** The last record that was picked, or the span's `from`. */
  readonly seq: number
  /** The number of the chunk in which the search continues. */
  readonly chunk: number
}

export class Backlog {
  readonly #chunks: Chunk[] = []
  /** The number of the oldest chunk. */
  #firstChunk = 0
  /** Of all chunks, filled or not. */
  #bytes = 0
  readonly #cursor = new RecordCursor()
  readonly #picker = new RecordPicker()
  #hasIndexes = false
  readonly #bytesMax: () => number

  /** `bytesMax`: what it may take, now. */
  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax
  }

  /** Frames of whole groups; they are copied. What would take the place of too much else leaves a hole. */
  push(frames: Buffer): void {
    if (frames.length > BACKLOG_PUSH_BYTES_MAX) return
    let chunk = this.#chunks.at(-1)
    if (!chunk || chunk.bytes.length - chunk.end < frames.length) chunk = this.#begin(frames.length)
    frames.copy(chunk.bytes, chunk.end)
    chunk.end += frames.length
  }

  /** As `push`, of several rows. */
  pushRows(rows: readonly Buffer[]): void {
    if (bytesOf(rows) <= BACKLOG_PUSH_BYTES_MAX) for (const row of rows) this.push(row)
  }

  /**
   * To be called before `pick` until it returns true, so that no step is long: looks where records lie, in some of the
   * chunks.
   */
  prepare(): boolean {
    const unknown = this.#chunks.filter(({index}) => index === null)
    for (const chunk of unknown.slice(0, CHUNKS_PER_STEP)) this.#indexOf(chunk)
    return unknown.length <= CHUNKS_PER_STEP
  }

  /** Nobody will ask for a while: what was found out is forgotten. */
  rest(): void {
    if (!this.#hasIndexes) return
    this.#hasIndexes = false
    for (const chunk of this.#chunks) chunk.index = null
  }

  /**
   * Adds these records to those that `take` will give, in order; returns their bytes, or -1 if they are not all there
   * or have more than `bytesMax`: then none is added. `epoch`: they are to be given as if they had been made in this
   * one.
   */
  pick(span: Span, bytesMax: number, epoch?: number): number {
    const found = this.#find(span, bytesMax)
    if (found === null) return -1
    return this.#pickAll(found.reverse(), epoch)
  }

  /**
   * As `pick`, for a span of any length: adds its next whole groups, up to about a chunk beyond `bytesMax`.
   * `firstChunk`: from the last call's result, or 0. Returns null if a record is missing.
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

  /** What was picked, as frames; the bytes are the caller's. */
  take(): Buffer {
    return this.#picker.take()
  }

  /** Where the records lie, the last one first. */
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
        // Others are of a past that did not come true.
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

  /** A chunk with room for so many bytes, in place of the oldest ones if there are enough. */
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
