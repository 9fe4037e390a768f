/**
 * Remembers the terms that a word of a text has become in a segment. Most words are repeated, and a hit needs no
 * string, case folding, stemming or lookup. All indexes share the cache, so its size is fixed. No result or cost
 * depends on it.
 *
 * An entry is | owner | length and reading | term | stem | the word's bytes |.
 *
 * Hot path: `npm run bench -- search`.
 */

const ENTRY_BITS = 16
const [OWNER, READING, TERM, STEM, BYTES] = [0, 1, 2, 3, 4]
const ENTRY_WORDS = 16
const WORD_BYTES_MAX = 4 * (ENTRY_WORDS - BYTES)
const LENGTH_BITS = 6

export class WordCache {
  /** The ids that the last `find` has found. */
  term = 0
  stem = 0
  readonly #entries = new Int32Array(ENTRY_WORDS << ENTRY_BITS)
  /** The entry that the last `find` has looked for, and where it belongs; -1 if the word is too long. */
  readonly #wanted = new Int32Array(ENTRY_WORDS)
  #at = -1
  #end = 0

  /** `owner` names the segment, and is not 0. `reading` names the field and the language. */
  find(owner: number, reading: number, text: string, from: number, to: number): boolean {
    this.#at = -1
    if (to - from > WORD_BYTES_MAX) return false
    const wanted = this.#wanted
    let hash = (wanted[READING] = (reading << LENGTH_BITS) | (to - from)) + Math.imul(owner, 0x85ebca6b)
    let end = BYTES
    for (let at = from; at < to; end++) {
      let word = 0
      for (const last = Math.min(to, at + 4); at < last; at++) word = (word << 8) | text.charCodeAt(at)
      wanted[end] = word
      hash = Math.imul(hash ^ word ^ (hash >>> 15), 0x9e3779b1)
    }
    wanted[OWNER] = owner
    this.#end = end
    const entries = this.#entries
    const at = (this.#at = ENTRY_WORDS * (hash >>> (32 - ENTRY_BITS)))
    if (entries[at + OWNER] !== owner || entries[at + READING] !== wanted[READING]) return false
    for (let i = BYTES; i < end; i++) if (entries[at + i] !== wanted[i]) return false
    this.term = entries[at + TERM]!
    this.stem = entries[at + STEM]!
    return true
  }

  /** Gives the word that the last `find` has missed these ids. */
  learn(term: number, stem: number): void {
    const wanted = this.#wanted
    wanted[TERM] = this.term = term
    wanted[STEM] = this.stem = stem
    for (let i = 0; this.#at >= 0 && i < this.#end; i++) this.#entries[this.#at + i] = wanted[i]!
  }
}
