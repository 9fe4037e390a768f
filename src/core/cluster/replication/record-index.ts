/**
 * Indexes the records of each bucket in a growing sequence of frames. Each record links to the previous one of its
 * bucket.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {assert} from '../../../base/assert.ts'
import {RecordCursor, walkSealed} from '../../../record/codec.ts'

const ROOM_MIN = 1024

export class RecordIndex {
  /** By bucket: the number of its last record, from 1; 0: none. */
  readonly last = new Uint32Array(BUCKET_COUNT)
  /** By number: that of the record of the same bucket before it, and where it lies. */
  before = new Uint32Array(ROOM_MIN)
  offset = new Uint32Array(ROOM_MIN)
  readonly #cursor = new RecordCursor()
  #count = 0
  /** Up to here the frames are known. */
  #end = 0

  /** Takes up what was added: the frames go up to `end` now. */
  extend(bytes: Buffer, end: number): void {
    if (end === this.#end) return
    const cursor = this.#cursor
    const fault = walkSealed(bytes, cursor, ({bucket, recordOff}) => this.#add(bucket, recordOff), this.#end, end)
    assert(fault === null, 'the backlog has what was sent')
    this.#end = end
    cursor.close()
  }

  /** Where the bucket's records are, the first one first. */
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
