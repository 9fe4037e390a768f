/**
 * An entry of a dictionary of suggestions. A dictionary is stored as a sorted set in which all scores are 0, so its
 * members are in the order of their bytes, and those with one prefix are neighbours. A member is
 *
 *   | the text in lower case | 0 | the text | 0 | score, float32 | payload |
 */
import {foldCase} from '../text/words.ts'

export interface Suggestion {
  readonly text: Buffer
  readonly score: number
  /** Empty if there is none. */
  readonly payload: Buffer
}

const SCORE_BYTES = 4

export function folded(text: Buffer): Buffer {
  return Buffer.from(foldCase(text.toString('latin1')), 'latin1')
}

/** How the entry of this text begins, whatever its score and payload. The text must have no zero byte. */
export function nameOf(text: Buffer): Buffer {
  return Buffer.concat([folded(text), Buffer.of(0), text, Buffer.of(0)])
}

export function entryOf({text, score, payload}: Suggestion): Buffer {
  const bytes = Buffer.allocUnsafe(SCORE_BYTES)
  bytes.writeFloatLE(score)
  return Buffer.concat([nameOf(text), bytes, payload])
}

/** The result has views of the entry. RESTORE can supply any bytes, so a malformed entry reads as an empty text. */
export function suggestionIn(entry: Buffer): Suggestion {
  const from = entry.indexOf(0) + 1
  const to = entry.indexOf(0, from)
  if (to < 0 || to + SCORE_BYTES >= entry.length) return {text: Buffer.alloc(0), score: 0, payload: Buffer.alloc(0)}
  const payload = entry.subarray(to + 1 + SCORE_BYTES)
  return {text: entry.subarray(from, to), score: entry.readFloatLE(to + 1) || 0, payload}
}
