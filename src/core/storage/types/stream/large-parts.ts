/**
 * Stores the parts of large streams in blocks of up to 4 KB. The blocks are the nodes of the stream's table, and an
 * index (block-index.ts) has their order. No operation here moves the stream's own node.
 */
import {Block, PartsBuilder, baseBytes, partBytes, writeBase, writePart} from './block.ts'
import {BlockIndex} from './block-index.ts'
import {BLOCK_BYTES_MAX} from '../packed-blocks.ts'
import {PartName} from './part-name.ts'
import {DESCRIPTOR_BYTES} from '../../keyspace/dict.ts'
import {KIND_FIXED} from '../../keyspace/memory.ts'
import {pageBytes, setTable, tableOf, valueLength, valueOffset, writeBytes} from '../../keyspace/node.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {NewPart} from './block.ts'
import type {PartBlocks} from './part-blocks.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

/** A block that shrinks below MERGE_BYTES_MAX is merged with a neighbour, if both fit in MERGED_BYTES_MAX. */
const MERGE_BYTES_MAX = BLOCK_BYTES_MAX / 4
const MERGED_BYTES_MAX = BLOCK_BYTES_MAX / 2

export class LargeParts {
  /** True if the part of the last `set` or `remove` existed before that call. */
  wasThere = false
  /**
   * If `wasThere`, the first four bytes of the part's old value as a u32. For a pending entry, that is its consumer.
   */
  before = 0
  /** The number of parts that the last `cut` removed. */
  removed = 0
  readonly #keyspace: KeyStore
  readonly #memory: Memory
  readonly #blocks: PartBlocks
  /** The block index of each large stream, by the stream's table. */
  readonly #indexes = new Map<number, BlockIndex>()
  readonly #at = new Block()
  readonly #other = new Block()
  readonly #builder = new PartsBuilder()
  readonly #name = new PartName()

  constructor(keyspace: KeyStore, blocks: PartBlocks) {
    this.#keyspace = keyspace
    this.#memory = keyspace.memory
    this.#blocks = blocks
  }

  index(node: number): BlockIndex {
    return this.#indexes.get(tableOf(this.#memory, node))!
  }

  /** Node of the i-th block. */
  blockNode(node: number, i: number): number {
    return this.#blocks.find(tableOf(this.#memory, node), this.index(node).id(i))
  }

  /** Gives the stream a table without parts. */
  begin(node: number): void {
    const table = this.#memory.alloc(DESCRIPTOR_BYTES, KIND_FIXED)
    this.#keyspace.dict.reset(table)
    setTable(this.#memory, node, table)
    this.#keyspace.dict.setOwner(table, node)
    this.#indexes.set(table, new BlockIndex())
  }

  /** Inserts the part, or replaces its value. `isLast` promises that no part of its kind has a higher name. */
  set(node: number, part: NewPart, isLast: boolean): void {
    const table = tableOf(this.#memory, node)
    const index = this.#indexes.get(table)!
    if (!isLast || !this.#append(table, index, part)) this.#set(table, index, part, isLast)
  }

  /**
   * XADD's fast path: appends the part to the last block of its kind, without a search. Returns false if there is no
   * such block or it is full.
   */
  #append(table: number, index: BlockIndex, part: NewPart): boolean {
    const i = index.lastOfKind(part.name.bytes[0]!)
    if (i < 0) return false
    const at = this.#at
    at.open(this.#memory, this.#blocks.find(table, index.id(i)), 0)
    if (at.end - at.start + partBytes(0, part.name.length, part.valueLen) > BLOCK_BYTES_MAX) return false
    at.goTo(at.end, index.count(i))
    this.#blocks.write(0, table, at, part, 0)
    index.setCount(i, at.index + 1)
    this.wasThere = false
    return true
  }

  #set(table: number, index: BlockIndex, part: NewPart, isLast: boolean): void {
    const {name} = part
    const add = (i: number): void => this.#addBlock(table, index, i, part)
    this.wasThere = false
    if (index.length === 0) return add(0)
    const kind = name.bytes[0]!
    let i = index.find(name)
    // A block holds parts of only one kind, so that a new entry always goes at the end of a block.
    if (index.kind(i) < kind && i + 1 < index.length && index.kind(i + 1) === kind) i++
    if (index.kind(i) !== kind) return add(index.kind(i) < kind ? i + 1 : i)
    index.lower(i)
    const at = this.#at
    at.open(this.#memory, this.#blocks.find(table, index.id(i)), 0)
    if (isLast) at.goTo(at.end, index.count(i))
    else at.seek(name)
    this.wasThere = at.isAt(name)
    if (this.wasThere) this.before = at.number
    const removed = this.wasThere ? at.next - at.at : 0
    const others = index.count(i) - (this.wasThere ? 1 : 0)
    if (others === 0 || at.end - at.start - removed + partBytes(0, name.length, part.valueLen) <= BLOCK_BYTES_MAX) {
      this.#blocks.write(0, table, at, part, removed)
      index.setCount(i, others + 1)
      return
    }
    if (this.wasThere) {
      this.#remove(table, index, name)
      this.#set(table, index, part, isLast)
      this.wasThere = true
      return
    }
    if (at.index === index.count(i)) return add(i + 1)
    if (at.index === 0) {
      at.readName(this.#name)
      index.setName(i, this.#name)
      return add(i)
    }
    this.#split(table, index, i)
    this.#set(table, index, part, isLast)
  }

  #addBlock(table: number, index: BlockIndex, i: number, part: NewPart): void {
    const {length} = part.name
    const id = index.insert(i, part.name, 1)
    const size = baseBytes(length) + partBytes(length, length, part.valueLen)
    const node = this.#blocks.make(table, id, size, this.#blocks.roomFor(size))
    const bytes = pageBytes(this.#memory, node)
    const start = valueOffset(this.#memory, node)
    writeBase(bytes, start, part.name)
    const to = writePart(bytes, start + baseBytes(length), length, part.name, part.valueLen)
    writeBytes(this.#memory, node, to, part.value, part.valueOff, part.valueLen)
  }

  /** Splits the i-th block: the parts from `#at` on move to a new block. `#at` must not be at the first part. */
  #split(table: number, index: BlockIndex, i: number): void {
    const at = this.#at
    const builder = this.#builder
    const [from, place, {node}] = [at.at, at.index, at]
    at.readName(this.#name)
    builder.clear()
    for (; at.isThere; at.forward()) builder.add(at, null)
    const id = index.insert(i + 1, this.#name, builder.count)
    const fresh = this.#blocks.make(table, id, builder.size, this.#blocks.roomFor(builder.size))
    writeBytes(this.#memory, fresh, valueOffset(this.#memory, fresh), builder.bytes, 0, builder.size)
    this.#blocks.splice(0, table, node, from - at.start, at.end - from, 0)
    index.setCount(i, place)
  }

  /** Removes the part, if it is there. */
  remove(node: number, name: PartName): void {
    const table = tableOf(this.#memory, node)
    this.#remove(table, this.#indexes.get(table)!, name)
  }

  #remove(table: number, index: BlockIndex, name: PartName): void {
    this.wasThere = false
    if (index.length === 0) return
    const i = index.find(name)
    const at = this.#at
    at.open(this.#memory, this.#blocks.find(table, index.id(i)), 0)
    at.seek(name)
    this.wasThere = at.isAt(name)
    if (!this.wasThere) return
    this.before = at.number
    const fresh = this.#blocks.splice(0, table, at.node, at.at - at.start, at.next - at.at, 0)
    if (this.#taken(table, index, i, fresh, 1) && valueLength(this.#memory, fresh) < MERGE_BYTES_MAX) {
      this.#merge(table, index, i)
    }
  }

  /**
   * Updates the index after `count` parts were removed from the i-th block. If the block is now empty, frees it and
   * returns false.
   */
  #taken(table: number, index: BlockIndex, i: number, node: number, count: number): boolean {
    const left = index.count(i) - count
    if (left > 0) {
      index.setCount(i, left)
      return true
    }
    this.#blocks.remove(table, node)
    index.remove(i, 1)
    return false
  }

  /** Joins a small block with a neighbour of its kind, if both are small. */
  #merge(table: number, index: BlockIndex, i: number): void {
    const memory = this.#memory
    const first = i + 1 < index.length ? i : i - 1
    if (first < 0 || index.kind(first) !== index.kind(first + 1)) return
    const left = this.#blocks.find(table, index.id(first))
    const right = this.#blocks.find(table, index.id(first + 1))
    if (valueLength(memory, left) + valueLength(memory, right) > MERGED_BYTES_MAX) return
    const [at, other, builder] = [this.#at, this.#other, this.#builder]
    at.open(memory, left, 0)
    builder.clear()
    for (other.open(memory, right, 0); other.isThere; other.forward()) builder.add(other, at)
    const offset = at.end - at.start
    const fresh = this.#blocks.splice(0, table, left, offset, 0, builder.size)
    writeBytes(memory, fresh, valueOffset(memory, fresh) + offset, builder.bytes, 0, builder.size)
    index.setCount(first, index.count(first) + builder.count)
    this.#blocks.remove(table, right)
    index.remove(first + 1, 1)
  }

  /** Removes the parts whose names are in `[from, to)`. */
  cut(node: number, from: PartName, to: PartName): void {
    const table = tableOf(this.#memory, node)
    this.removed = 0
    const index = this.#indexes.get(table)!
    if (index.length === 0) return
    const first = index.find(from)
    const last = index.find(to)
    // Work from the last block to the first, so that removing a block does not shift the positions still to be used.
    this.#cutWithin(table, index, last, from, to)
    if (last <= first) return
    const begin = index.isAtOrBehind(first, from) ? first : first + 1
    if (last > begin) {
      this.removed += index.countOf(begin, last - begin)
      const ids = index.ids(begin, last - begin)
      index.remove(begin, last - begin)
      this.#blocks.removeAll(table, index, ids)
    }
    if (begin > first) this.#cutWithin(table, index, first, from, to)
  }

  #cutWithin(table: number, index: BlockIndex, i: number, from: PartName, to: PartName): void {
    const at = this.#at
    at.open(this.#memory, this.#blocks.find(table, index.id(i)), 0)
    at.seek(from)
    const [begin, place] = [at.at, at.index]
    at.seek(to)
    const count = at.index - place
    if (count === 0) return
    this.removed += count
    this.#taken(table, index, i, this.#blocks.splice(0, table, at.node, begin - at.start, at.at - begin, 0), count)
  }

  /** Frees the blocks and the index of a large stream whose key is being freed. */
  release(node: number): void {
    const table = tableOf(this.#memory, node)
    this.#indexes.get(table)!.isGone = true
    this.#indexes.delete(table)
    this.#keyspace.releaseTable(table)
  }
}
