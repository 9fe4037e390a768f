/**
 * Takes the records of a half-done change out of a writer, before any replica or log gets them. The other records of
 * the turn stay.
 */
import {assert} from '../../../base/assert.ts'
import {RecordCursor, walkSealed, type RecordWriter} from '../../../record/codec.ts'

/** `lastSeqs` has, for each bucket, the seq of the last record to keep. No group may be open in the writer. */
export function dropRecords(writer: RecordWriter, lastSeqs: ReadonlyMap<number, number>): void {
  const cursor = new RecordCursor()
  let isInGroup = false
  const visit = ({bucket, seq, isGroupEnd}: RecordCursor): void => {
    if (!isInGroup) writer.beginGroup()
    if (seq <= (lastSeqs.get(bucket) ?? Infinity)) writer.copy(cursor)
    isInGroup = !isGroupEnd
    if (isGroupEnd) writer.endGroup()
  }
  for (const row of writer.frames()) assert(walkSealed(row, cursor, visit) === null, 'the records of a turn are whole')
  if (isInGroup) writer.endGroup()
}
