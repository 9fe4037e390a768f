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
  /** Of a large stream, and the place of the block. */
  #index: BlockIndex | null = null
  #i = 0
  /** Where the parts of the block begin, as far as they were looked for: to go back. */
  #places: number[] = []

  constructor(memory: Memory, parts: PartStore) {
    this.#memory = memory
    this.#parts = parts
  }

  /**
   * Goes to the first part with this name or a higher one; false: there is none, and the cursor stands behind the last.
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

  /** As `seek`, but goes to the last part before that. */
  seekBefore(stream: number, name: PartName): boolean {
    this.seek(stream, name)
    return this.back()
  }

  /** Goes to the part with so many before it, which is there. */
  seekPosition(stream: number, position: number): void {
    this.#stream = stream
    this.#index = isLarge(this.#memory, stream) ? this.#parts.index(stream) : null
    this.#open(this.#index?.atPosition(position) ?? 0)
    for (let left = position - (this.#index?.before ?? 0); left > 0; left--) this.at.forward()
  }

  /** False: it was the last. */
  forward(): boolean {
    this.at.forward()
    return this.at.isThere || this.#openNext()
  }

  /** False: it was the first. */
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
   * Parts from here up to the first one with this name or a higher one, or `max` if there are more; the cursor ends
   * somewhere.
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
