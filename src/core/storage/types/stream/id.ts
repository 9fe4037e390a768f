/**
 * Ids of entries: two 64-bit numbers, `<ms>-<seq>`, here as one of 128 bits, so that the next id is one more.
 *
 * In the names of parts each half is its length and its bytes, the highest first: short, and in the order of the ids.
 */
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'

export type Id = bigint

export const SEQ_MAX = 0xffff_ffff_ffff_ffffn
export const ID_MAX: Id = (SEQ_MAX << 64n) | SEQ_MAX
/** As lenient as Redis. */
const UINT64 = /^\+?[0-9]{1,40}$/
/** A number of so many bytes is a safe integer. */
const SAFE_BYTES = 6
const SAFE_MAX = 2 ** 48
const WORD = 2 ** 32

export function idOf(ms: bigint, seq: bigint): Id {
  return (ms << 64n) | seq
}

export function formatId(id: Id): string {
  return `${id >> 64n}-${BigInt.asUintN(64, id)}`
}

/** Both halves are 64-bit numbers; `seq` may be missing. Null: it is no id. */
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

/** Writes the half of an id; returns where the next one goes. */
function writeHalf(bytes: Buffer, at: number, half: bigint): number {
  return writeWords(bytes, at, Number(half >> 32n) | 0, Number(BigInt.asIntN(32, half)))
}

/** The same of its upper and lower 32 bits. */
function writeWords(bytes: Buffer, at: number, high: number, low: number): number {
  const length = high === 0 ? 4 - (Math.clz32(low) >> 3) : 8 - (Math.clz32(high) >> 3)
  bytes[at] = length
  for (let i = 0; i < length; i++) bytes[at + length - i] = (i < 4 ? low : high) >> ((i & 3) << 3)
  return at + 1 + length
}

/**
 * Writes the id that `*` stands for at `now`, after the wide one at `last`, without a BigInt; returns where it ends.
 * -1: the last one is too high for that.
 */
export function writeNextId(bytes: Buffer, at: number, view: DataView, last: number, now: number): number {
  const lastMs = view.getUint32(last) * WORD + view.getUint32(last + 4)
  const lastSeq = view.getInt32(last + 12)
  if (lastMs >= SAFE_MAX || view.getInt32(last + 8) !== 0 || lastSeq < 0) return -1
  const ms = Math.max(lastMs, Math.floor(now))
  return writeWords(bytes, writeWords(bytes, at, (ms / WORD) | 0, ms | 0), 0, ms > lastMs ? 0 : (lastSeq + 1) | 0)
}

/** Writes the id as it stands in a name; returns where it ends. */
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

/** Where the id ends that begins at `at`, -1 if there is none that `writeId` could have written before `end`. */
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

/** The id that stands at this place of a name as the four words of `writeWideId`. */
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

/** Replies with the id that stands at this place of a name. */
export function replyIdAt(out: ReplyWriter, bytes: Buffer, at: number): void {
  const second = at + 1 + bytes[at]!
  if (bytes[at]! > SAFE_BYTES || bytes[second]! > SAFE_BYTES) replyId(out, readId(bytes, at))
  else out.bulkPair(readSmallHalf(bytes, at), readSmallHalf(bytes, second))
}

export function replyId(out: ReplyWriter, id: Id): void {
  out.bulkString(formatId(id))
}

/** 16 bytes, for places of a fixed size. */
export function writeWideId(view: DataView, at: number, id: Id): void {
  view.setBigUint64(at, id >> 64n)
  // It takes the lower 64 bits.
  view.setBigUint64(at + 8, id)
}

export function readWideId(view: DataView, at: number): Id {
  return idOf(view.getBigUint64(at), view.getBigUint64(at + 8))
}
