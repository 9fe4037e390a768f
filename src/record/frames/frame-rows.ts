/**
 * A row is a buffer of whole frames that this process sealed or checked. A large group is kept as a list of rows,
 * because joining them would copy up to 1 GB in one turn. The functions here read frame heads, and as few records as
 * they can.
 */
import {FRAME_CONTINUED, FRAME_HEAD_BYTES, frameEnd, frameFlags} from '../batch.ts'
import type {RecordCursor} from '../cursor.ts'

/** Called for `count` consecutive changes of one bucket. The cursor is at the record with the first of them. */
export type SpanVisitor = (first: RecordCursor, count: number) => void

export function bytesOf(rows: readonly Buffer[]): number {
  let bytes = 0
  for (const {length} of rows) bytes += length
  return bytes
}

/** One buffer with all rows. A single row is not copied. */
export function joinRows(rows: readonly Buffer[]): Buffer {
  return rows.length === 1 ? rows[0]! : Buffer.concat(rows)
}

/** Views of the frames, in runs. A run ends with the first frame whose last group is complete. */
export function runsOf(rows: readonly Buffer[]): Buffer[][] {
  const runs: Buffer[][] = []
  let run: Buffer[] = []
  for (const row of rows) {
    for (let at = 0; at < row.length; at = frameEnd(row, at)) {
      run.push(row.subarray(at, frameEnd(row, at)))
      if ((frameFlags(row, at) & FRAME_CONTINUED) !== 0) continue
      runs.push(run)
      run = []
    }
  }
  return runs
}

/**
 * Visits the changes in a run. A bucket's seqs have no gaps. So if a frame of n records begins at seq s, and the next
 * frame begins at s + n of the same bucket, all n records belong to that bucket and one call covers them. Returns a
 * description of the fault, or null.
 *
 * A record of PARTS takes several seqs, and could hide records of another bucket. So a group over several buckets never
 * has one (`RecordFeed.beginParts`).
 */
export function walkSpans(run: readonly Buffer[], cursor: RecordCursor, visit: SpanVisitor): string | null {
  for (const [i, frame] of run.entries()) {
    const count = frame.readUInt32LE(8)
    const next = run[i + 1]
    const hasNext = next !== undefined && openFirst(cursor, next)
    const {bucket, epoch, firstSeq} = cursor
    if (!openFirst(cursor, frame)) return cursor.fault?.words ?? 'a batch is empty'
    if (hasNext && cursor.bucket === bucket && cursor.epoch === epoch && cursor.firstSeq + count === firstSeq) {
      visit(cursor, count)
      continue
    }
    do visit(cursor, cursor.changes)
    while (cursor.next())
    if (cursor.fault !== null) return cursor.fault.words
  }
  return null
}

function openFirst(cursor: RecordCursor, frame: Buffer): boolean {
  cursor.open(frame, FRAME_HEAD_BYTES, frame.length)
  return cursor.next()
}
