/**
 * The batch: records framed with length and CRC32, the unit in which they are sent, saved and logged. Little-endian:
 *
 *   off  size  field
 *     0    3   'KVB'
 *     3    1   version     1
 *     4    4   length      bytes of the records
 *     8    4   count       records, at least 1
 *    12    4   previous    crc of the frame before, if chained; else 0
 *    16    1   flags       bit 0 continued, 1 continuation, 2 chained; the others are 0
 *    17    3   zero
 *    20    4   headCrc     CRC32 of bytes 0..19
 *    24    4   crc         CRC32 of the records, seeded with headCrc: the CRC32 of bytes 0..19 and the records as one
 *    28        records
 *
 * The head has its own CRC, so that its length can be trusted before the records arrive. A file reader can then tell a
 * torn tail from a damaged length, and a socket reader does not wait for half a gigabyte because of one flipped bit.
 *
 * A chained frame names the frame before it. That name is a field, not the seed of the CRC. So each frame can be
 * checked alone, as when a log is read from the middle, and "damaged" can be told from "out of place".
 *
 * A batch holds complete groups. Only a group that alone exceeds the batch limit is split. Its frames are flagged
 * `continued` (the last record's group continues in the next frame) and `continuation` (the first record's group began
 * in an earlier one). So a reader knows that a group is incomplete without parsing any record.
 */
import {crc32Of, joinCrc32} from './crc32.ts'
import {RECORD_BATCH_BYTES_MAX, RECORD_BYTES_MAX} from '../constants.ts'
import {RECORD_HEAD_BYTES, type Fault} from './layout.ts'

export const FRAME_HEAD_BYTES = 28
export const FRAME_VERSION = 1

export const FRAME_CONTINUED = 1
export const FRAME_CONTINUATION = 2
export const FRAME_CHAINED = 4
const FRAME_FLAGS = FRAME_CONTINUED | FRAME_CONTINUATION | FRAME_CHAINED

/** 'KVB' and the version, as bytes. */
const MAGIC = Buffer.from([0x4b, 0x56, 0x42, FRAME_VERSION])
const MAGIC_WORD = MAGIC.readUInt32LE()
const HEAD_CRC_OFF = 20
const CRC_OFF = 24

/** One valid frame in a buffer; offsets count from the buffer's start. */
export interface Frame {
  readonly start: number
  /** One past its last byte: where the next frame begins. */
  readonly end: number
  readonly recordsOff: number
  /** The number of records in `recordsOff..end`. They are not yet checked one by one: see frame-chain.ts. */
  readonly count: number
  /** The next frame of a chain has this as its `previous`. */
  readonly crc: number
  /** The crc of the frame before, or null if the frame is not chained. */
  readonly previous: number | null
  /** The last record's group continues in the next frame. Do not apply the group until it is complete. */
  readonly isContinued: boolean
  /** The first records belong to a group that began in an earlier frame. */
  readonly isContinuation: boolean
}

export type FrameFaultCode = 'magic' | 'version' | 'head' | 'length' | 'crc' | 'chain' | 'group'

export type FrameVerdict =
  | {readonly kind: 'ok'; readonly frame: Frame}
  /** At least this many more bytes are needed. Even for hostile input, the number is at most RECORD_BYTES_MAX. */
  | {readonly kind: 'need'; readonly bytes: number}
  | {readonly kind: 'bad'; readonly fault: Fault<FrameFaultCode>}

/**
 * Writes the head of the frame at `start`, whose records are already at `start + FRAME_HEAD_BYTES` up to `end`.
 * `previous`: the crc of the preceding frame, or null without a chain. `recordsCrc`: the CRC32 of the records, if it is
 * known. Returns the frame's crc.
 */
export function sealFrame(
  buf: Buffer,
  start: number,
  end: number,
  count: number,
  flags: number,
  previous: number | null,
  recordsCrc: number | null = null,
): number {
  for (let i = 0; i < MAGIC.length; i++) buf[start + i] = MAGIC[i]!
  setFrameLength(buf, start, end)
  buf.writeUInt32LE(count, start + 8)
  buf.writeUInt32LE(previous ?? 0, start + 12)
  buf.writeUInt32LE(previous === null ? flags : flags | FRAME_CHAINED, start + 16)
  const headCrc = crc32Of(buf, start, start + HEAD_CRC_OFF)
  const from = start + FRAME_HEAD_BYTES
  const crc = recordsCrc === null ? crc32Of(buf, from, end, headCrc) : joinCrc32(headCrc, recordsCrc, end - from)
  buf.writeUInt32LE(headCrc, start + HEAD_CRC_OFF)
  buf.writeUInt32LE(crc, start + CRC_OFF)
  return crc
}

/** Where the sealed frame at `start` ends. */
export function frameEnd(row: Buffer, start: number): number {
  return start + FRAME_HEAD_BYTES + row.readUInt32LE(start + 4)
}

export function setFrameLength(buf: Buffer, start: number, end: number): void {
  buf.writeUInt32LE(end - start - FRAME_HEAD_BYTES, start + 4)
}

/** True if the bytes are exactly one frame without flags. Its CRCs are not checked. */
export function isPlainFrame(view: DataView, start: number, end: number): boolean {
  const length = end - start - FRAME_HEAD_BYTES
  if (length < RECORD_HEAD_BYTES || view.getUint32(start, true) !== MAGIC_WORD) return false
  return view.getUint32(start + 4, true) === length && view.getUint32(start + 16, true) === 0
}

export function frameFlags(row: Buffer, start: number): number {
  return row[start + 16]!
}

/** As `crc32(frame, before)`, but from the CRCs in the sealed frame's head, without reading its records. */
export function sumFrame(frame: Buffer, before: number): number {
  const head = crc32Of(frame, 0, FRAME_HEAD_BYTES, before)
  // The frame's crc sums the records from headCrc on. CRC32 is linear, so the difference of the seeds carries over.
  const seeds = (head ^ frame.readUInt32LE(HEAD_CRC_OFF)) >>> 0
  return joinCrc32(seeds, frame.readUInt32LE(CRC_OFF), frame.length - FRAME_HEAD_BYTES)
}

/**
 * Chains the consecutive, unchained frames in `row` by sealing them again. The first names `previous`. Returns the last
 * frame's crc.
 */
export function chainFrames(row: Buffer, previous: number): number {
  let crc = previous
  for (let at = 0; at < row.length;) {
    const end = frameEnd(row, at)
    crc = sealFrame(row, at, end, row.readUInt32LE(at + 8), frameFlags(row, at), crc)
    at = end
  }
  return crc
}

/** Records in sealed frames that lie back to back. */
export function countRecords(row: Buffer): number {
  let count = 0
  for (let at = 0; at < row.length; at = frameEnd(row, at)) count += row.readUInt32LE(at + 8)
  return count
}

function bad(code: FrameFaultCode, offset: number, words: string): FrameVerdict {
  return {kind: 'bad', fault: {code, offset, words}}
}

/** Checks as much of the magic and version as has arrived, so that foreign data is refused at its first byte. */
function checkMagic(buf: Buffer, off: number, end: number): FrameVerdict | null {
  for (let i = 0; i < 3 && off + i < end; i++) {
    if (buf[off + i] !== MAGIC[i]) return bad('magic', off, 'no batch begins here')
  }
  if (off + 3 >= end || buf[off + 3] === FRAME_VERSION) return null
  return bad('version', off + 3, `batch of format ${buf[off + 3]}, this kv reads format ${FRAME_VERSION}`)
}

/**
 * Reads the frame that begins at `off`; `end` is one past the last available byte. Never throws on hostile bytes, and
 * never allocates by a length read from them. Checks the head and the CRC, but not the records or the chain
 * (frame-chain.ts). `recordsCrc`: the CRC32 of the records, if the caller has computed it in steps.
 */
export function readFrame(buf: Buffer, off: number, end: number, recordsCrc: number | null = null): FrameVerdict {
  const fault = checkMagic(buf, off, end)
  if (fault !== null) return fault
  if (end - off < FRAME_HEAD_BYTES) return {kind: 'need', bytes: FRAME_HEAD_BYTES - (end - off)}

  const headCrc = buf.readUInt32LE(off + HEAD_CRC_OFF)
  if (crc32Of(buf, off, off + HEAD_CRC_OFF) !== headCrc)
    return bad('head', off, 'the head of the batch does not match its CRC')
  const length = buf.readUInt32LE(off + 4)
  const count = buf.readUInt32LE(off + 8)
  const flags = buf.readUInt32LE(off + 16)
  const named = buf.readUInt32LE(off + 12)
  const isChained = (flags & FRAME_CHAINED) !== 0
  // The head's CRC is correct, so invalid fields come from a foreign or hostile writer, not from damage.
  if ((flags & ~FRAME_FLAGS) !== 0) return bad('head', off + 16, 'the batch has unknown flags')
  if (!isChained && named !== 0) return bad('head', off + 12, 'the batch is not chained but names one before it')
  const lengthMax = count === 1 ? RECORD_BYTES_MAX : RECORD_BATCH_BYTES_MAX
  if (count === 0 || length < count * RECORD_HEAD_BYTES || length > lengthMax) {
    return bad('length', off + 4, `a batch of ${count} records cannot have ${length} bytes`)
  }

  const recordsOff = off + FRAME_HEAD_BYTES
  const frameEnd = recordsOff + length
  if (frameEnd > end) return {kind: 'need', bytes: frameEnd - end}
  const crc = buf.readUInt32LE(off + CRC_OFF)
  const found =
    recordsCrc === null
      ? crc32Of(buf, recordsOff, frameEnd, headCrc)
      : joinCrc32(headCrc, recordsCrc, frameEnd - recordsOff)
  if (found !== crc) {
    return bad('crc', off, `the ${length} bytes of the batch do not match its CRC`)
  }
  const isContinued = (flags & FRAME_CONTINUED) !== 0
  const isContinuation = (flags & FRAME_CONTINUATION) !== 0
  const previous = isChained ? named : null
  return {kind: 'ok', frame: {start: off, end: frameEnd, recordsOff, count, crc, isContinued, isContinuation, previous}}
}
