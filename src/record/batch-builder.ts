/**
 * Collects encoded records in one reused buffer and cuts them into frames. `RecordWriter` writes the records, and this
 * class decides where frames begin and end. Between two calls of `take()` the buffer holds a sequence of frames, of
 * which the last is open:
 *
 *   | head | records ..... | head | records .... | group so far ... |
 *   0     sealed           start                 group      last    end
 *
 * A record that would push the open frame over the limit closes it first. In the middle of a group, the frame is cut
 * before the group, and the group shifts by the size of one head. Only a group that fills the frame alone is split
 * (`continued`).
 */
import {RECORD_BATCH_BYTES_MAX, RECORD_BYTES_MAX, RECORD_WRITER_KEEP_BYTES_MAX} from '../constants.ts'
import {assert} from '../base/assert.ts'
import {FRAME_CONTINUATION, FRAME_CONTINUED, FRAME_HEAD_BYTES, chainFrames, countRecords, sealFrame} from './batch.ts'
import {FLAG_MORE_IN_GROUP} from './layout.ts'
import type {LongFrame} from './frames/long-frame.ts'

const INITIAL_BYTES = 64 * 1024
const GROW_BYTES_MAX = 64 * 1024 * 1024
const NOTHING = Buffer.alloc(0)

export class BatchBuilder {
  /** Where records are written; replaced as it grows, so read it again after every `reserve`. */
  buf: Buffer
  view: DataView
  /** Records put in since the last `take()`. */
  recordCount = 0

  readonly #batchBytesMax: number
  #end = 0
  /** The open frame. */
  #start = 0
  #count = 0
  #flags = 0
  /**
   * The offset of the last record. For the open group: the offset of its first record, and the number of its records in
   * the open frame.
   */
  #last = 0
  #group = 0
  #groupCount = 0
  #depth = 0
  /** `recordCount` when the group began, and the group's first frame if it has several, else -1. */
  #countBeforeGroup = 0
  #groupFrame = -1
  /** The open group began with a long frame. */
  #followsLong = false
  /** The crc that the next frame names as its predecessor, and the value of that crc at the last `take()`. */
  #previous: number | null = null
  #previousTaken: number | null = null
  /** Sealed frames that precede the row in `buf`: this builder's own, and those adopted from other writers. */
  #adopted: Buffer[] = []
  #adoptedBytes = 0
  /** Between `hold` and `release`: the count and sizes of the held records, and `#end` and `#last` before them. */
  #heldCount = -1
  readonly #heldSizes: number[] = []
  #endBefore = 0
  #lastBefore = 0

  constructor(batchBytesMax: number) {
    assert(batchBytesMax > 0 && batchBytesMax <= RECORD_BATCH_BYTES_MAX, 'no reader takes a larger batch')
    this.#batchBytesMax = batchBytesMax
    // Not from the pool: it is overwritten for as long as the writer lives.
    this.buf = Buffer.allocUnsafeSlow(INITIAL_BYTES)
    this.view = new DataView(this.buf.buffer)
  }

  get pendingBytes(): number {
    return this.#adoptedBytes + this.#end
  }

  get isInGroup(): boolean {
    return this.#depth > 0
  }

  /** A group is open and has no record yet. */
  get isAtGroupStart(): boolean {
    return this.#depth > 0 && this.recordCount === this.#countBeforeGroup && this.#heldCount < 0
  }

  get previous(): number | null {
    return this.#previousTaken
  }

  chain(previous: number): void {
    assert(this.pendingBytes === 0, 'a chain begins at a frame')
    this.#previous = previous
    this.#previousTaken = previous
  }

  beginGroup(): void {
    if (this.#depth++ === 0) this.#emptyGroup()
  }

  #emptyGroup(): void {
    this.#groupCount = 0
    this.#countBeforeGroup = this.recordCount
    this.#groupFrame = -1
  }

  /** Copies the open group into an empty builder, where it is open too. */
  copyGroup(to: BatchBuilder): void {
    assert(this.#depth > 0 && this.#heldCount < 0 && this.#previous === null, 'only a plain open group is copied')
    to.beginGroup()
    if (this.#groupCount === 0) return
    const isCut = this.#groupFrame >= 0
    const from = isCut ? this.#groupFrame : this.#group - FRAME_HEAD_BYTES
    if (this.#end - from > to.buf.length) to.#replace(this.#end - from)
    to.#end = this.buf.copy(to.buf, 0, from, this.#end)
    to.#start = isCut ? this.#start - from : 0
    to.#flags = isCut ? this.#flags : 0
    to.#groupFrame = isCut ? 0 : -1
    to.#count = to.#groupCount = this.#groupCount
    to.#group = this.#group - from
    to.#last = this.#last - from
    to.recordCount = this.recordCount - this.#countBeforeGroup
  }

  /** Forgets the records of the open group, which stays open. */
  dropGroup(): void {
    if (this.#groupCount === 0) return
    if (this.#groupFrame < 0 && this.#count > this.#groupCount) {
      this.#end = this.#group
      this.#count -= this.#groupCount
    } else {
      const sealed = this.#groupFrame < 0 ? this.#start : this.#groupFrame
      if (sealed > 0) this.#keep(Buffer.from(this.buf.subarray(0, sealed)))
      this.#end = 0
    }
    this.recordCount = this.#countBeforeGroup
    this.#emptyGroup()
  }

  endGroup(): void {
    assert(this.#depth > 0, 'a group ends that was not begun')
    if (--this.#depth > 0 || !this.#followsLong) return
    // With other records in its last frame, the group would be copied to be sent (record-sorter.ts).
    this.#followsLong = false
    this.#setAside()
  }

  /** In a group: the records from now until `release` can be taken back. No frame is cut meanwhile. */
  hold(): void {
    assert(this.#depth > 0 && this.#heldCount < 0, 'records are held within a group, once')
    this.#heldCount = 0
    this.#endBefore = this.#end
    this.#lastBefore = this.#last
  }

  release(isKept: boolean): void {
    const count = this.#heldCount
    this.#heldCount = -1
    if (count === 0 || (isKept && this.#end - this.#start - FRAME_HEAD_BYTES <= this.#batchBytesMax)) return
    const held = isKept ? Buffer.from(this.buf.subarray(this.#endBefore || FRAME_HEAD_BYTES, this.#end)) : NOTHING
    this.#end = this.#endBefore
    this.#last = this.#lastBefore
    this.#count -= count
    this.#groupCount -= count
    this.recordCount -= count
    if (this.#groupCount > 0) this.buf[this.#last + 1]! &= ~FLAG_MORE_IN_GROUP
    // Kept records have outgrown the frame. Add them again, so that the frame is cut where needed.
    for (let i = 0, from = 0; from < held.length; i++) {
      const size = this.#heldSizes[i]!
      const at = this.reserve(size)
      from += held.copy(this.buf, at, from, from + size)
    }
  }

  /**
   * Makes room for the next record and counts it. Returns where its `size` bytes belong; all of them must be written.
   */
  reserve(size: number): number {
    assert(size <= RECORD_BYTES_MAX, 'a record exceeds its limit')
    if (this.#end === 0) this.#begin(size)
    if (this.#heldCount >= 0) this.#heldSizes[this.#heldCount++] = size
    else if (this.#count > 0 && this.#end - this.#start - FRAME_HEAD_BYTES + size > this.#batchBytesMax) this.#cut(size)
    const at = this.#end
    if (at + size > this.buf.length) this.#grow(at + size)
    if (this.#depth > 0) {
      if (this.#groupCount++ === 0) this.#group = at
      else this.buf[this.#last + 1]! |= FLAG_MORE_IN_GROUP
    }
    this.#last = at
    this.#end = at + size
    this.#count++
    this.recordCount++
    return at
  }

  /** Seals the open frame and returns the whole row. The bytes are valid until the next `reserve`. */
  take(): Buffer {
    if (this.#adopted.length === 0) return this.#takeRow()
    return Buffer.concat(this.takeAll())
  }

  /** As `take`, but returns several buffers to avoid large copies. The caller owns them. */
  takeAll(): Buffer[] {
    const rows = this.#adopted
    const last = this.#takeRow()
    this.#adopted = []
    this.#adoptedBytes = 0
    if (last.length > 0) rows.push(this.#release(last))
    return rows
  }

  #takeRow(): Buffer {
    assert(this.#depth === 0, 'a group must be ended before it is sent')
    const row = this.#end === 0 ? NOTHING : this.buf.subarray(0, this.#end)
    if (this.#end > 0) this.#seal(this.#end, this.#count, 0)
    this.#previousTaken = this.#previous
    this.#clear()
    return row
  }

  /**
   * Removes and returns the sealed frames, even in the middle of a group. The open frame stays. The caller owns the
   * result.
   */
  takeSealed(): Buffer {
    assert(
      this.#previous === null && this.#adopted.length === 0,
      'parts are taken only where nothing follows from them',
    )
    if (this.#end === 0 || this.#start === 0) return NOTHING
    const sealed = this.#start
    const row = Buffer.from(this.buf.subarray(0, sealed))
    this.buf.copyWithin(0, sealed, this.#end)
    this.#start = 0
    this.#end -= sealed
    this.#last -= sealed
    this.#group -= sealed
    if (this.#groupFrame > 0) this.#groupFrame = 0
    return row
  }

  /** Appends frames that another builder has sealed, and takes ownership of them. */
  adopt(rows: readonly Buffer[]): void {
    assert(this.#depth === 0, 'frames stand outside of groups')
    this.#setAside()
    for (const row of rows) {
      if (this.#previous !== null) this.#previous = chainFrames(row, this.#previous)
      this.recordCount += countRecords(row)
      this.#keep(row)
    }
  }

  /** Appends a frame that was built in steps. In a group it must be the first frame, and it is flagged `continued`. */
  adoptLong(long: LongFrame): void {
    this.#setAside()
    const {frame, crc} = long.seal(this.#previous, this.#depth > 0 ? FRAME_CONTINUED : 0)
    this.#followsLong = this.#depth > 0
    if (this.#previous !== null) this.#previous = crc
    this.recordCount++
    this.#keep(frame)
  }

  /** Seals the open frame and moves the row to `#adopted`, so that other frames can follow it. */
  #setAside(): void {
    if (this.#end === 0) return
    this.#seal(this.#end, this.#count, 0)
    this.#keep(this.#release(this.buf.subarray(0, this.#end)))
    this.#end = 0
  }

  /** Returns the row for a new owner. A buffer that is too large to reuse is given away, which saves the copy. */
  #release(row: Buffer): Buffer {
    if (row.length <= RECORD_WRITER_KEEP_BYTES_MAX) return Buffer.from(row)
    this.#replace(INITIAL_BYTES)
    return row
  }

  #keep(row: Buffer): void {
    this.#adopted.push(row)
    this.#adoptedBytes += row.length
  }

  /** Discards everything added since the last `take()`, including an unfinished group. */
  reset(): void {
    this.#previous = this.#previousTaken
    this.#depth = 0
    this.#followsLong = false
    this.#adopted = []
    this.#adoptedBytes = 0
    this.#clear()
  }

  #clear(): void {
    this.#end = 0
    this.recordCount = 0
  }

  /** Allocates room for the first record before it opens the frame, because readers reject an empty frame. */
  #begin(size: number): void {
    if (this.buf.length > RECORD_WRITER_KEEP_BYTES_MAX) this.#replace(INITIAL_BYTES)
    if (FRAME_HEAD_BYTES + size > this.buf.length) this.#grow(FRAME_HEAD_BYTES + size)
    this.#openFrame(0, this.#followsLong ? FRAME_CONTINUATION : 0)
  }

  /** The caller makes room for the head, together with the room for the first record. */
  #openFrame(at: number, flags: number): void {
    this.#start = at
    this.#end = at + FRAME_HEAD_BYTES
    this.#count = 0
    this.#flags = flags
  }

  #seal(end: number, count: number, flags: number): void {
    const crc = sealFrame(this.buf, this.#start, end, count, this.#flags | flags, this.#previous)
    if (this.#previous !== null) this.#previous = crc
  }

  /** Closes the open frame because a record of `size` bytes does not fit. */
  #cut(size: number): void {
    if (this.#end + 2 * FRAME_HEAD_BYTES + size > this.buf.length) this.#grow(this.#end + 2 * FRAME_HEAD_BYTES + size)
    const isInGroup = this.#depth > 0 && this.#groupCount > 0
    if (!isInGroup) {
      this.#seal(this.#end, this.#count, 0)
      this.#openFrame(this.#end, 0)
      return
    }
    if (this.#group > this.#start + FRAME_HEAD_BYTES) {
      this.#cutBeforeGroup()
      if (this.#end - this.#start - FRAME_HEAD_BYTES + size <= this.#batchBytesMax) return
    }
    this.buf[this.#last + 1]! |= FLAG_MORE_IN_GROUP
    if (this.#groupFrame < 0) this.#groupFrame = this.#start
    this.#seal(this.#end, this.#count, FRAME_CONTINUED)
    this.#openFrame(this.#end, FRAME_CONTINUATION)
    this.#groupCount = 0
  }

  #cutBeforeGroup(): void {
    const group = this.#group
    const end = this.#end + FRAME_HEAD_BYTES
    if (end > this.buf.length) this.#grow(end)
    this.buf.copyWithin(group + FRAME_HEAD_BYTES, group, this.#end)
    this.#seal(group, this.#count - this.#groupCount, 0)
    this.#openFrame(group, 0)
    this.#count = this.#groupCount
    this.#group += FRAME_HEAD_BYTES
    this.#last += FRAME_HEAD_BYTES
    this.#end = end
  }

  #grow(bytes: number): void {
    const old = this.buf
    this.#replace(Math.max(bytes, Math.min(2 * old.length, old.length + GROW_BYTES_MAX)))
    old.copy(this.buf, 0, 0, this.#end)
  }

  #replace(bytes: number): void {
    this.buf = Buffer.allocUnsafeSlow(bytes)
    this.view = new DataView(this.buf.buffer)
  }
}
