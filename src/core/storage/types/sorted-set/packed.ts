/**
 * A small sorted set, packed in its key's node in the order of its members:
 *
 *   value = count u16 | { member length u8, score length u8, score, member } ...
 *
 * A score is stored as an integer of 1, 2 or 4 bytes if it fits one, otherwise as a float64. Only these functions know
 * the layout.
 */
import type {Bound} from './bound.ts'

export const PACKED_HEADER = 2
const ENTRY_HEADER = 2
const SCORE_BYTES = 8

/** The bytes needed to store this score: 1, 2, 4 or 8. */
function scoreBytes(score: number): number {
  if (score !== (score | 0)) return SCORE_BYTES
  return score >= -0x80 && score < 0x80 ? 1 : score >= -0x8000 && score < 0x8000 ? 2 : 4
}

/** The bytes that a new entry with this score and member length will take. */
export function entryBytes(score: number, memberLength: number): number {
  return ENTRY_HEADER + scoreBytes(score) + memberLength
}

/** Bytes of the entry that is at `at`. */
export function entryLength(bytes: Buffer, at: number): number {
  return ENTRY_HEADER + bytes[at]! + bytes[at + 1]!
}

export function memberLength(bytes: Buffer, at: number): number {
  return bytes[at]!
}

export function memberOffset(bytes: Buffer, at: number): number {
  return at + ENTRY_HEADER + bytes[at + 1]!
}

export function packedScore(view: DataView, at: number): number {
  const from = at + ENTRY_HEADER
  const length = view.getUint8(at + 1)
  if (length === 1) return view.getInt8(from)
  if (length === 2) return view.getInt16(from, true)
  return length === 4 ? view.getInt32(from, true) : view.getFloat64(from, true)
}

/** Writes an entry's header and score. Returns the offset at which the caller writes the member. */
export function writeEntry(view: DataView, at: number, score: number, memberBytes: number): number {
  const length = scoreBytes(score)
  const from = at + ENTRY_HEADER
  view.setUint8(at, memberBytes)
  view.setUint8(at + 1, length)
  if (length === 1) view.setInt8(from, score)
  else if (length === 2) view.setInt16(from, score, true)
  else if (length === 4) view.setInt32(from, score, true)
  else view.setFloat64(from, score, true)
  return from + length
}

export function packedCount(bytes: Buffer, start: number): number {
  return bytes[start]! | (bytes[start + 1]! << 8)
}

export function addToCount(bytes: Buffer, start: number, change: number): void {
  const count = packedCount(bytes, start) + change
  bytes[start] = count & 0xff
  bytes[start + 1] = count >>> 8
}

/** Returns the number of members before the bound, in the packed set at `bytes[start, end)`. */
export function packedRank(bytes: Buffer, view: DataView, start: number, end: number, bound: Bound): number {
  let rank = 0
  for (let at = start + PACKED_HEADER; at < end; at += entryLength(bytes, at)) {
    if (!bound.isAfter(packedScore(view, at), bytes, memberOffset(bytes, at), bytes[at]!)) break
    rank++
  }
  return rank
}

/** Where the entry of this rank begins. */
export function packedEntry(bytes: Buffer, start: number, rank: number): number {
  let at = start + PACKED_HEADER
  for (let i = 0; i < rank; i++) at += entryLength(bytes, at)
  return at
}
