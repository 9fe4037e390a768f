/**
 * An entry's id is two 64-bit numbers, `<ms>-<seq>`. Here it is one 128-bit number, so that the next id is id + 1.
 *
 * In a part's name, each half is a length byte followed by its big-endian bytes. That is short, and sorts in id order.
 */
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'

export type Id = bigint

export const SEQ_MAX = 0xffff_ffff_ffff_ffffn
export const ID_MAX: Id = (SEQ_MAX << 64n) | SEQ_MAX
/** The syntax of half an id. Like Redis, it accepts a plus sign and leading zeros. */
const UINT64 = /^\+?[0-9]{1,40}$/
/** A number of up to this many bytes is a safe JavaScript integer. */
const SAFE_BYTES = 6
const SAFE_MAX = 2 ** 48
const WORD = 2 ** 32

export function idOf(ms: bigint, seq: bigint): Id {
  return (ms << 64n) | seq
}

export function formatId(id: Id): string {
  return `${id >> 64n}-${BigInt.asUintN(64, id)}`
}

/** Parses `<ms>-<seq>`, or `<ms>` alone, which gets `missingSeq`. Returns null if the text is not a valid id. */
export function parseId(text: string, missingSeq: bigint): Id | null {
  const dash = text.indexOf('-')
  const ms = parseUint64(dash < 0 ? text : text.slice(0, dash))
  const seq = dash < 0 ? missingSeq : parseUint64(text.slice(dash + 1))
  return ms === null || seq === null ? null : idOf(ms, seq)
}

export function parseUint64(text: string): bigint | null {
  if (!UINT64.test(text)) return null
  const value = BigInt(text)
  return value > SEQ_MAX ? null : value
}

/** Writes one half of an id as a length byte and its bytes. Returns the offset after it. */
function writeHalf(bytes: Buffer, at: number, half: bigint): number {
  return writeWords(bytes, at, Number(half >> 32n) | 0, Number(BigInt.asIntN(32, half)))
}

/** Like `writeHalf`, for a half that is given as its upper and lower 32 bits. */
function writeWords(bytes: Buffer, at: number, high: number, low: number): number {
  const length = high === 0 ? 4 - (Math.clz32(low) >> 3) : 8 - (Math.clz32(high) >> 3)
  bytes[at] = length
  for (let i = 0; i < length; i++) bytes[at + length - i] = (i < 4 ? low : high) >> ((i & 3) << 3)
  return at + 1 + length
}

/**
 * Writes the id that XADD's `*` generates at `now`, without using a BigInt. The stream's last id is the 16-byte id at
 * offset `last` of `view`. Returns the offset after the new id, or -1 if the last id is too high for this fast path.
 */
export function writeNextId(bytes: Buffer, at: number, view: DataView, last: number, now: number): number {
  const lastMs = view.getUint32(last) * WORD + view.getUint32(last + 4)
  const lastSeq = view.getInt32(last + 12)
  if (lastMs >= SAFE_MAX || view.getInt32(last + 8) !== 0 || lastSeq < 0) return -1
  const ms = Math.max(lastMs, Math.floor(now))
  return writeWords(bytes, writeWords(bytes, at, (ms / WORD) | 0, ms | 0), 0, ms > lastMs ? 0 : (lastSeq + 1) | 0)
}

/** Writes the id in the form used in parts' names. Returns the offset after it. */
export function writeId(bytes: Buffer, at: number, id: Id): number {
  return writeHalf(bytes, writeHalf(bytes, at, id >> 64n), BigInt.asUintN(64, id))
}

function readHalf(bytes: Buffer, at: number): bigint {
  const length = bytes[at]!
  if (length === 0) return 0n
  if (length <= SAFE_BYTES) return BigInt(bytes.readUIntBE(at + 1, length))
  return BigInt(`0x${bytes.toString('hex', at + 1, at + 1 + length)}`)
}

/** The id that `writeId` wrote at this place. */
export function readId(bytes: Buffer, at: number): Id {
  return idOf(readHalf(bytes, at), readHalf(bytes, at + 1 + bytes[at]!))
}

/**
 * Returns the offset after the id that begins at `at`, or -1 if the bytes before `end` are not a valid encoding by
 * `writeId`.
 */
export function idEnd(bytes: Buffer, at: number, end: number): number {
  let next = at
  for (let half = 0; half < 2; half++) {
    const length = bytes[next]!
    if (next >= end || length > 8 || next + 1 + length > end || (length > 0 && bytes[next + 1] === 0)) return -1
    next += 1 + length
  }
  return next
}

function readSmallHalf(bytes: Buffer, at: number): number {
  let half = 0
  for (let i = at + 1, last = at + bytes[at]!; i <= last; i++) half = half * 256 + bytes[i]!
  return half
}

/** Converts the id at offset `at` of a part's name to the four 32-bit words that `writeWideId` would write. */
export function widenId(bytes: Buffer, at: number, words: Uint32Array): void {
  for (let half = 0, i = at; half < 4; half += 2) {
    let high = 0
    let low = 0
    for (let left = bytes[i++]!; left > 0; left--) {
      high = (high << 8) | (low >>> 24)
      low = (low << 8) | bytes[i++]!
    }
    words[half] = high
    words[half + 1] = low
  }
}

/** Replies with the id that is encoded at offset `at` of a part's name. */
export function replyIdAt(out: ReplyWriter, bytes: Buffer, at: number): void {
  const second = at + 1 + bytes[at]!
  if (bytes[at]! > SAFE_BYTES || bytes[second]! > SAFE_BYTES) replyId(out, readId(bytes, at))
  else out.bulkPair(readSmallHalf(bytes, at), readSmallHalf(bytes, second))
}

export function replyId(out: ReplyWriter, id: Id): void {
  out.bulkString(formatId(id))
}

/** Writes the id as a fixed 16 bytes, the "wide" form. */
export function writeWideId(view: DataView, at: number, id: Id): void {
  view.setBigUint64(at, id >> 64n)
  // setBigUint64 keeps only the lower 64 bits, which are the seq.
  view.setBigUint64(at + 8, id)
}

export function readWideId(view: DataView, at: number): Id {
  return idOf(view.getBigUint64(at), view.getBigUint64(at + 8))
}
