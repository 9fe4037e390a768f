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
import type {LongFrame} from './frames/long-frame.ts'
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

/** The record's flags: those that its op requires, and the optional ones whose fields the change has. */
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

  /** `batchBytesMax`: the limit of one batch's records, for tests. Readers accept no more than the default. */
  constructor(batchBytesMax = RECORD_BATCH_BYTES_MAX) {
    this.#batch = new BatchBuilder(batchBytesMax)
  }

  /**
   * Chains the frames from now on: each names the crc of the one before it. The first names `previous`, which is the
   * CRC of a file header or of the last frame.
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
   * The bytes that `frame()` would return now; 0 if nothing is pending. Above RECORD_BATCH_BYTES_MAX the caller should
   * take them.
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

  /** Copies the open group into an empty writer, where it is open too. Not allowed on a chained writer. */
  copyGroup(to = new RecordWriter()): RecordWriter {
    this.#batch.copyGroup(to.#batch)
    return to
  }

  /** Forgets the records of the open group, which stays open. */
  dropGroup(): void {
    this.#batch.dropGroup()
  }

  /** Only in a group. The records written from now on are tentative: `release` keeps or drops them. */
  hold(): void {
    this.#batch.hold()
  }

  release(isKept: boolean): void {
    this.#batch.release(isKept)
  }

  /**
   * Seals and returns the pending records: one frame, or several back to back if they exceed the limit; empty if
   * nothing is pending. The bytes are valid only until the next record is written. A caller that keeps them longer, in
   * a queue or in a socket that has not yet sent them, must copy them.
   */
  frame(): Buffer {
    return this.#batch.take()
  }

  /** As `frame()`, but may return several buffers, so that nothing large is copied. The caller owns them. */
  frames(): Buffer[] {
    return this.#batch.takeAll()
  }

  /**
   * Removes and returns the sealed frames, even in the middle of a group. The caller owns the result. Not allowed on a
   * chained writer.
   */
  takeSealed(): Buffer {
    return this.#batch.takeSealed()
  }

  /**
   * Appends frames that an unchained writer has sealed, and takes ownership of them. A chained writer links them into
   * its chain. Not allowed within a group.
   */
  adopt(frames: readonly Buffer[]): void {
    this.#batch.adopt(frames)
  }

  /** As `adopt`, for a frame with one record that is too large to be written in one step. */
  adoptLong(frame: LongFrame): void {
    this.#batch.adoptLong(frame)
  }

  /**
   * As `write`, for a change whose value is already in `frame`. The record may begin a group, and another record must
   * then follow in that group. Later in a group the frame cannot be used, and the value is copied again.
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

  /** Discards everything written since the last `frame()`, including an unfinished group. The chain is rewound too. */
  reset(): void {
    this.#batch.reset()
  }

  /**
   * Appends the record of a change. The op determines which fields are read. For PART_CUT, an empty bound is left out.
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

  /** Appends a CLEAR record, which empties the bucket. */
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
   * Appends the cursor's current record, with `epoch` as its epoch. Whether it is part of a group depends on this
   * writer's open group, not on the source.
   */
  copy(cursor: RecordCursor, epoch = cursor.epoch): void {
    const at = this.append(cursor.buf, cursor.recordOff, cursor.recordEnd)
    this.#batch.view.setUint32(at + 4, epoch, true)
  }

  /** Appends the encoded record at `off..end`. Returns its offset in the writer's buffer. */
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
