/** Changes a record's bytes without encoding it again (layout.ts). */
import {RECORD_HEAD_BYTES} from './layout.ts'
import {OP_DELETE} from './op.ts'
import type {RecordCursor} from './cursor.ts'

const BUCKET_AT = 2
const KEY_LENGTH_AT = 20
const NO_PREFIX: Buffer = Buffer.alloc(0)

/** The record that deletes this record's key, or the key of that name after a prefix, in another bucket. */
export function deletionOf(cursor: RecordCursor, prefix = NO_PREFIX, bucket = cursor.bucket): Buffer {
  const {buf, recordOff, keyOff, keyLen} = cursor
  const record = Buffer.concat([
    buf.subarray(recordOff, recordOff + RECORD_HEAD_BYTES),
    prefix,
    buf.subarray(keyOff, keyOff + keyLen),
  ])
  record.writeUInt16LE(OP_DELETE)
  record.writeUInt16LE(bucket, BUCKET_AT)
  record.writeUInt32LE(prefix.length + keyLen, KEY_LENGTH_AT)
  return record
}

/**
 * Removes the first bytes of the record's key in place, and gives it another bucket. Returns where the record now
 * begins.
 */
export function dropPrefix({buf, recordOff, keyOff, keyLen}: RecordCursor, bytes: number, bucket: number): number {
  const off = recordOff + bytes
  buf.copyWithin(off, recordOff, keyOff)
  buf.writeUInt16LE(bucket, off + BUCKET_AT)
  buf.writeUInt32LE(keyLen - bytes, off + KEY_LENGTH_AT)
  return off
}
