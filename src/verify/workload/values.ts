/**
 * Values that are unique within a run: a number, plus padding up to their size. The checker keeps only the number. If a
 * value is read with the wrong padding it is kept in full, and the checker reports a value that was never written.
 */

const LETTERS = 'abcdefghijklmnopqrstuvwxyz0123456789'
/** The suffix of a large value's name. */
const LARGE = 'L'

export interface LargeValues {
  /** One in this many values from `ofAnySize` is large. */
  readonly oneIn: number
  readonly bytes: number
}

export class Values {
  readonly #filler: string
  readonly #largeFiller: string
  readonly #largeOneIn: number
  #count = 0
  #sizedCount = 0

  /** `bytes` is the approximate size of each value. A value is never shorter than its name. */
  constructor(bytes: number, large: LargeValues = {oneIn: Infinity, bytes: 0}) {
    this.#filler = fillerOf(bytes)
    this.#largeFiller = fillerOf(large.bytes)
    this.#largeOneIn = large.oneIn
  }

  /** Returns a new unique name. */
  next(): string {
    return `v${++this.#count}`
  }

  /** Returns the name, now and then with the suffix that makes its value large. */
  ofAnySize(name: string): string {
    return ++this.#sizedCount % this.#largeOneIn === 0 ? name + LARGE : name
  }

  /** Returns the padded value that is stored for this name. */
  stored(name: string): string {
    const filler = name.endsWith(LARGE) ? this.#largeFiller : this.#filler
    return name.length + 1 < filler.length ? `${name}.${filler.slice(name.length + 1)}` : name
  }

  /** Returns the name of a value that was read, or the whole value if its padding is wrong. */
  nameOf(read: string): string {
    const dot = read.indexOf('.')
    if (dot < 0) return read
    const name = read.slice(0, dot)
    return this.stored(name) === read ? name : read
  }
}

function fillerOf(bytes: number): string {
  return LETTERS.repeat(Math.ceil(bytes / LETTERS.length)).slice(0, bytes)
}
