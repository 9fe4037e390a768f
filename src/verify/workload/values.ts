/**
 * Values that are unique within a run: a number, plus padding up to their size. The checker keeps only the number. If a
 * value is read with the wrong padding it is kept in full, and the checker reports a value that was never written.
 */

const LETTERS = 'abcdefghijklmnopqrstuvwxyz0123456789'
/** Ends the name of a large value. */
const LARGE = 'L'

export interface LargeValues {
  /** One in so many of the values that may be large is. */
  readonly oneIn: number
  readonly bytes: number
}

export class Values {
  readonly #filler: string
  readonly #largeFiller: string
  readonly #largeOneIn: number
  #count = 0
  #sizedCount = 0

  /** `bytes`: of each value, about; a value is never shorter than its number. */
  constructor(bytes: number, large: LargeValues = {oneIn: Infinity, bytes: 0}) {
    this.#filler = fillerOf(bytes)
    this.#largeFiller = fillerOf(large.bytes)
    this.#largeOneIn = large.oneIn
  }

  /** A name that was not given before. */
  next(): string {
    return `v${++this.#count}`
  }

  /** The name, or now and then that of a large value. */
  ofAnySize(name: string): string {
    return ++this.#sizedCount % this.#largeOneIn === 0 ? name + LARGE : name
  }

  /** What is stored for this name. */
  stored(name: string): string {
    const filler = name.endsWith(LARGE) ? this.#largeFiller : this.#filler
    return name.length + 1 < filler.length ? `${name}.${filler.slice(name.length + 1)}` : name
  }

  /** The name of what was read; all of it, if it is not as it was stored. */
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
