/**
 * The parts of streams, in the order of their names. A small stream has them packed in its key's node; above 2 KB it is
 * large (large-parts.ts), and stays so.
 *
 * What parts mean is up to stream-store.ts. Writers return the stream's node, which may have moved.
 */
import {Block, NewPart, baseBytes, partBytes, writeBase} from './block.ts'
import {LargeParts} from './large-parts.ts'
import {PartBlocks} from './part-blocks.ts'
import {HEAD_BYTES, StreamHead} from './head.ts'
import {ENTRY} from './part-name.ts'
import {
  FLAG_EXPIRES,
  FLAG_LARGE,
  NO_EXPIRY,
  TYPE_STREAM,
  flagsOfType,
  isLarge,
  pageBytes,
  setExpireAt,
  valueOffset,
  writeBytes,
} from '../../keyspace/node.ts'
import type {Change} from '../../../../record/codec.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {BlockIndex} from './block-index.ts'
import type {PartName} from './part-name.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

/** A stream of more bytes than this is not packed in its key's node. */
const PACKED_BYTES_MAX = 2048
export class PartStore {
  readonly head: StreamHead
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
  readonly #large: LargeParts
  readonly #at = new Block()

  constructor(keyspace: KeyStore) {
    this.#keyspace = keyspace
    this.#memory = keyspace.memory
    this.#blocks = new PartBlocks(keyspace)
    this.#large = new LargeParts(keyspace, this.#blocks)
    this.head = new StreamHead(keyspace.memory)
  }

  /** Returns the block index of a large stream. */
  index(node: number): BlockIndex {
    return this.#large.index(node)
  }

  /** Node of the i-th block of a large stream. */
  blockNode(node: number, i: number): number {
    return this.#large.blockNode(node, i)
  }

  /** Creates an empty packed stream for the change's key, and enters it in the bucket's index. */
  make(change: Change): number {
    const node = this.#keyspace.makeNode(change, flagsOfType(TYPE_STREAM), HEAD_BYTES + 1)
    const at = valueOffset(this.#memory, node)
    pageBytes(this.#memory, node).fill(0, at, at + HEAD_BYTES + 1)
    this.#keyspace.enterNode(change.bucket, 0, node, change.hash)
    return node
  }

  /** Allocates an empty large stream for the change's key, not yet in any index. */
  makeLarge(change: Change): number {
    const {at} = change
    const flags = flagsOfType(TYPE_STREAM) | FLAG_LARGE | (at === NO_EXPIRY ? 0 : FLAG_EXPIRES)
    const node = this.#keyspace.makeNode(change, flags, HEAD_BYTES)
    if (at !== NO_EXPIRY) setExpireAt(this.#memory, node, at)
    const from = valueOffset(this.#memory, node)
    pageBytes(this.#memory, node).fill(0, from, from + HEAD_BYTES)
    this.#large.begin(node)
    return node
  }

  /** Turns a packed stream into a large one; returns its new node. */
  #enlarge(bucket: number, node: number): number {
    const memory = this.#memory
    const fresh = this.#keyspace.remakeNode(node, flagsOfType(TYPE_STREAM) | FLAG_LARGE, HEAD_BYTES)
    writeBytes(
      memory,
      fresh,
      valueOffset(memory, fresh),
      pageBytes(memory, node),
      valueOffset(memory, node),
      HEAD_BYTES,
    )
    this.#large.begin(fresh)
    const from = new Block()
    const part = new NewPart()
    for (from.open(memory, node, HEAD_BYTES); from.isThere; from.forward()) {
      from.readName(part.name)
      part.setValue(from.bytes, from.valueOff, from.valueLen)
      this.#large.set(fresh, part, true)
    }
    this.#keyspace.enterNode(bucket, node, fresh)
    return fresh
  }

  /**
   * Inserts the part, or replaces its value. `isLast` promises that no part of its kind has a higher name. The value
   * must not be a view of this stream's memory.
   */
  set(bucket: number, node: number, part: NewPart, isLast = false): number {
    const memory = this.#memory
    const {name} = part
    let stream = node
    if (!isLarge(memory, node)) {
      const at = this.#at
      at.open(memory, node, HEAD_BYTES)
      const isEnd = isLast && name.bytes[0] === ENTRY && this.head.parts(node) === this.head.entries(node)
      if (at.from === at.start + HEAD_BYTES + 1) return this.#begin(bucket, node, part)
      if (isEnd) at.goTo(at.end, 0)
      else at.seek(name)
      this.wasThere = at.isAt(name)
      if (this.wasThere) this.before = at.number
      const removed = this.wasThere ? at.next - at.at : 0
      if (at.end - at.start - removed + partBytes(0, name.length, part.valueLen) <= PACKED_BYTES_MAX) {
        stream = this.#blocks.write(bucket, 0, at, part, removed)
        if (!this.wasThere) this.head.addParts(stream, 1)
        return stream
      }
      stream = this.#enlarge(bucket, node)
    }
    this.#large.set(stream, part, isLast)
    this.wasThere = this.#large.wasThere
    this.before = this.#large.before
    if (!this.wasThere) this.head.addParts(stream, 1)
    return stream
  }

  /**
   * Stores the first part of a packed stream. Its name becomes the block's base, against which names are compressed.
   */
  #begin(bucket: number, node: number, part: NewPart): number {
    const fresh = this.#blocks.splice(bucket, 0, node, HEAD_BYTES, 1, baseBytes(part.name.length))
    writeBase(pageBytes(this.#memory, fresh), valueOffset(this.#memory, fresh) + HEAD_BYTES, part.name)
    return this.set(bucket, fresh, part)
  }

  /** Removes the part, if it is there. */
  remove(bucket: number, node: number, name: PartName): number {
    let stream = node
    if (isLarge(this.#memory, node)) {
      this.#large.remove(node, name)
      this.wasThere = this.#large.wasThere
      this.before = this.#large.before
    } else {
      const at = this.#at
      at.open(this.#memory, node, HEAD_BYTES)
      at.seek(name)
      this.wasThere = at.isAt(name)
      if (this.wasThere) this.before = at.number
      if (this.wasThere) stream = this.#blocks.splice(bucket, 0, node, at.at - at.start, at.next - at.at, 0)
    }
    if (this.wasThere) this.head.addParts(stream, -1)
    return stream
  }

  /** Removes the parts whose names are in `[from, to)`. */
  cut(bucket: number, node: number, from: PartName, to: PartName): number {
    let stream = node
    if (isLarge(this.#memory, node)) {
      this.#large.cut(node, from, to)
      this.removed = this.#large.removed
    } else {
      const at = this.#at
      at.open(this.#memory, node, HEAD_BYTES)
      at.seek(from)
      const [begin, place] = [at.at, at.index]
      at.seek(to)
      this.removed = at.index - place
      if (this.removed > 0) stream = this.#blocks.splice(bucket, 0, node, begin - at.start, at.at - begin, 0)
    }
    this.head.addParts(stream, -this.removed)
    return stream
  }

  /** Frees the blocks of a large stream whose key is being freed. */
  release(node: number): void {
    this.#large.release(node)
  }
}
