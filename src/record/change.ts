/**
 * One change of one key, as an object with the fields of a record (op.ts). A serving node fills and applies it, and
 * `RecordWriter` encodes it. Replay fills it from a record and applies it in the same way.
 *
 * Hot path: these objects are reused, so that a change allocates nothing. The code that fills one owns it, and nothing
 * else runs until `apply` ends. Only the fields that the op uses are read, and the others may hold anything. The
 * constructor gives each field its final kind of value (small integer, double, Buffer), so that V8 never changes the
 * hidden class: `npm run bench`.
 */
import {NO_EXPIRY} from './layout.ts'
import type {RecordCursor} from './cursor.ts'

const NOTHING = Buffer.alloc(0)

export class Change {
  op = 0
  /** The key's type (PART_TYPES), in ops of parts. */
  type = 0
  bucket = 0
  /** The bucket's epoch and seq. They are set when the change is recorded. */
  epoch = Number.NaN
  seq = Number.NaN
  /** Unix ms. Also set when the change is recorded. */
  time = Number.NaN

  /** The key's hash and node in the keyspace that is changed; node 0: the key is missing. Neither is in the record. */
  hash = 0
  node = 0

  key: Buffer = NOTHING
  keyOff = 0
  keyLen = 0
  /** A hash's field; a part of a key of another type. */
  part: Buffer = NOTHING
  partOff = 0
  partLen = 0
  value: Buffer = NOTHING
  valueOff = 0
  valueLen = 0
  /** When the key or part expires, Unix ms; or NO_EXPIRY. */
  at = NO_EXPIRY

  /**
   * These setters store the buffer only if it differs, which is rare, because each pointer store costs a V8 write
   * barrier.
   */
  setKey(bytes: Buffer, off: number, len: number): void {
    if (this.key !== bytes) this.key = bytes
    this.keyOff = off
    this.keyLen = len
  }

  setPart(bytes: Buffer, off: number, len: number): void {
    if (this.part !== bytes) this.part = bytes
    this.partOff = off
    this.partLen = len
  }

  setValue(bytes: Buffer, off: number, len: number): void {
    if (this.value !== bytes) this.value = bytes
    this.valueOff = off
    this.valueLen = len
  }

  /** Fills this change from the cursor's current record. */
  read(record: RecordCursor): void {
    this.readPart(record)
    this.bucket = record.bucket
    this.epoch = record.epoch
    this.seq = record.seq
    this.time = record.time
    this.setKey(record.buf, record.keyOff, record.keyLen)
  }

  /** As `read`, but keeps this change's key, bucket, epoch, seq and time. */
  readPart(record: RecordCursor): void {
    this.op = record.op
    this.type = record.type
    this.setPart(record.buf, record.fieldOff, record.fieldLen)
    this.setValue(record.buf, record.valueOff, record.valueLen)
    this.at = record.expireAt
  }

  /** Drops the references to the buffers, which could otherwise keep a large buffer alive. */
  letGo(): void {
    this.key = NOTHING
    this.part = NOTHING
    this.value = NOTHING
  }
}
