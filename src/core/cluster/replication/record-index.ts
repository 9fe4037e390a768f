/**
 * Indexes the records of each bucket in a growing sequence of frames. Each record links to the previous one of its
 * bucket.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {assert} from '../../../base/assert.ts'
import {RecordCursor, walkSealed} from '../../../record/codec.ts'

const ROOM_MIN = 1024

export class RecordIndex {
  /** For each bucket, the number of its last record, or 0 if it has none. Records are numbered from 1. */
  readonly last = new Uint32Array(BUCKET_COUNT)
  /** By record number: `before` is the number of the bucket's previous record, and `offset` is the byte offset. */
  before = new Uint32Array(ROOM_MIN)
  offset = new Uint32Array(ROOM_MIN)
  readonly #cursor = new RecordCursor()
  #count = 0
  /** The byte offset up to which the frames are indexed. */
  #end = 0

  /** Indexes the frames that were appended since the last call, up to offset `end`. */
  extend(bytes: Buffer, end: number): void {
    if (end === this.#end) return
    const cursor = this.#cursor
    const fault = walkSealed(bytes, cursor, ({bucket, recordOff}) => this.#add(bucket, recordOff), this.#end, end)
    assert(fault === null, 'the backlog has what was sent')
    this.#end = end
    cursor.close()
  }

  /** Returns the offsets of the bucket's records, oldest first. */
  offsetsOf(bucket: number): number[] {
    const offsets: number[] = []
    for (let number = this.last[bucket]!; number !== 0; number = this.before[number]!)
      offsets.push(this.offset[number]!)
    return offsets.reverse()
  }

  #add(bucket: number, offset: number): void {
    const number = ++this.#count
    if (number === this.before.length) this.#grow()
    this.before[number] = this.last[bucket]!
    this.offset[number] = offset
    this.last[bucket] = number
  }

  #grow(): void {
    const [before, offset] = [this.before, this.offset]
    this.before = new Uint32Array(before.length * 2)
    this.offset = new Uint32Array(offset.length * 2)
    this.before.set(before)
    this.offset.set(offset)
  }
}
