/**
 * The value of a PARTS record (op.ts): many parts of one key, without a head and a key for each. It is a row of pairs:
 *
 *   name length | value length | name | value
 *
 * A length below 128 is one byte. A longer one is two: its lowest 7 bits plus 128, then the next 7 bits.
 */

export const MORE = 0x80
/** Limits of one record, so that applying it takes well under a millisecond. */
export const PAIRS_MAX = 512
export const PAIRS_BYTES_MAX = 32 * 1024

/** How many pairs `bytes[from, end)` holds; 0 if they are not well-formed, or more than a record may have. */
export function countPairs(bytes: Buffer, from: number, end: number): number {
  if (end - from > PAIRS_BYTES_MAX) return 0
  let count = 0
  let at = from
  for (; at + 2 <= end; count++) {
    let size = 0
    for (let i = 0; i < 2; i++) {
      const low = bytes[at++] ?? 0
      if (low < MORE) size += low
      else if (at < end && bytes[at]! < MORE) size += low - MORE + (bytes[at++]! << 7)
      else return 0
    }
    at += size
  }
  return at === end && count <= PAIRS_MAX ? count : 0
}
