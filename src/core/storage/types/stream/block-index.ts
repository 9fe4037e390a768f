/**
 * The ordered index of a large stream's blocks. For each it has the id in the stream's table, a lower bound of its
 * parts' names, and the number of parts. The arrays have spare room at both ends, because entries are added at one end
 * and removed at the other.
 */
import {NAME_BYTES_MAX} from './part-name.ts'
import type {PartName} from './part-name.ts'

const ROOM_MIN = 8
const WORDS = NAME_BYTES_MAX / 4

export class BlockIndex {
  /** True once the stream has been freed. */
  isGone = false
  #ids = new Float64Array(ROOM_MIN)
  #counts = new Int32Array(ROOM_MIN)
  /**
   * Each block's lower-bound name, padded with zeros. The padding is safe because no part's name is a prefix of
   * another.
   */
  #names = new Uint32Array(ROOM_MIN * WORDS)
  readonly #wanted = new Uint32Array(WORDS)
  /** The blocks occupy the range `[#from, #to)` of the arrays. */
  #from = ROOM_MIN / 2
  #to = ROOM_MIN / 2
  #lastId = 0
  /** The number of parts before the block that `atPosition` found last. */
  before = 0

  get length(): number {
    return this.#to - this.#from
  }

  /** The bytes of this index's arrays, which are JavaScript memory and not part of the keyspace's pages. */
  get bytes(): number {
    return this.#ids.byteLength + this.#counts.byteLength + this.#names.byteLength
  }

  id(i: number): number {
    return this.#ids[this.#from + i]!
  }

  count(i: number): number {
    return this.#counts[this.#from + i]!
  }

  setCount(i: number, count: number): void {
    this.#counts[this.#from + i] = count
  }

  /** The kind of the i-th block: the first byte of its parts' names, which is the same for all of them. */
  kind(i: number): number {
    return this.#names[(this.#from + i) * WORDS]! >>> 24
  }

  /** The last block of this kind, or -1. */
  lastOfKind(kind: number): number {
    let low = -1
    let high = this.length - 1
    // A binary search whose first probe is the very last block.
    for (let middle = high; low < high; middle = (low + high + 1) >> 1) {
      if (this.kind(middle) > kind) high = middle - 1
      else low = middle
    }
    return low >= 0 && this.kind(low) === kind ? low : -1
  }

  /** Returns the position of the last block whose lower-bound name is at most `name`, or 0 if there is none. */
  find(name: PartName): number {
    this.#want(name)
    let low = this.#from
    let high = this.#to - 1
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if (this.#isHigher(middle)) high = middle - 1
      else low = middle
    }
    return low - this.#from
  }

  /**
   * Lowers the i-th block's lower-bound name, if needed, to the name that was last passed to `find`, so that the block
   * can hold that part.
   */
  lower(i: number): void {
    const at = this.#from + i
    if (this.#isHigher(at)) this.#names.set(this.#wanted, at * WORDS)
  }

  /** True if the lower-bound name of the i-th block, which must exist, is at least `name`. */
  isAtOrBehind(i: number, name: PartName): boolean {
    this.#want(name)
    const at = (this.#from + i) * WORDS
    for (let word = 0; word < WORDS; word++) {
      const difference = this.#names[at + word]! - this.#wanted[word]!
      if (difference !== 0) return difference > 0
    }
    return true
  }

  #want({bytes, length}: PartName): void {
    for (let word = 0; word < WORDS; word++) {
      let value = 0
      for (let i = word * 4; i < word * 4 + 4; i++) value = (value << 8) | (i < length ? bytes[i]! : 0)
      this.#wanted[word] = value
    }
  }

  #isHigher(block: number): boolean {
    const at = block * WORDS
    for (let word = 0; word < WORDS; word++) {
      const difference = this.#names[at + word]! - this.#wanted[word]!
      if (difference !== 0) return difference > 0
    }
    return false
  }

  /** Inserts a new block at position `i`. Returns the block's id. */
  insert(i: number, name: PartName, count: number): number {
    if (i === 0 ? this.#from === 0 : this.#to === this.#ids.length) this.#resize()
    if (i === 0) this.#from--
    else {
      this.#move(this.#from + i, this.#from + i + 1)
      this.#to++
    }
    const at = this.#from + i
    this.#ids[at] = ++this.#lastId
    this.#counts[at] = count
    this.setName(i, name)
    return this.#lastId
  }

  setName(i: number, name: PartName): void {
    this.#want(name)
    this.#names.set(this.#wanted, (this.#from + i) * WORDS)
  }

  /** Takes `count` blocks out, from the i-th on. */
  remove(i: number, count: number): void {
    if (i === 0) this.#from += count
    else {
      this.#move(this.#from + i + count, this.#from + i)
      this.#to -= count
    }
    if (this.#ids.length > ROOM_MIN && this.length * 8 < this.#ids.length) this.#resize()
  }

  /** The ids of `count` blocks, from the i-th on. */
  ids(i: number, count: number): Float64Array {
    return this.#ids.slice(this.#from + i, this.#from + i + count)
  }

  /** The total number of parts in `blocks` blocks, starting at the i-th. */
  countOf(i: number, blocks: number): number {
    let count = 0
    for (let at = this.#from + i; at < this.#from + i + blocks; at++) count += this.#counts[at]!
    return count
  }

  /**
   * Returns the block that holds the part at `position`, which must exist. Sets `before` to the number of parts in
   * earlier blocks.
   */
  atPosition(position: number): number {
    let at = this.#from
    let before = 0
    while (before + this.#counts[at]! <= position) before += this.#counts[at++]!
    this.before = before
    return at - this.#from
  }

  #move(from: number, to: number): void {
    this.#ids.copyWithin(to, from, this.#to)
    this.#counts.copyWithin(to, from, this.#to)
    this.#names.copyWithin(to * WORDS, from * WORDS, this.#to * WORDS)
  }

  /** Reallocates the arrays with spare room for half the current number of blocks at each end. */
  #resize(): void {
    const {length} = this
    const margin = Math.max(ROOM_MIN / 2, length >>> 1)
    const room = length + 2 * margin
    const ids = new Float64Array(room)
    const counts = new Int32Array(room)
    const names = new Uint32Array(room * WORDS)
    ids.set(this.#ids.subarray(this.#from, this.#to), margin)
    counts.set(this.#counts.subarray(this.#from, this.#to), margin)
    names.set(this.#names.subarray(this.#from * WORDS, this.#to * WORDS), margin * WORDS)
    this.#ids = ids
    this.#counts = counts
    this.#names = names
    this.#from = margin
    this.#to = margin + length
  }
}
