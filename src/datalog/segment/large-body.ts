/**
 * The body of an entry that is too large to be joined, summed or written in one turn of the loop. It stays in its rows
 * (record/frames/frame-rows.ts), and the writer derives its CRC from those of its frames, in steps. On disk it is a
 * block like any other.
 */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {crc32} from 'node:zlib'
import {frameEnd, sumFrame} from '../../record/batch.ts'
import {bytesOf, runsOf} from '../../record/frames/frame-rows.ts'
import {LARGE_BODY_BYTES, hasFrames} from '../../record/log-entry.ts'
import type {SummedBody} from './segment-format.ts'

/** For a row up to this size, computing the CRC directly is faster than deriving it from the frames' CRCs. */
const SUMMED_BYTES_MAX = 1024
const SUM_STEP_FRAMES = 128

export class LargeBody implements SummedBody {
  readonly rows: readonly Buffer[]
  readonly length: number
  crc = 0
  isSummed = false

  constructor(rows: readonly Buffer[]) {
    this.rows = rows
    this.length = bytesOf(rows)
  }

  async sum(): Promise<void> {
    if (this.isSummed) return
    for (const [i, frame] of runsOf(this.rows).flat().entries()) {
      if (i % SUM_STEP_FRAMES === 0) await nextTurn()
      this.crc = sumFrame(frame, this.crc)
    }
    this.isSummed = true
  }
}

/** The body of an entry of this kind, as the writer takes it. */
export function bodyOf(kind: number, rows: readonly Buffer[]): readonly Buffer[] | LargeBody {
  return hasFrames(kind) && bytesOf(rows) > LARGE_BODY_BYTES ? new LargeBody(rows) : rows
}

/** The length and CRC of a body that is not large. Frames have their own CRCs, so their records are not read again. */
export function sumOf(kind: number, rows: readonly Buffer[]): SummedBody {
  let [length, crc] = [0, 0]
  for (const row of rows) {
    length += row.length
    // Node's crc32 resets to 0 if it is given no bytes.
    if (row.length === 0) continue
    if (row.length <= SUMMED_BYTES_MAX || !hasFrames(kind)) crc = crc32(row, crc)
    else
      for (let at = 0; at < row.length; at = frameEnd(row, at)) crc = sumFrame(row.subarray(at, frameEnd(row, at)), crc)
  }
  return {length, crc}
}
