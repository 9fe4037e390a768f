/**
 * The ordered index of a large list's blocks. For each it has the node, the label of its first element, and the number
 * of elements. The arrays have spare room at both ends, so a queue costs the same in either direction. A label is found
 * by binary search. A position is found by adding up counts from the nearer end, which takes microseconds for 5 M
 * elements.
 */
const ROOM_MIN = 8

export class BlockIndex {
  /** The number of elements in all blocks. */
  total = 0
  /** True once the list has been freed. */
  isGone = false
  #ids = new Float64Array(ROOM_MIN)
  #nodes = new Int32Array(ROOM_MIN)
  #labels = new Float64Array(ROOM_MIN)
  #counts = new Int32Array(ROOM_MIN)
  /** The blocks occupy the range `[#from, #to)` of the arrays. */
  #from = ROOM_MIN / 2
  #to = ROOM_MIN / 2
  #lastId = 0
  /** The number of elements before the block that `atPosition` found last. */
  before = 0

  get length(): number {
    return this.#to - this.#from
  }

  /** The bytes of this index's arrays, which are JavaScript memory and not part of the keyspace's pages. */
  get bytes(): number {
    return this.#ids.byteLength + this.#nodes.byteLength + this.#labels.byteLength + this.#counts.byteLength
  }

  node(i: number): number {
    return this.#nodes[this.#from + i]!
  }

  /** Returns the ids, in the list's table, of `count` blocks starting at the i-th. */
  ids(i: number, count: number): Float64Array {
    return this.#ids.slice(this.#from + i, this.#from + i + count)
  }

  /** Returns an unused id for a new block in the list's table. */
  freshId(): number {
    return ++this.#lastId
  }

  /** The label of the i-th block's first element, or Infinity if `i` is past the last block. */
  label(i: number): number {
    return i < this.length ? this.#labels[this.#from + i]! : Number.POSITIVE_INFINITY
  }

  count(i: number): number {
    return this.#counts[this.#from + i]!
  }

  set(i: number, node: number, label: number, count: number): void {
    const at = this.#from + i
    this.#nodes[at] = node
    this.total += count - this.#counts[at]!
    this.#labels[at] = label
    this.#counts[at] = count
  }

  /** Inserts a block at position `i`. The block gets the id that `freshId` returned last. */
  insert(i: number, node: number, label: number, count: number): void {
    if (i === 0 ? this.#from === 0 : this.#to === this.#nodes.length) this.#resize()
    if (i === 0) this.#from--
    else {
      this.#move(this.#from + i, this.#from + i + 1)
      this.#to++
    }
    const at = this.#from + i
    this.#ids[at] = this.#lastId
    this.#counts[at] = 0
    this.set(i, node, label, count)
  }

  /** Takes `count` blocks out, from the i-th on. */
  remove(i: number, count: number): void {
    for (let at = this.#from + i; at < this.#from + i + count; at++) this.total -= this.#counts[at]!
    if (i === 0) this.#from += count
    else {
      this.#move(this.#from + i + count, this.#from + i)
      this.#to -= count
    }
    if (this.#nodes.length > ROOM_MIN && this.length * 8 < this.#nodes.length) this.#resize()
  }

  /** Returns the position of the last block whose first label is at most `label`, or 0 if there is none. */
  atLabel(label: number): number {
    let low = this.#from
    let high = this.#to - 1
    if (high < low || label >= this.#labels[high]!) return Math.max(0, high - this.#from)
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if (this.#labels[middle]! <= label) low = middle
      else high = middle - 1
    }
    return low - this.#from
  }

  /**
   * Returns the block that holds the element at `position`, which must exist. Sets `before` to the number of elements
   * in earlier blocks.
   */
  atPosition(position: number): number {
    const counts = this.#counts
    if (position * 2 < this.total) {
      let at = this.#from
      let before = 0
      while (before + counts[at]! <= position) before += counts[at++]!
      this.before = before
      return at - this.#from
    }
    let at = this.#to - 1
    let before = this.total - counts[at]!
    while (before > position) before -= counts[--at]!
    this.before = before
    return at - this.#from
  }

  #move(from: number, to: number): void {
    for (const array of [this.#ids, this.#nodes, this.#labels, this.#counts]) array.copyWithin(to, from, this.#to)
  }

  /** Reallocates the arrays with spare room for half the current number of blocks at each end. */
  #resize(): void {
    const {length} = this
    const margin = Math.max(ROOM_MIN / 2, length >>> 1)
    const moved = <T extends Float64Array | Int32Array>(old: T, fresh: T): T => {
      fresh.set(old.subarray(this.#from, this.#to), margin)
      return fresh
    }
    const room = length + 2 * margin
    this.#ids = moved(this.#ids, new Float64Array(room))
    this.#nodes = moved(this.#nodes, new Int32Array(room))
    this.#labels = moved(this.#labels, new Float64Array(room))
    this.#counts = moved(this.#counts, new Int32Array(room))
    this.#from = margin
    this.#to = margin + length
  }
}
