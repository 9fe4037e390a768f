/**
 * Finds the words of a text. In English, as in Redis, every character outside ASCII is a letter. Other languages also
 * split at Unicode's punctuation, and split the scripts that have no blanks by ICU's dictionaries. An index is never
 * stored or sent, so a node always splits its documents and a query with the same dictionaries.
 */
import {ENGLISH, type Language} from './languages.ts'
import {charactersOf, endOfWord} from './words.ts'

const UNSPACED = String.raw`[[\p{scx=Han}\p{scx=Hiragana}\p{scx=Katakana}\p{sc=Thai}]&&[\p{L}\p{M}\p{N}]]`
const SEPARATOR = String.raw`[[\p{P}\p{Z}]--\p{ASCII}]`
const PART = new RegExp(`(${UNSPACED}+)|[^${UNSPACED}${SEPARATOR}]+`, 'gv')
/** A longer run of letters is split piece by piece, so that no step takes long. */
const PIECE_BYTES = 1536

let segmenter: Intl.Segmenter | undefined

export class WordReader {
  /** The current word. It is empty if `next` has only passed a separator. */
  from = 0
  to = 0
  readonly #text: string
  readonly #splits: boolean
  /** Where the unread text begins, and where its run of letters ends. */
  #at = 0
  #runEnd = -1
  /** The starts and ends of the words that are split but not read, last first. */
  #bounds: number[] = []

  constructor(text: string, language: Language) {
    this.#text = text
    this.#splits = language !== ENGLISH
  }

  /** False at the end of the text. */
  next(): boolean {
    if (this.#bounds.length === 0) {
      if (this.#at >= this.#text.length) return false
      if (this.#at > this.#runEnd) this.#runEnd = endOfWord(this.#text, this.#at)
      if (!this.#splits) {
        this.from = this.#at
        this.#at = (this.to = this.#runEnd) + 1
        return true
      }
      this.#splitPiece()
    }
    this.from = this.#bounds.pop() ?? 0
    this.to = this.#bounds.pop() ?? 0
    return true
  }

  #splitPiece(): void {
    const [text, from] = [this.#text, this.#at]
    let to = Math.min(this.#runEnd, from + PIECE_BYTES)
    const isCut = to < this.#runEnd
    for (let left = 3; isCut && left > 0 && (text.charCodeAt(to) & 0xc0) === 0x80; left--) to--
    const bounds = boundsOf(text.slice(from, to)).map((at) => from + at)
    // The last word of a piece may go on in the next one.
    if (isCut && bounds.length > 2) to = bounds.splice(-2)[0]!
    this.#at = isCut ? to : to + 1
    this.#bounds = bounds.reverse()
  }
}

/** The start and the end of each word in a run of letters. A run that is not UTF-8 is one word. */
function boundsOf(bytes: string): number[] {
  const text = charactersOf(bytes)
  if (text === bytes || text.includes('\ufffd')) return [0, bytes.length]
  const bounds: number[] = []
  let [seen, seenBytes] = [0, 0]
  const add = (index: number): void => {
    bounds.push((seenBytes += Buffer.byteLength(text.slice(seen, index))))
    seen = index
  }
  for (const {0: part, 1: unspaced, index: start} of text.matchAll(PART)) {
    const words = unspaced
      ? (segmenter ??= new Intl.Segmenter('en', {granularity: 'word'})).segment(part)
      : [{index: 0, segment: part}]
    for (const {index, segment} of words) for (const at of [index, index + segment.length]) add(start + at)
  }
  return bounds
}

/** The words of a short text, with their escapes. */
export function wordsOf(text: string, language: Language): string[] {
  const words: string[] = []
  for (const reader = new WordReader(text, language); reader.next();)
    if (reader.to > reader.from) words.push(text.slice(reader.from, reader.to))
  return words
}
