/**
 * The last record of a savefile that a master of a spread database has written for SAVE. Files of one moment have the
 * same id in it. Like a flush's mark it deletes a reserved name, and so changes nothing.
 */
import {isReceiptKey, receiptKey} from '../base/receipt-key.ts'
import {Change} from './change.ts'
import {OP_DELETE} from './op.ts'
import type {RecordCursor} from './cursor.ts'

export function saveMark(saveId: string, bucket: number): Change {
  const [change, name] = [new Change(), receiptKey(0, `${saveId}:0`)]
  change.op = OP_DELETE
  change.bucket = bucket
  change.setKey(name, 0, name.length)
  return change
}

/** Undefined if the record is no such mark. */
export function saveIdIn({op, buf, keyOff, keyLen}: RecordCursor): string | undefined {
  if (op !== OP_DELETE || !isReceiptKey(buf, keyOff, keyLen)) return undefined
  return /\{0\}([0-9a-f]{16}):0$/.exec(buf.toString('latin1', keyOff, keyOff + keyLen))?.[1]
}
