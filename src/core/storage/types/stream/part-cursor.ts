/** A cursor over the parts of a stream. It is valid until the stream or memory changes. */
import {isLarge} from '../../keyspace/node.ts'
import {Block} from './block.ts'
import {HEAD_BYTES} from './head.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {BlockIndex} from './block-index.ts'
import type {PartName} from './part-name.ts'
import type {PartStore} from './part-store.ts'

export class PartCursor {
  readonly at = new Block()
  readonly #memory: Memory
  readonly #parts: PartStore
  #stream = 0
  /** The block index of a large stream (null for a packed one), and the current block's position in it. */
  #index: BlockIndex | null = null
  #i = 0
  /** The offsets of the current block's parts, collected on demand so that `back` can step backwards. */
  #places: number[] = []

  constructor(memory: Memory, parts: PartStore) {
    this.#memory = memory
    this.#parts = parts
  }

  /**
   * Moves to the first part whose name is at least `name`. If there is none, returns false and ends up past the last
   * part.
   */
  seek(stream: number, name: PartName): boolean {
    this.#stream = stream
    this.#index = isLarge(this.#memory, stream) ? this.#parts.index(stream) : null
    if (this.#index?.length === 0) {
      this.#i = 0
      this.at.at = this.at.end = this.at.index = 0
      return false
    }
    this.#open(this.#index?.find(name) ?? 0)
    this.at.seek(name)
    return this.at.isThere || this.#openNext()
  }

  /** Moves to the last part whose name is below `name`. Returns false if there is none. */
  seekBefore(stream: number, name: PartName): boolean {
    this.seek(stream, name)
    return this.back()
  }

  /** Moves to the part at the 0-based `position`, which must exist. */
  seekPosition(stream: number, position: number): void {
    this.#stream = stream
    this.#index = isLarge(this.#memory, stream) ? this.#parts.index(stream) : null
    this.#open(this.#index?.atPosition(position) ?? 0)
    for (let left = position - (this.#index?.before ?? 0); left > 0; left--) this.at.forward()
  }

  /** Moves to the next part. Returns false if there is none. */
  forward(): boolean {
    this.at.forward()
    return this.at.isThere || this.#openNext()
  }

  /** Moves to the previous part. Returns false if there is none. */
  back(): boolean {
    const {at} = this
    let place = at.index
    if (place === 0) {
      if (this.#index === null || this.#i === 0) return false
      this.#open(this.#i - 1)
      place = this.#index.count(this.#i)
    }
    if (this.#places.length < place) {
      const places: number[] = []
      for (at.goTo(at.from, 0); places.length < place; at.forward()) places.push(at.at)
      this.#places = places
    }
    at.goTo(this.#places[place - 1]!, place - 1)
    return true
  }

  /**
   * Counts the parts from the current one up to but excluding the first whose name is at least `name`. The result is
   * capped at `max`. The cursor's position is undefined afterwards.
   */
  countUntil(name: PartName, max: number): number {
    const index = this.#index
    const {at} = this
    if (!at.isThere) return 0
    let count = -at.index
    if (index !== null && this.#i + 1 < index.length && !index.isAtOrBehind(this.#i + 1, name)) {
      if (count + index.count(this.#i) >= max) return max
      const last = index.find(name)
      count += index.countOf(this.#i, last - this.#i)
      this.#open(last)
    }
    at.seek(name)
    return Math.min(max, count + at.index)
  }

  #openNext(): boolean {
    if (this.#index === null || this.#i + 1 >= this.#index.length) return false
    this.#open(this.#i + 1)
    return true
  }

  #open(i: number): void {
    this.#i = i
    this.#places = []
    this.at.open(
      this.#memory,
      this.#index === null ? this.#stream : this.#parts.blockNode(this.#stream, i),
      this.#index === null ? HEAD_BYTES : 0,
    )
  }
}
