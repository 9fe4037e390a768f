/**
 * A block holds some elements of a list, packed one after the other. A small list is a single block in its key's node.
 * A large list is a sequence of blocks.
 *
 *   block   = first label float64 | count u16, whose top bit is set if there are jumps | element ...
 *   element = head varint: length * 2, + 1 for a jump | label float64, only in a jump | value
 *             | size of the fields before, as a varint that is read backwards
 *
 * Each element has a label, which orders it (list-labels.ts). A pushed element's label is one STEP from its
 * neighbour's, so most labels are not stored. Only a *jump*, whose label does not follow from the previous element,
 * stores one. The first element is never a jump, because the block's head has its label.
 *
 * A `Block` points at one element of a block and reads it in place. It is valid until the list changes.
 */
import {
  pageBytes,
  pageView,
  setValueLength,
  valueLength,
  valueOffset,
  valueRoom,
  writeBytes,
} from '../../keyspace/node.ts'
import {BLOCK_BYTES_MAX} from '../packed-blocks.ts'
import type {Change} from '../../../../record/codec.ts'
import type {Memory} from '../../keyspace/memory.ts'

/**
 * The distance between the labels of two elements that were pushed one after the other. It leaves room for inserts
 * between them.
 */
export const STEP = 32
export const BLOCK_HEAD_BYTES = 10
const COUNT_AT = 8
const HAS_JUMPS = 0x8000
const LABEL_BYTES = 8
const MORE = 0x80

const NO_BYTES: Buffer = Buffer.alloc(0)
const NO_VIEW = new DataView(NO_BYTES.buffer)

export class Block {
  bytes: Buffer = NO_BYTES
  view = NO_VIEW
  start = 0
  end = 0
  count = 0
  hasJumps = false
  firstLabel = 0

  /**
   * The current element's offset in the page, and its index in the block. Past the last element, `index` equals
   * `count`.
   */
  at = 0
  index = 0
  /**
   * The current element's label. NaN if `back` reached the element across a jump. It is always known after `seekLabel`
   * and forward steps.
   */
  label = 0
  isJump = false
  valueOff = 0
  valueLen = 0
  next = 0
  /** Label of the element before the one that `seekLabel` found; NaN if there is none. */
  before = Number.NaN

  open(memory: Memory, node: number): void {
    const bytes = pageBytes(memory, node)
    if (this.bytes !== bytes) {
      this.bytes = bytes
      this.view = pageView(memory, node)
    }
    this.start = valueOffset(memory, node)
    this.end = this.start + valueLength(memory, node)
    const count = this.view.getUint16(this.start + COUNT_AT, true)
    this.count = count & ~HAS_JUMPS
    this.hasJumps = (count & HAS_JUMPS) !== 0
    this.firstLabel = this.view.getFloat64(this.start, true)
  }

  /** True if `label` is one STEP after the last element of a block without jumps, as for a push to the right. */
  isNext(label: number): boolean {
    return !this.hasJumps && label === this.firstLabel + STEP * this.count
  }

  /** True if `label` is one STEP before the first element, as for a push to the left, so that no jump is needed. */
  isBefore(label: number): boolean {
    return label === this.firstLabel - STEP
  }

  /** The label of the block's last element. Reading it may change the current element. */
  get lastLabel(): number {
    if (this.hasJumps) this.last()
    return this.hasJumps ? this.label : this.firstLabel + STEP * (this.count - 1)
  }

  /**
   * Adds the change's value in place at one end of a block without jumps. Returns false if the node has no room.
   * Afterwards only `count` and `firstLabel` are valid.
   */
  push(memory: Memory, node: number, isLeft: boolean, {value, valueOff, valueLen}: Change): boolean {
    const size = elementBytes(valueLen, false)
    const used = this.end - this.start + size
    if (used > Math.min(BLOCK_BYTES_MAX, valueRoom(memory, node))) return false
    const at = isLeft ? this.start + BLOCK_HEAD_BYTES : this.end
    if (isLeft) this.bytes.copyWithin(at + size, at, this.end)
    writeElement(memory, node, at, 0, false, value, valueOff, valueLen)
    setValueLength(memory, node, used)
    this.#counted(isLeft, 1)
    return true
  }

  /**
   * Removes the element at one end in place. Returns false if it is the only one. The node is not shrunk, because a
   * block at the end of a list is soon emptied or refilled.
   */
  pop(memory: Memory, node: number, isLeft: boolean): boolean {
    if (this.count === 1) return false
    if (isLeft) {
      this.first()
      this.bytes.copyWithin(this.at, this.next, this.end)
    } else this.last()
    setValueLength(memory, node, this.end - this.start - (this.next - this.at))
    this.#counted(isLeft, -1)
    return true
  }

  #counted(isLeft: boolean, by: number): void {
    this.count += by
    this.view.setUint16(this.start + COUNT_AT, this.count, true)
    if (!isLeft) return
    this.firstLabel -= by * STEP
    this.view.setFloat64(this.start, this.firstLabel, true)
  }

  /** Points this Block at the same block and element as `other`. */
  copy(other: Block): void {
    this.bytes = other.bytes
    this.view = other.view
    this.start = other.start
    this.end = other.end
    this.count = other.count
    this.hasJumps = other.hasJumps
    this.firstLabel = other.firstLabel
    this.at = other.at
    this.index = other.index
    this.label = other.label
    this.isJump = other.isJump
    this.valueOff = other.valueOff
    this.valueLen = other.valueLen
    this.next = other.next
  }

  first(): void {
    this.#read(this.start + BLOCK_HEAD_BYTES, 0, this.firstLabel)
  }

  last(): void {
    if (!this.hasJumps) {
      this.#behind(this.firstLabel + STEP * this.count)
      return this.back()
    }
    this.first()
    let hasJumps = false
    while (this.index + 1 < this.count) {
      this.forward()
      hasJumps ||= this.isJump
    }
    if (hasJumps) return
    // The block's last jump has been removed, so clear its flag.
    this.hasJumps = false
    this.view.setUint16(this.start + COUNT_AT, this.count, true)
  }

  /** Moves to the next element, or past the last one. */
  forward(): void {
    if (this.index + 1 < this.count) this.#read(this.next, this.index + 1, this.label + STEP)
    else this.#behind(Number.POSITIVE_INFINITY)
  }

  /** Moves to the previous element, which must exist. */
  back(): void {
    const {bytes} = this
    let from = this.at - 1
    let size = bytes[from]! & ~MORE
    for (let shift = 7; (bytes[from]! & MORE) !== 0; shift += 7) size += (bytes[--from]! & ~MORE) * 2 ** shift
    const index = this.index - 1
    const label = index === 0 ? this.firstLabel : this.isJump ? Number.NaN : this.label - STEP
    this.#read(from - size, index, label)
  }

  /** Moves to the element at `index`, which must exist. */
  seek(index: number): void {
    if (this.hasJumps || index * 2 < this.count) {
      this.first()
      while (this.index < index) this.forward()
    } else {
      this.last()
      while (this.index > index) this.back()
    }
  }

  /**
   * Moves to the first element whose label is at least `label`, or past the last one, and sets `before`. Returns true
   * on an exact match.
   */
  seekLabel(label: number): boolean {
    const {count, firstLabel} = this
    this.before = Number.NaN
    if (!this.hasJumps) {
      const index = Math.max(0, Math.ceil((label - firstLabel) / STEP))
      if (index < count) this.seek(index)
      else this.#behind(Number.POSITIVE_INFINITY)
      if (this.index > 0) this.before = firstLabel + STEP * (this.index - 1)
      return this.label === label
    }
    this.first()
    while (this.label < label) {
      this.before = this.label
      this.forward()
    }
    return this.label === label
  }

  #behind(label: number): void {
    this.at = this.end
    this.next = this.end
    this.index = this.count
    this.label = label
    this.isJump = false
    this.valueLen = 0
  }

  #read(at: number, index: number, label: number): void {
    const {bytes} = this
    let from = at
    let head = bytes[from++]!
    if (head >= MORE) {
      head &= ~MORE
      for (let shift = 7; ; shift += 7) {
        const byte = bytes[from++]!
        head += (byte & ~MORE) * 2 ** shift
        if (byte < MORE) break
      }
    }
    this.isJump = (head & 1) !== 0
    this.label = label
    if (this.isJump) {
      this.label = this.view.getFloat64(from, true)
      from += LABEL_BYTES
    }
    this.at = at
    this.index = index
    this.valueOff = from
    this.valueLen = head >>> 1
    const end = from + this.valueLen
    this.next = end + varintBytes(end - at)
  }
}

/** The number of elements in the block that this node holds. */
export function countInBlock(memory: Memory, node: number): number {
  return pageView(memory, node).getUint16(valueOffset(memory, node) + COUNT_AT, true) & ~HAS_JUMPS
}

/** Bytes that an element with a value of this length takes. */
export function elementBytes(valueLen: number, isJump: boolean): number {
  const size = varintBytes(valueLen * 2) + (isJump ? LABEL_BYTES : 0) + valueLen
  return size + varintBytes(size)
}

export function writeBlockHead(
  memory: Memory,
  node: number,
  firstLabel: number,
  count: number,
  hasJumps: boolean,
): void {
  const view = pageView(memory, node)
  const at = valueOffset(memory, node)
  view.setFloat64(at, firstLabel, true)
  view.setUint16(at + COUNT_AT, count | (hasJumps ? HAS_JUMPS : 0), true)
}

/**
 * Writes an element at offset `at` of the node's page, including its label if `isJump`. Returns the offset after it.
 */
export function writeElement(
  memory: Memory,
  node: number,
  at: number,
  label: number,
  isJump: boolean,
  value: Buffer,
  from: number,
  length: number,
): number {
  const bytes = pageBytes(memory, node)
  let to = at
  let head = length * 2 + (isJump ? 1 : 0)
  for (; head >= MORE; head = Math.floor(head / MORE)) bytes[to++] = (head % MORE) | MORE
  bytes[to++] = head
  if (isJump) {
    pageView(memory, node).setFloat64(to, label, true)
    to += LABEL_BYTES
  }
  writeBytes(memory, node, to, value, from, length)
  to += length
  let size = to - at
  const end = to + varintBytes(size)
  for (to = end - 1; size >= MORE; size = Math.floor(size / MORE)) bytes[to--] = (size % MORE) | MORE
  bytes[to] = size
  return end
}

function varintBytes(value: number): number {
  return value < 0x80 ? 1 : value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : value < 0x1000_0000 ? 4 : 5
}
