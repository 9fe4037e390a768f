/** Iterates over the records or lines of a log entry. The code that writes, indexes and checks logs all uses it. */
import {walkFrames} from '../record/codec.ts'
import {decodeLogLines, LOG_SNAPSHOT, LOG_NOTE, LOG_RECORDS} from '../record/log-entry.ts'
import type {LogLine} from '../record/log-entry.ts'
import type {RecordCursor} from '../record/codec.ts'

export interface EntryVisitor {
  /** A record of a RECORDS or SNAPSHOT entry (`kind`). It covers `count` changes, starting at `seq`. */
  record(kind: number, bucket: number, epoch: number, seq: number, count: number): void
  /** A line of SNAPSHOT_BEGIN, SNAPSHOT_END or EPOCH. */
  line(kind: number, line: LogLine): void
}

/** Returns a description of the body's fault, or null. The visitor has already seen everything before the fault. */
export function walkEntry(kind: number, body: Buffer, cursor: RecordCursor, visitor: EntryVisitor): string | null {
  if (kind === LOG_NOTE) return null
  if (kind === LOG_RECORDS || kind === LOG_SNAPSHOT) {
    return walkFrames(body, cursor, ({bucket, epoch, firstSeq, changes}) =>
      visitor.record(kind, bucket, epoch, firstSeq, changes),
    )
  }
  const lines = decodeLogLines(body)
  if (lines === null) return 'the entry does not consist of lines'
  for (const line of lines) visitor.line(kind, line)
  return null
}
