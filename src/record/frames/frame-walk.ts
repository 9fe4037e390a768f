/**
 * Iterates over the records of a body that consists of complete frames and groups, such as a message between nodes or a
 * log entry. A caller that must validate everything before it applies anything uses `checkFrame` instead.
 */
import {FRAME_HEAD_BYTES, frameEnd, readFrame} from '../batch.ts'
import type {RecordCursor} from '../cursor.ts'

const GROUP_CUT = 'a group of records is incomplete'

/**
 * Calls `visit` at each record, in order. Returns a description of the fault in the body, or null. The records before a
 * fault have been visited.
 */
export function walkFrames(body: Buffer, cursor: RecordCursor, visit: (cursor: RecordCursor) => void): string | null {
  let isGroupOpen = false
  for (let off = 0; off < body.length;) {
    const verdict = readFrame(body, off, body.length)
    if (verdict.kind === 'need') return 'the last batch is cut'
    if (verdict.kind === 'bad') return verdict.fault.words
    const {frame} = verdict
    if (frame.isContinuation !== isGroupOpen) return GROUP_CUT
    cursor.openFrame(body, frame)
    let isGroupEnd = true
    while (cursor.next()) {
      isGroupEnd = cursor.isGroupEnd
      visit(cursor)
    }
    if (cursor.fault !== null) return cursor.fault.words
    if (isGroupEnd === frame.isContinued) return GROUP_CUT
    isGroupOpen = frame.isContinued
    off = frame.end
  }
  return isGroupOpen ? GROUP_CUT : null
}

/**
 * As `walkFrames`, for the frames in `row[from, to)`, which this process has sealed or checked itself. Their CRCs are
 * not checked again.
 */
export function walkSealed(
  row: Buffer,
  cursor: RecordCursor,
  visit: (cursor: RecordCursor) => void,
  from = 0,
  to = row.length,
): string | null {
  for (let off = from; off < to; off = frameEnd(row, off)) {
    cursor.open(row, off + FRAME_HEAD_BYTES, frameEnd(row, off))
    while (cursor.next()) visit(cursor)
    if (cursor.fault !== null) return cursor.fault.words
  }
  return null
}
