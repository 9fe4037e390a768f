/**
 * The body of an entry that is too large to be joined, summed or written in one turn of the loop. It stays in its rows
 * (record/frame-rows.ts), and the writer derives its CRC from those of its frames, in steps. On disk it is a block like any other.
 */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {sumFrame} from '../../record/batch.ts'
import {bytesOf, joinRows, runsOf} from '../../record/frame-rows.ts'
import {LOG_IMAGE, LOG_RECORDS} from '../../record/log-entry.ts'
import type {SummedBody} from './segment-format.ts'

/** A smaller entry can be written before the turn's replies leave. */
export const LARGE_BODY_BYTES = 8 * 1024 * 1024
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
    for (const [i, frame] of runsOf(this.rows).flat().entries()) {
      if (i % SUM_STEP_FRAMES === 0) await nextTurn()
      this.crc = sumFrame(frame, this.crc)
    }
    this.isSummed = true
  }
}

/** The body of an entry of this kind, as the writer keeps it. */
export function bodyOf(kind: number, bytes: Buffer | readonly Buffer[]): Buffer | LargeBody {
  if (Buffer.isBuffer(bytes)) return bytes.length > LARGE_BODY_BYTES ? bodyOf(kind, [bytes]) : bytes
  const hasFrames = kind === LOG_RECORDS || kind === LOG_IMAGE
  return hasFrames && bytesOf(bytes) > LARGE_BODY_BYTES ? new LargeBody(bytes) : joinRows(bytes)
}
