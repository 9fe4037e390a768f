/**
 * A flush of many buckets reaches each of them at another moment. So its group of records in each bucket begins with a
 * *mark*: the DELETE of a reserved name that has the flush's id. No such key exists, so the record changes nothing.
 *
 * The drop of an index deletes its documents one by one, while clients go on writing. So from LEVEL_10 on each of its
 * DELETEs follows a mark. An undo begins its own groups with marks too, by which it counts its keys.
 */
import {receiptKey} from '../base/receipt-key.ts'
import {sha1} from '../base/native/sha1.ts'
import {Change} from './change.ts'
import {RECORD_HEAD_BYTES} from './layout.ts'
import {OP_DELETE} from './op.ts'

export function isFlushId(text: string): boolean {
  return /^[0-9a-f]{16}$/.test(text)
}

/** The flush id of the drop of this index. A drop that is repeated after a failure has the same one. */
export function dropIdOf(indexId: string): string {
  return sha1(indexId).slice(0, 16)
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
