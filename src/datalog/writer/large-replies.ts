/**
 * Takes large replies out of the RECEIPT records that go to a log. Otherwise each GETEX or LPOP would write its whole
 * value to every disk again. The receipt stays, so the request never runs twice, and the copies in memory keep the
 * reply.
 *
 * Hot path: every entry of a log passes here, so only the lengths of its records are read.
 */
import {LOGGED_REPLY_BYTES_MAX} from '../../constants.ts'
import {FRAME_CONTINUATION, FRAME_HEAD_BYTES, frameEnd, frameFlags, sealFrame} from '../../record/batch.ts'
import {FLAG_EXPIRE_AT, FLAG_FIELD, FLAG_VALUE, RECORD_HEAD_BYTES} from '../../record/layout.ts'
import {OP_RECEIPT} from '../../record/op.ts'
import {RECEIPT_HEAD_BYTES, repliesUpTo} from '../../record/receipt.ts'
import {intentKind} from '../../record/intent.ts'

const LENGTH_BYTES = 4
const KEY_LENGTH_OFF = RECORD_HEAD_BYTES - LENGTH_BYTES

/** `rows`: see record/frames/frame-rows.ts. They are not changed, and only frames with a large receipt are copied. */
export function withoutLargeReplies(rows: readonly Buffer[]): readonly Buffer[] {
  return rows.some(({length}) => length > LOGGED_REPLY_BYTES_MAX) ? rows.flatMap(shortenRow) : rows
}

function shortenRow(row: Buffer): Buffer[] {
  const pieces: Buffer[] = []
  let from = 0
  for (let at = 0; at < row.length; at = frameEnd(row, at)) {
    // A receipt ends its group, so a frame whose group continues has none. A chained frame must keep its CRC.
    const frame = (frameFlags(row, at) & ~FRAME_CONTINUATION) === 0 ? shortenFrame(row, at) : null
    if (frame === null) continue
    pieces.push(row.subarray(from, at), frame)
    from = frameEnd(row, at)
  }
  return from === 0 ? [row] : [...pieces, row.subarray(from)].filter(({length}) => length > 0)
}

/** Null: the frame has no large reply. */
function shortenFrame(row: Buffer, start: number): Buffer | null {
  const pieces: Buffer[] = []
  const end = frameEnd(row, start)
  let [from, count] = [start, 0]
  for (let at = start + FRAME_HEAD_BYTES, next; at < end; at = next, count++) {
    next = recordEnd(row, at)
    if (row[at] !== OP_RECEIPT || next - at <= LOGGED_REPLY_BYTES_MAX) continue
    if (intentKind(row, at + RECORD_HEAD_BYTES + LENGTH_BYTES) !== undefined) continue
    const record = shortenReceipt(row.subarray(at, next))
    if (record === null) continue
    pieces.push(row.subarray(from, at), record)
    from = next
  }
  if (from === start) return null
  const frame = Buffer.concat([...pieces, row.subarray(from, end)])
  sealFrame(frame, 0, frame.length, count, frameFlags(row, start), null)
  return frame
}

function shortenReceipt(record: Buffer): Buffer | null {
  const valueOff = record.length - record.readUInt32LE(RECORD_HEAD_BYTES)
  const replies = repliesUpTo(record.subarray(valueOff + RECEIPT_HEAD_BYTES), LOGGED_REPLY_BYTES_MAX)
  if (replies.length === 1) return null
  const shorter = Buffer.concat([record.subarray(0, valueOff + RECEIPT_HEAD_BYTES), ...replies])
  shorter.writeUInt32LE(shorter.length - valueOff, RECORD_HEAD_BYTES)
  return shorter
}

function recordEnd(row: Buffer, at: number): number {
  const flags = row[at + 1]!
  let lengthAt = at + KEY_LENGTH_OFF
  let bytes = row.readUInt32LE(lengthAt)
  if (flags & FLAG_FIELD) bytes += row.readUInt32LE((lengthAt += LENGTH_BYTES))
  if (flags & FLAG_VALUE) bytes += row.readUInt32LE((lengthAt += LENGTH_BYTES))
  return lengthAt + LENGTH_BYTES + (flags & FLAG_EXPIRE_AT ? 8 : 0) + bytes
}
