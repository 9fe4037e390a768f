/** Iterates over the elements of a list, block by block. It is valid until the list changes. */
import {Block} from './list-block.ts'
import {isLarge} from '../../keyspace/node.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {BlockIndex} from './block-index.ts'

/** The part of the list store that a cursor needs. */
interface ListIndexes {
  index(node: number): BlockIndex
}

export class ListCursor {
  /** Points at the current element. */
  readonly at = new Block()
  readonly #memory: Memory
  readonly #store: ListIndexes
  #index: BlockIndex | null = null
  #i = 0

  constructor(memory: Memory, store: ListIndexes) {
    this.#memory = memory
    this.#store = store
  }

  /** Moves to the element at `position`, which must exist. */
  seek(node: number, position: number): void {
    this.#index = isLarge(this.#memory, node) ? this.#store.index(node) : null
    if (this.#index === null) {
      this.at.open(this.#memory, node)
      return this.at.seek(position)
    }
    this.#open(this.#index.atPosition(position))
    this.at.seek(position - this.#index.before)
  }

  /** Moves to the first element whose label is at least `label`. Returns false if there is none. */
  seekLabel(node: number, label: number): boolean {
    this.#index = isLarge(this.#memory, node) ? this.#store.index(node) : null
    if (this.#index === null) this.at.open(this.#memory, node)
    else this.#open(this.#index.atLabel(label))
    this.at.seekLabel(label)
    return this.at.index < this.at.count || this.#nextBlock()
  }

  /** Moves to the next element. Returns false if there is none. */
  forward(): boolean {
    if (this.at.index + 1 === this.at.count) return this.#nextBlock()
    this.at.forward()
    return true
  }

  #nextBlock(): boolean {
    if (this.#index === null || this.#i + 1 >= this.#index.length) return false
    this.#open(this.#i + 1)
    this.at.first()
    return true
  }

  /** Moves to the previous element. Returns false if there is none. */
  back(): boolean {
    if (this.at.index > 0) {
      this.at.back()
      return true
    }
    if (this.#index === null || this.#i === 0) return false
    this.#open(this.#i - 1)
    this.at.last()
    return true
  }

  /** The label of the current element. */
  get label(): number {
    // After a backward step the label may be unknown. Recompute it from the start of the block.
    if (Number.isNaN(this.at.label)) {
      const {index} = this.at
      this.at.first()
      while (this.at.index < index) this.at.forward()
    }
    return this.at.label
  }

  #open(i: number): void {
    this.#i = i
    this.at.open(this.#memory, this.#index!.node(i))
  }
}
