/**
 * Order labels identify a list's elements in records. A label is 8 bytes that sort in list order. It is independent of
 * the index, so an element keeps its label when others are added or removed.
 *
 * A label is an integer below 2^53. A list's first element gets the middle one, and each push moves by a STEP. At
 * 100,000 pushes a second to one end of a list that is never empty, the labels last 44 years.
 */
export const LABEL_BYTES = 8
/** The type number of lists in part records (PART_TYPES). */
export const PART_OF_LIST = 1
export const LABEL_MIDDLE = 2 ** 52
const LABEL_MAX = Number.MAX_SAFE_INTEGER
const WORD = 2 ** 32

/** True if the label is in the valid range. False means that the labels have run out at one end of the list. */
export function isLabel(label: number): boolean {
  return label >= 0 && label <= LABEL_MAX
}

/**
 * Decodes a label from a part's name. kv always writes 8 bytes, but a name of another length is truncated or padded
 * with zeros. A label that is too high is capped at LABEL_MAX.
 */
export function readLabel(bytes: Buffer, from: number, length: number): number {
  if (length === LABEL_BYTES) {
    return Math.min(LABEL_MAX, readWord(bytes, from) * WORD + readWord(bytes, from + 4))
  }
  let label = 0
  for (let i = 0; i < LABEL_BYTES; i++) label = label * 256 + (i < length ? bytes[from + i]! : 0)
  return Math.min(LABEL_MAX, label)
}

export function writeLabel(bytes: Buffer, label: number): void {
  writeWord(bytes, 0, (label / WORD) | 0)
  writeWord(bytes, 4, label | 0)
}

/** Reads a big-endian u32 by hand, because the argument checks of Buffer's methods take longer than the read. */
function readWord(bytes: Buffer, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
}

function writeWord(bytes: Buffer, at: number, word: number): void {
  bytes[at] = word >> 24
  bytes[at + 1] = word >> 16
  bytes[at + 2] = word >> 8
  bytes[at + 3] = word
}
