/**
 * Encodes records. Hot path: every write command ends here, so a record is built from the fields of a reused change
 * (change.ts), with no object or view per record. `node test/record/bench.ts` measures it. layout.ts describes the
 * bytes, and batch-builder.ts the batches and groups.
 *
 * Invalid input, such as a range outside its buffer or a number too large for its field, is a bug in kv and throws
 * AssertionError.
 */
import {
  BUCKET_COUNT,
  EPOCH_MAX,
  KEY_BYTES_MAX,
  RECORD_BATCH_BYTES_MAX,
  SEQ_MAX,
  TIME_MS_MAX,
  VALUE_BYTES_MAX,
} from '../constants.ts'
import {assert} from '../base/assert.ts'
import {copyBytes} from '../base/bytes.ts'
import {FRAME_HEAD_BYTES} from './batch.ts'
import {BatchBuilder} from './batch-builder.ts'
import {Change} from './change.ts'
import type {RecordCursor} from './cursor.ts'
import type {LongFrame} from './long-frame.ts'
import {
  FLAG_EXPIRE_AT,
  FLAG_FIELD,
  FLAG_MORE_IN_GROUP,
  FLAG_VALUE,
  NO_EXPIRY,
  OP_SHAPE_MAY,
  OP_SHAPE_MUST,
  RECORD_HEAD_BYTES,
  TYPE_MAX,
  TYPE_SHIFT,
} from './layout.ts'
import {OP_CLEAR, OP_PARTS, OP_PART_CUT, isPartOp} from './op.ts'

const TWO_32 = 2 ** 32

function checkBytes(buf: Buffer, off: number, len: number, lenMax: number): void {
  assert(off >= 0 && len >= 0 && off + len <= buf.length, 'the bytes of a record must lie in their buffer')
  assert(len <= lenMax, 'key, field or value exceeds its limit')
}

/** What the record has: what its op must have, and what it may have and is there. */
function flagsOf({op, type, at, partLen, valueLen}: Change): number {
  let flags = OP_SHAPE_MUST[op]!
  if (at !== NO_EXPIRY) flags |= OP_SHAPE_MAY[op]! & FLAG_EXPIRE_AT
  if (!isPartOp(op)) return op === OP_PARTS ? flags | (type << TYPE_SHIFT) : flags
  assert(type > 0 && type <= TYPE_MAX, 'a type has four bits')
  if (op === OP_PART_CUT) flags |= (partLen > 0 ? FLAG_FIELD : 0) | (valueLen > 0 ? FLAG_VALUE : 0)
  return flags | (type << TYPE_SHIFT)
}

function isIntegerUpTo(n: number, max: number): boolean {
  return n >= 0 && n <= max && Math.floor(n) === n
}

export class RecordWriter {
  readonly #batch: BatchBuilder

  /** `batchBytesMax`: limit of one batch's records, for tests; a reader takes no more than the default. */
  constructor(batchBytesMax = RECORD_BATCH_BYTES_MAX) {
    this.#batch = new BatchBuilder(batchBytesMax)
  }

  /**
   * Frames from now on name the one before them; the first names `previous` (a file header's CRC, the last frame's).
   */
  chain(previous: number): void {
    this.#batch.chain(previous)
  }

  /** The crc of the last frame that was taken, from which a chain goes on; null without a chain. */
  get previous(): number | null {
    return this.#batch.previous
  }

  /** Records written since the last `frame()`. */
  get recordCount(): number {
    return this.#batch.recordCount
  }

  /**
   * Bytes that `frame()` would give now, 0 if nothing is pending. Past RECORD_BATCH_BYTES_MAX it is time to take them.
   */
  get pendingBytes(): number {
    return this.#batch.pendingBytes
  }

  /**
   * All records up to the matching `endGroup()` are applied as a whole or not at all. Groups nest; the outermost
   * counts.
   */
  beginGroup(): void {
    this.#batch.beginGroup()
  }

  endGroup(): void {
    this.#batch.endGroup()
  }

  /** Copies the open group into an empty writer, where it is open too. Not on a chain. */
  copyGroup(to = new RecordWriter()): RecordWriter {
    this.#batch.copyGroup(to.#batch)
    return to
  }

  /** Forgets the records of the open group, which stays open. */
  dropGroup(): void {
    this.#batch.dropGroup()
  }

  /** In a group: the records from now until `release` are dropped, unless that keeps them. */
  hold(): void {
    this.#batch.hold()
  }

  release(isKept: boolean): void {
    this.#batch.release(isKept)
  }

  /**
   * Seals what is pending and gives it: one frame, or several back to back if the limit was passed; empty if nothing is
   * pending. The bytes are the caller's only until the next record is written: who keeps them longer (a socket that has
   * not yet sent them, a queue) copies them.
   */
  frame(): Buffer {
    return this.#batch.take()
  }

  /**
   * As `frame()`, in several pieces if there is much: nothing large is copied, and the bytes are the caller's for good.
   */
  frames(): Buffer[] {
    return this.#batch.takeAll()
  }

  /**
   * Gives what is sealed already, in the middle of a group too, and forgets it. The caller's for good. Not on a chain.
   */
  takeSealed(): Buffer {
    return this.#batch.takeSealed()
  }

  /**
   * Appends frames that an unchained writer sealed; on a chain they become links of it. Not within a group. They are
   * ours now.
   */
  adopt(frames: readonly Buffer[]): void {
    this.#batch.adopt(frames)
  }

  /** As `adopt`, of a frame with one record that is too large to be written in one go. */
  adoptLong(frame: LongFrame): void {
    this.#batch.adoptLong(frame)
  }

  /**
   * As `write`, of a change whose value is already in `frame`. It may begin a group, and then another record must
   * follow in that. Later in a group the frame is of no use, and the value is copied again.
   */
  writeLong(change: Change, frame: LongFrame): void {
    const {isInGroup, isAtGroupStart} = this.#batch
    if (isInGroup && !isAtGroupStart) return this.write(change)
    const {valueLen} = change
    const empty = new RecordWriter()
    change.valueLen = 0
    empty.write(change)
    change.valueLen = valueLen
    const head = empty.frame()
    if (isInGroup) head[FRAME_HEAD_BYTES + 1]! |= FLAG_MORE_IN_GROUP
    frame.finish(head)
    this.adoptLong(frame)
  }

  /** Forgets what was written since the last `frame()`, an unfinished group too. A chain stands where that left it. */
  reset(): void {
    this.#batch.reset()
  }

  /**
   * Appends the record of a change: its op says which of its fields are read. Of a cut, an end without bytes is left
   * out.
   */
  write(change: Change): void {
    const {op, at} = change
    const flags = flagsOf(change)
    const keyLen = op === OP_CLEAR ? 0 : change.keyLen
    const partLen = (flags & FLAG_FIELD) === 0 ? 0 : change.partLen
    const valueLen = (flags & FLAG_VALUE) === 0 ? 0 : change.valueLen
    checkBytes(change.key, change.keyOff, keyLen, KEY_BYTES_MAX)
    let size = RECORD_HEAD_BYTES + keyLen + partLen + valueLen
    if ((flags & FLAG_FIELD) !== 0) {
      checkBytes(change.part, change.partOff, partLen, KEY_BYTES_MAX)
      size += 4
    }
    if ((flags & FLAG_VALUE) !== 0) {
      checkBytes(change.value, change.valueOff, valueLen, VALUE_BYTES_MAX)
      size += 4
    }
    if ((flags & FLAG_EXPIRE_AT) !== 0) {
      assert(Number.isSafeInteger(at), 'an expiry is an integer of ms')
      size += 8
    }
    let p = this.#head(change, op | (flags << 8), keyLen, size)
    const {buf, view} = this.#batch
    if ((flags & FLAG_FIELD) !== 0) {
      view.setUint32(p, partLen, true)
      p += 4
    }
    if ((flags & FLAG_VALUE) !== 0) {
      view.setUint32(p, valueLen, true)
      p += 4
    }
    if ((flags & FLAG_EXPIRE_AT) !== 0) {
      view.setUint32(p, at, true)
      view.setInt32(p + 4, Math.floor(at / TWO_32), true)
      p += 8
    }
    if (keyLen > 0) copyBytes(buf, view, p, change.key, change.keyOff, keyLen)
    if (partLen > 0) copyBytes(buf, view, p + keyLen, change.part, change.partOff, partLen)
    if (valueLen > 0) copyBytes(buf, view, p + keyLen + partLen, change.value, change.valueOff, valueLen)
  }

  /** Appends the record that the bucket is empty. */
  clear(bucket: number, epoch: number, seq: number, time: number): void {
    const change = new Change()
    change.op = OP_CLEAR
    change.bucket = bucket
    change.epoch = epoch
    change.seq = seq
    change.time = time
    this.write(change)
  }

  /**
   * Appends the record at which a cursor stands, as it is but for its epoch. Whether it is part of a group is decided
   * here, not there.
   */
  copy(cursor: RecordCursor, epoch = cursor.epoch): void {
    const at = this.append(cursor.buf, cursor.recordOff, cursor.recordEnd)
    this.#batch.view.setUint32(at + 4, epoch, true)
  }

  /** Appends a record that is written already: the bytes at `off..end`. Returns where it lies now. */
  append(bytes: Buffer, off = 0, end = bytes.length): number {
    const size = end - off
    const at = this.#batch.reserve(size)
    copyBytes(this.#batch.buf, this.#batch.view, at, bytes, off, size)
    this.#batch.buf[at + 1]! &= ~FLAG_MORE_IN_GROUP
    return at
  }

  /**
   * Writes the head of a record of `size` bytes that begins with `opAndFlags`; returns where the optional lengths
   * belong.
   */
  #head({bucket, epoch, seq, time}: Change, opAndFlags: number, keyLen: number, size: number): number {
    assert(isIntegerUpTo(bucket, BUCKET_COUNT - 1), 'no such bucket')
    assert(isIntegerUpTo(epoch, EPOCH_MAX), 'an epoch has 32 bits')
    assert(isIntegerUpTo(seq, SEQ_MAX), 'a seq is an integer of 48 bits')
    assert(isIntegerUpTo(time, TIME_MS_MAX), 'a time is an integer of 48 bits')
    const at = this.#batch.reserve(size)
    const {view} = this.#batch
    view.setUint32(at, opAndFlags | (bucket << 16), true)
    view.setUint32(at + 4, epoch, true)
    view.setUint32(at + 8, seq, true)
    view.setUint16(at + 12, seq / TWO_32, true)
    view.setUint32(at + 14, time, true)
    view.setUint16(at + 18, time / TWO_32, true)
    view.setUint32(at + 20, keyLen, true)
    return at + RECORD_HEAD_BYTES
  }
}
