/**
 * A flush of many buckets reaches each of them at another moment. So its group of records in each bucket begins with a
 * *mark*: the DELETE of a reserved name that has the flush's id. No such key exists, so the record changes nothing.
 */
import {receiptKey} from '../base/receipt-key.ts'
import {Change} from './change.ts'
import {RECORD_HEAD_BYTES} from './layout.ts'
import {OP_DELETE} from './op.ts'

export const LEVEL_FLUSH_MARKS = 9

export function isFlushId(text: string): boolean {
  return /^[0-9a-f]{16}$/.test(text)
}

export function markName(flushId: string): Buffer {
  return receiptKey(0, `${flushId}:1`)
}

export function flushMark(flushId: string, bucket: number): Change {
  const [change, name] = [new Change(), markName(flushId)]
  change.op = OP_DELETE
  change.bucket = bucket
  change.setKey(name, 0, name.length)
  return change
}

/** True if the record at `off..end` is the mark with this name. */
export function isMark(name: Buffer, buf: Buffer, off: number, end: number): boolean {
  return buf[off] === OP_DELETE && name.compare(buf, off + RECORD_HEAD_BYTES, end) === 0
}
