/**
 * Consecutive small RECORDS blocks, which are checked and read without an object for each. A client that waits for each
 * reply leaves one record in a block, and the objects, views and generator steps of a block cost more than its record.
 * Anything irregular ends the span, and `readBlock` judges it.
 *
 * Hot path: `npm run bench -- --only 'single writes'`.
 */
import {viewOf} from '../../base/bytes.ts'
import {FRAME_HEAD_BYTES, isPlainFrame, setFrameLength} from '../../record/batch.ts'
import {crc32Of} from '../../record/crc32.ts'
import {LOG_RECORDS} from '../../record/log-entry.ts'
import {BLOCK_HEAD_BYTES, BLOCK_MAGIC, FIELD, readUint48} from './segment-format.ts'

export const SMALL_BODY_BYTES_MAX = 2048
/** A span stays in the processor's cache. */
const SPAN_BYTES_MAX = 60 * 1024

export interface Span {
  readonly bytes: Buffer
  /** The place of its first block in the segment, and that block's time. */
  readonly offset: number
  readonly time: number
  readonly blockCount: number
  /** The CRC of its last block. */
  readonly crc: number
}

/**
 * Finds the span at `from` of a buffer whose byte 0 is byte `base` of the segment. `previous` is the CRC of the block
 * before. The span leaves out the last good block, so that its reader always gets a whole `Block` behind it.
 */
export function spanAt(buf: Buffer, from: number, base: number, segment: number, previous: number): Span | null {
  const view = viewOf(buf)
  const limit = Math.min(buf.length, from + SPAN_BYTES_MAX)
  let [last, count] = [from, 0]
  for (let at = from, crc = previous; at + BLOCK_HEAD_BYTES <= limit; count++) {
    const end = endOf(view, at)
    const isNext =
      view.getUint32(at + FIELD.previous, true) === crc && view.getUint32(at + FIELD.segment, true) === segment
    if (end > limit || !isNext || readUint48(view, at + FIELD.offset) !== base + at || !isGood(buf, view, at, end))
      break
    crc = view.getUint32(at + FIELD.crc, true)
    last = at
    at = end
  }
  if (count < 2) return null
  const [time, crc] = [readUint48(view, from + FIELD.time), view.getUint32(last + FIELD.previous, true)]
  return {bytes: buf.subarray(from, last), offset: base + from, time, blockCount: count - 1, crc}
}

/** The block's CRC covers its frame, so the frame's own CRCs are not summed. */
function isGood(buf: Buffer, view: DataView, at: number, end: number): boolean {
  const body = at + BLOCK_HEAD_BYTES
  if (view.getUint32(at, true) !== BLOCK_MAGIC || buf[at + FIELD.kind] !== LOG_RECORDS) return false
  if (end - body > SMALL_BODY_BYTES_MAX || !isPlainFrame(view, body, end)) return false
  const headCrc = view.getUint32(at + FIELD.headCrc, true)
  if (crc32Of(buf, at, at + FIELD.headCrc) !== headCrc) return false
  return crc32Of(buf, body, end, headCrc) === view.getUint32(at + FIELD.crc, true)
}

function endOf(view: DataView, at: number): number {
  return at + BLOCK_HEAD_BYTES + view.getUint32(at + FIELD.length, true)
}

/** Calls `visit` for each block, with the range of its body in the span's bytes. */
export function eachBlock(
  {bytes, offset}: Span,
  visit: (from: number, to: number, offset: number, time: number) => void,
): void {
  const view = viewOf(bytes)
  for (let at = 0, end; at < bytes.length; at = end) {
    end = endOf(view, at)
    visit(at + BLOCK_HEAD_BYTES, end, offset + at, readUint48(view, at + FIELD.time))
  }
}

/**
 * Moves the span's records together, which destroys its blocks. Returns them as one frame, in which a replay can look
 * ahead. Only the frame's length is valid, which is enough for `walkSealed`.
 */
export function joinRecords(span: Span): Buffer {
  const {bytes} = span
  let end = FRAME_HEAD_BYTES
  eachBlock(span, (from, to) => {
    bytes.copyWithin(end, from + FRAME_HEAD_BYTES, to)
    end += to - from - FRAME_HEAD_BYTES
  })
  setFrameLength(bytes, 0, end)
  return bytes.subarray(0, end)
}
