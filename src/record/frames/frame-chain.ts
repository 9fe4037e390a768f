/**
 * Validates complete frames: whether a frame's records are well-formed, and whether it follows the previous frame.
 * `readFrame` has already checked that the bytes are those that were written. Both checks run before anything is
 * applied.
 */
import type {Frame, FrameFaultCode} from '../batch.ts'
import type {RecordCursor} from '../cursor.ts'
import type {Fault} from '../layout.ts'

/**
 * Checks every record of a frame before any is applied: a batch with a right CRC can still come from a faulty or
 * hostile writer. Returns the fault, or null. Costs one pass of the cursor.
 */
export function checkFrame(cursor: RecordCursor, buf: Buffer, frame: Frame): Fault | null {
  cursor.openFrame(buf, frame)
  let isGroupEnd = true
  while (cursor.next()) isGroupEnd = cursor.isGroupEnd
  if (cursor.fault !== null) return cursor.fault
  if (isGroupEnd !== frame.isContinued) return null
  const words = isGroupEnd
    ? 'the batch says that its last group continues, but it does not'
    : 'the last group of the batch is cut'
  return {code: 'group', offset: frame.start, words}
}

/** Checks a sequence of frames: each must name the one before it, and an open group must continue in the next frame. */
export class FrameChain {
  /** The crc that the next frame must have as `previous`. Null if the frames are not chained. */
  previous: number | null
  /** True if the last frame ended in the middle of a group. The partial group must not be applied. */
  isGroupOpen = false

  constructor(previous: number | null) {
    this.previous = previous
  }

  /** Accepts the next frame of the sequence, or returns why it does not fit there. */
  accept(frame: Frame): Fault<FrameFaultCode> | null {
    if (frame.previous !== this.previous) {
      const words = 'the batch does not follow the one before it: batches are missing, swapped or of another file'
      return {code: 'chain', offset: frame.start, words}
    }
    if (frame.isContinuation !== this.isGroupOpen) {
      const words = this.isGroupOpen
        ? 'the group that was begun is not continued'
        : 'continues a group that was not begun'
      return {code: 'group', offset: frame.start, words}
    }
    if (this.previous !== null) this.previous = frame.crc
    this.isGroupOpen = frame.isContinued
    return null
  }
}
