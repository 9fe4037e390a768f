/**
 * Finds where replies end, without decoding them. Bytes may be cut anywhere. It needs no stack: it counts the values
 * that are still due, and an aggregate of n elements subtracts one and adds n. It checks nothing; a `LineWatcher` may.
 *
 * Hot path: `npm run bench -- standalone`, and every run of `kv bench`.
 */

const LF = 10
const MINUS = 45
const ZERO = 48
const ATTRIBUTE = 124
/**
 * Indexed by the first byte of a line: how many values follow for each unit of the line's number. BULK: the number
 * counts bytes instead. `&` begins a note in a tunnel.
 */
const FOLLOWERS = new Uint8Array(256)
const BULK = 3
for (const [types, followers] of Object.entries({'*~>': 1, '%|': 2, '$=!&': BULK}))
  for (const type of Buffer.from(types)) FOLLOWERS[type] = followers

export interface LineWatcher {
  /** A part of the text of a simple error, perhaps with its CR. */
  errorText(bytes: Buffer, from: number, to: number): void
  /**
   * A line has ended. `type`: its first byte. `size`: the size of a bulk string or aggregate, -1 for a null one, and 0
   * for other types.
   */
  line(type: number, size: number): void
}

export class ReplyScanner {
  readonly #watcher: LineWatcher | null
  /** Values that the current reply still lacks, and bytes of a bulk string. */
  #values = 1
  #skip = 0
  /** The first byte of the current line (0 = none yet), and the size parsed from it so far. */
  #type = 0
  #size = 0

  constructor(watcher: LineWatcher | null = null) {
    this.#watcher = watcher
  }

  /** Returns where the current reply ends, or -1 if it extends beyond `to`. The next call then continues it. */
  endOfReply(bytes: Buffer, from: number, to: number): number {
    let at = from + this.#skip
    while (at < to && this.#values > 0) {
      const type = this.#type === 0 ? bytes[at++]! : this.#type
      const followers = FOLLOWERS[type]!
      const start = at
      let size = this.#size
      for (; at < to && bytes[at] !== LF; at++) {
        if (followers === 0 || size < 0) continue
        if (bytes[at]! >= ZERO) size = size * 10 + bytes[at]! - ZERO
        else if (bytes[at] === MINUS) size = -1
      }
      if (type === MINUS) this.#watcher?.errorText(bytes, start, at)
      if (at === to) {
        this.#type = type
        this.#size = size
        break
      }
      at++
      this.#type = this.#size = 0
      this.#watcher?.line(type, size)
      // An attribute precedes a value, and does not count as one.
      if (type !== ATTRIBUTE) this.#values--
      if (size < 0) continue
      if (followers === BULK) at += size + 2
      else this.#values += size * followers
    }
    this.#skip = Math.max(0, at - to)
    if (at > to || this.#values > 0) return -1
    this.#values = 1
    return at
  }
}
