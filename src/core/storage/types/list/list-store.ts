/**
 * Stores lists. A small list is one block (list-block.ts) in its key's node. Above 8 KB it is large: its table holds
 * blocks of up to 4 KB, and an index (block-index.ts) has their order. A list that shrinks to half that size becomes
 * small again, as in Redis.
 *
 * `cursor` is for reading. It points at one element, and is valid until the list changes.
 */
import {BLOCK_BYTES_MAX} from '../packed-blocks.ts'
import {BlockWriter} from './block-writer.ts'
import {Block, BLOCK_HEAD_BYTES, STEP, countInBlock, elementBytes, writeBlockHead, writeElement} from './list-block.ts'
import {BlockIndex} from './block-index.ts'
import {ListCursor} from './list-cursor.ts'
import {readLabel} from './list-labels.ts'
import {DESCRIPTOR_BYTES} from '../../keyspace/dict.ts'
import {KIND_FIXED} from '../../keyspace/memory.ts'
import {
  FLAG_EXPIRES,
  FLAG_LARGE,
  NO_EXPIRY,
  TABLE_POINTER_BYTES,
  flagsOfType,
  isLarge,
  pageBytes,
  setExpireAt,
  setTable,
  tableOf,
  typeOf,
  valueLength,
  valueOffset,
  writeBytes,
} from '../../keyspace/node.ts'
import {OP_PART_CUT, OP_PART_SET} from '../../../../record/op.ts'
import type {Change} from '../../../../record/codec.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

/** A list of more bytes than this is not packed in its key's node. */
export const PACKED_BYTES_MAX = 8192
/** A block that shrinks below MERGE_BYTES_MAX is merged with a neighbour, if both fit in MERGED_BYTES_MAX. */
const MERGE_BYTES_MAX = BLOCK_BYTES_MAX / 4
const MERGED_BYTES_MAX = BLOCK_BYTES_MAX / 2

export class ListStore {
  /**
   * The size up to which OBJECT ENCODING reports a list as a listpack, as Redis would. Neither this setting nor
   * `compressDepth` affects how kv stores a list.
   */
  listpackSize = -2
  compressDepth = '0'
  readonly #type: number
  readonly #keyspace: KeyStore
  readonly #memory: Memory
  readonly #writer: BlockWriter
  /** A shared cursor for the running command. */
  readonly cursor: ListCursor
  /** The block index of each large list, by the list's table. */
  readonly #indexes = new Map<number, BlockIndex>()
  /** Caches the last result of `index` and its list's node, because consecutive calls are usually about one list. */
  #index: BlockIndex | null = null
  #node = 0
  readonly #from = new Block()
  readonly #to = new Block()

  /** `type` is the TYPE_* code of the keys. JSON documents use a ListStore too, for their pieces. */
  constructor(keyspace: KeyStore, type: number) {
    this.#type = type
    this.#keyspace = keyspace
    this.#memory = keyspace.memory
    this.#writer = new BlockWriter(keyspace, type)
    this.cursor = new ListCursor(keyspace.memory, this)
  }

  count(node: number): number {
    if (isLarge(this.#memory, node)) return this.index(node).total
    return countInBlock(this.#memory, node)
  }

  /** Label of the first or the last element. */
  endLabel(node: number, isLeft: boolean): number {
    let block = node
    if (isLarge(this.#memory, node)) {
      const index = this.index(node)
      if (isLeft) return index.label(0)
      block = index.node(index.length - 1)
    }
    this.#from.open(this.#memory, block)
    return isLeft ? this.#from.firstLabel : this.#from.lastLabel
  }

  /** Returns the block index of a large list. */
  index(node: number): BlockIndex {
    if (node !== this.#node) {
      this.#index = this.#indexOf(tableOf(this.#memory, node))
      this.#node = node
    }
    return this.#index!
  }

  /** Called after a large list's key node was copied to the new address `node`. */
  moved(node: number): void {
    this.#keyspace.dict.setOwner(tableOf(this.#memory, node), node)
    this.#node = 0
  }

  #indexOf(table: number): BlockIndex {
    return this.#indexes.get(table)!
  }

  /** Updates the index after one of a large list's blocks was copied to the new address `block`. */
  blockMoved(node: number, block: number): void {
    const index = this.index(node)
    this.#from.open(this.#memory, block)
    const {firstLabel, count} = this.#from
    const i = index.atLabel(firstLabel)
    // Compare ids, because the block may have been cut from the list and only be waiting to be freed.
    if (index.ids(i, 1)[0] === this.#writer.idOf(block)) index.set(i, block, firstLabel, count)
  }

  /** Applies a list's record. See `KeyType.apply`. */
  apply(change: Change): number {
    const {op, bucket} = change
    let {node} = change
    if (node !== 0 && typeOf(this.#memory, node) !== this.#type) {
      // The key is a list on the master, so the value of another type here is stale: a record was lost.
      if (op !== OP_PART_SET) return node
      this.#keyspace.remove(bucket, node)
      node = 0
    }
    if (node !== 0 && isLarge(this.#memory, node) && this.#applyAtEnd(this.index(node), change)) return node
    if (op === OP_PART_SET) return this.#set(change, node)
    if (node === 0) return 0
    const isCut = op === OP_PART_CUT
    const label = change.partLen === 0 ? 0 : readLabel(change.part, change.partOff, change.partLen)
    const end = !isCut
      ? label + 1
      : change.valueLen === 0
        ? Number.POSITIVE_INFINITY
        : readLabel(change.value, change.valueOff, change.valueLen)
    const list = this.#remove(bucket, node, label, end)
    if (this.count(list) > 0) return list
    this.#keyspace.remove(bucket, list)
    return 0
  }

  /**
   * Hot path: applies a push or pop in place, in the first or last block of a list that has several. Returns false, and
   * changes nothing, for any other change.
   */
  #applyAtEnd(index: BlockIndex, change: Change): boolean {
    const {op} = change
    if (op === OP_PART_CUT || index.length < 2) return false
    const label = readLabel(change.part, change.partOff, change.partLen)
    const isLeft = label <= index.label(0)
    const i = isLeft ? 0 : index.length - 1
    const node = index.node(i)
    const block = this.#from
    block.open(this.#memory, node)
    if (block.hasJumps) return false
    const end = isLeft ? block.firstLabel : block.firstLabel + STEP * (block.count - 1)
    const isDone =
      op === OP_PART_SET
        ? label === (isLeft ? end - STEP : end + STEP) && block.push(this.#memory, node, isLeft, change)
        : label === end && block.pop(this.#memory, node, isLeft)
    if (isDone) index.set(i, node, block.firstLabel, block.count)
    return isDone
  }

  /**
   * Sets or inserts the element with the change's label, creating the list if `node` is 0. The value must not be a view
   * of this list's memory.
   */
  #set(change: Change, node: number): number {
    const {bucket, valueLen} = change
    const label = readLabel(change.part, change.partOff, change.partLen)
    const size = elementBytes(valueLen, true)
    let list = node
    if (node === 0) {
      if (BLOCK_HEAD_BYTES + size <= PACKED_BYTES_MAX) return this.#makePacked(change, label)
      list = this.#makeLarge(change, NO_EXPIRY)
      this.#keyspace.enterNode(bucket, 0, list, change.hash)
    } else if (!isLarge(this.#memory, node)) {
      if (valueLength(this.#memory, node) + size <= PACKED_BYTES_MAX) {
        this.#from.open(this.#memory, node)
        if (this.#from.isNext(label)) return this.#writer.append(bucket, 0, node, this.#from, change)
        if (this.#from.isBefore(label)) return this.#writer.prepend(bucket, 0, node, this.#from, change)
        this.#aim(node, label, label + 1)
        return this.#writer.edit(bucket, 0, node, this.#from, this.#to, change, label)
      }
      list = this.#enlarge(bucket, node)
    }
    this.#setLarge(list, change, label)
    return list
  }

  /**
   * Points `#from` at the block's first element with a label of at least `label`, and `#to` at the first with at least
   * `end`.
   */
  #aim(block: number, label: number, end: number): void {
    const from = this.#from
    const to = this.#to
    from.open(this.#memory, block)
    from.seekLabel(label)
    to.copy(from)
    if (to.label < end) {
      to.forward()
      if (to.label < end) to.seekLabel(end)
    }
  }

  #makePacked(change: Change, label: number): number {
    const {value, valueOff, valueLen} = change
    const bytes = BLOCK_HEAD_BYTES + elementBytes(valueLen, false)
    const node = this.#keyspace.makeNode(change, flagsOfType(this.#type), bytes)
    writeBlockHead(this.#memory, node, label, 1, false)
    const at = valueOffset(this.#memory, node) + BLOCK_HEAD_BYTES
    writeElement(this.#memory, node, at, label, false, value, valueOff, valueLen)
    this.#keyspace.enterNode(change.bucket, 0, node, change.hash)
    return node
  }

  /** Allocates an empty large list for the change's key, not yet in any index. */
  make(change: Change): number {
    return this.#makeLarge(change, change.at)
  }

  #makeLarge(change: Change, at: number): number {
    const flags = flagsOfType(this.#type) | FLAG_LARGE | (at === NO_EXPIRY ? 0 : FLAG_EXPIRES)
    const list = this.#keyspace.makeNode(change, flags, TABLE_POINTER_BYTES)
    if (at !== NO_EXPIRY) setExpireAt(this.#memory, list, at)
    this.#makeTable(list)
    return list
  }

  #makeTable(list: number): number {
    const table = this.#memory.alloc(DESCRIPTOR_BYTES, KIND_FIXED)
    this.#keyspace.dict.reset(table)
    setTable(this.#memory, list, table)
    this.#keyspace.dict.setOwner(table, list)
    this.#indexes.set(table, new BlockIndex())
    this.#node = 0
    return table
  }

  /** Turns a packed list into a large one; returns its new node. */
  #enlarge(bucket: number, node: number): number {
    const memory = this.#memory
    const from = this.#from
    const fresh = this.#keyspace.remakeNode(node, flagsOfType(this.#type) | FLAG_LARGE, TABLE_POINTER_BYTES)
    const table = this.#makeTable(fresh)
    from.open(memory, node)
    const index = this.#indexOf(table)
    const block = this.#writer.make(table, index.freshId(), from.end - from.start)
    index.insert(0, block, from.firstLabel, from.count)
    writeBytes(memory, block, valueOffset(memory, block), from.bytes, from.start, from.end - from.start)
    this.#keyspace.enterNode(bucket, node, fresh)
    return fresh
  }

  /** Sets or inserts an element of a large list. The list's own node does not move. */
  add(list: number, change: Change): void {
    this.#setLarge(list, change, readLabel(change.part, change.partOff, change.partLen))
  }

  #setLarge(list: number, change: Change, label: number): void {
    const table = tableOf(this.#memory, list)
    const index = this.#indexOf(table)
    if (index.length === 0) return this.#addBlock(table, index, 0, change, label)
    const i = index.atLabel(label)
    const block = index.node(i)
    const from = this.#from
    from.open(this.#memory, block)
    if (from.end - from.start + elementBytes(change.valueLen, false) <= BLOCK_BYTES_MAX) {
      if (from.isNext(label)) {
        const fresh = this.#writer.append(0, table, block, from, change)
        return index.set(i, fresh, from.firstLabel, from.count + 1)
      }
      if (from.isBefore(label)) {
        const fresh = this.#writer.prepend(0, table, block, from, change)
        return index.set(i, fresh, label, from.count + 1)
      }
    }
    this.#aim(block, label, label + 1)
    const isThere = from.label === label
    const size = from.end - from.start - (isThere ? from.next - from.at : 0) + elementBytes(change.valueLen, true)
    if (size <= BLOCK_BYTES_MAX || (isThere && from.count === 1)) {
      this.#edit(table, index, i, block, change, label)
      return
    }
    if (isThere) {
      this.#edit(table, index, i, block, null, label)
      return this.#setLarge(list, change, label)
    }
    if (from.index === from.count) return this.#addBlock(table, index, i + 1, change, label)
    if (from.index === 0) return this.#addBlock(table, index, i, change, label)
    this.#split(table, index, i, block)
    this.#setLarge(list, change, label)
  }

  /**
   * Replaces the elements from `#from` up to `#to` in the i-th block with the change's value, or removes them if
   * `change` is null.
   */
  #edit(table: number, index: BlockIndex, i: number, block: number, change: Change | null, label: number): number {
    const fresh = this.#writer.edit(0, table, block, this.#from, this.#to, change, label)
    this.#from.open(this.#memory, fresh)
    index.set(i, fresh, this.#from.firstLabel, this.#from.count)
    return fresh
  }

  #addBlock(table: number, index: BlockIndex, i: number, change: Change, label: number): void {
    const {value, valueOff, valueLen} = change
    const bytes = BLOCK_HEAD_BYTES + elementBytes(valueLen, false)
    const block = this.#writer.make(table, index.freshId(), bytes, this.#writer.roomFor(bytes))
    index.insert(i, block, label, 1)
    writeBlockHead(this.#memory, block, label, 1, false)
    const at = valueOffset(this.#memory, block) + BLOCK_HEAD_BYTES
    writeElement(this.#memory, block, at, label, false, value, valueOff, valueLen)
  }

  /** Splits the i-th block: the elements from `#from` on move to a new block. */
  #split(table: number, index: BlockIndex, i: number, block: number): void {
    const {label, count, index: place, firstLabel} = this.#from
    index.insert(i + 1, this.#writer.copyRest(table, this.#from, index.freshId()), label, count - place)
    index.set(i, this.#writer.cut(table, block, this.#from), firstLabel, place)
  }

  /**
   * Removes the elements with labels in `[label, end)`, but keeps the list even if it is now empty. Returns the list's
   * node.
   */
  #remove(bucket: number, node: number, label: number, end: number): number {
    if (!isLarge(this.#memory, node)) {
      this.#aim(node, label, end)
      if (this.#from.at === this.#to.at) return node
      return this.#writer.edit(bucket, 0, node, this.#from, this.#to, null, label)
    }
    const table = tableOf(this.#memory, node)
    const index = this.#indexOf(table)
    const before = index.total
    let i = index.atLabel(label)
    let small = -1
    if (index.label(i) < label) {
      if (this.#removeWithin(table, index, i, label, end)) small = i
      i++
    }
    const last = end === Infinity ? index.length : index.atLabel(end)
    if (last > i) {
      this.#writer.removeAll(table, index, index.ids(i, last - i))
      index.remove(i, last - i)
    }
    if (i < index.length && index.label(i) < end && this.#removeWithin(table, index, i, label, end)) small = i
    if (small >= 0) this.#merge(table, index, small)
    return index.total === before ? node : this.#shrink(bucket, node, index)
  }

  /**
   * Removes the elements with labels in `[label, end)` from the i-th block, and frees the block if it becomes empty.
   * Returns true if the block remains and is now small enough to merge.
   */
  #removeWithin(table: number, index: BlockIndex, i: number, label: number, end: number): boolean {
    const block = index.node(i)
    this.#aim(block, label, end)
    if (this.#from.at === this.#to.at) return false
    const fresh = this.#edit(table, index, i, block, null, label)
    if (index.count(i) > 0) return valueLength(this.#memory, fresh) < MERGE_BYTES_MAX
    this.#writer.remove(table, fresh)
    index.remove(i, 1)
    return false
  }

  /** Joins a small block with a neighbour, if both are small. */
  #merge(table: number, index: BlockIndex, i: number): void {
    const first = i + 1 < index.length ? i : i - 1
    if (first < 0) return
    const left = index.node(first)
    const right = index.node(first + 1)
    if (valueLength(this.#memory, left) + valueLength(this.#memory, right) > MERGED_BYTES_MAX) return
    const count = index.count(first) + index.count(first + 1)
    const fresh = this.#writer.merge(table, left, right)
    index.remove(first + 1, 1)
    index.set(first, fresh, index.label(first), count)
  }

  /** Packs a large list back into its key's node if it has become small enough. Returns the list's node. */
  #shrink(bucket: number, node: number, index: BlockIndex): number {
    if (index.length !== 1) return node
    const memory = this.#memory
    const block = index.node(0)
    const bytes = valueLength(memory, block)
    if (bytes > PACKED_BYTES_MAX / 2) return node
    const fresh = this.#keyspace.remakeNode(node, flagsOfType(this.#type), bytes)
    writeBytes(memory, fresh, valueOffset(memory, fresh), pageBytes(memory, block), valueOffset(memory, block), bytes)
    this.#keyspace.enterNode(bucket, node, fresh)
    return fresh
  }

  /** Frees the blocks and the index of a large list whose key is being freed. */
  release(node: number): void {
    const table = tableOf(this.#memory, node)
    this.#indexOf(table).isGone = true
    this.#indexes.delete(table)
    this.#node = 0
    this.#index = null
    this.#keyspace.releaseTable(table)
  }
}
