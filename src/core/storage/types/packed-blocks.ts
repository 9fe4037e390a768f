/**
 * Blocks in which lists and streams pack their parts: in the key's own node, or in nodes of its table, found by their
 * id.
 */
import {
  FLAG_PLAIN,
  TYPE_PART,
  blockBytes,
  flagsOfType,
  keyOffset,
  pageBytes,
  setValueLength,
  valueLength,
  valueOffset,
  valueRoom,
  writeBytes,
  writeHead,
} from '../keyspace/node.ts'
import {hashView} from '../keyspace/hash.ts'
import {KIND_NODES} from '../keyspace/memory.ts'
import type {KeyStore} from '../keyspace/key-store.ts'

/**
 * The size limit of a block, which with its node's header fills 4 KB. Only a block with a single part may be larger.
 */
export const BLOCK_BYTES_MAX = 4072
/** A shrinking block is not reallocated unless that saves more than this many bytes. */
const SAVING_BYTES_MIN = 64
const ID_BYTES = 6
/** At most this many blocks are freed at once. The rest are freed later, in steps. */
const FREE_NOW_MAX = 64

export class PackedBlocks {
  protected readonly keyspace: KeyStore
  readonly #type: number
  readonly #bytesMin: number
  readonly #id = Buffer.alloc(ID_BYTES)
  readonly #idView = new DataView(this.#id.buffer)

  /** `type` is the TYPE_* code of the keys. `bytesMin` is the least capacity that a growing block is given. */
  constructor(keyspace: KeyStore, type: number, bytesMin: number) {
    this.keyspace = keyspace
    this.#type = type
    this.#bytesMin = bytesMin
  }

  /** The node of the block with this id. */
  find(table: number, id: number): number {
    const view = this.#idView
    view.setUint32(0, id, true)
    view.setUint16(4, id / 2 ** 32, true)
    return this.keyspace.dict.search(table, hashView(view, 0, ID_BYTES, this.keyspace.seed), view, 0, ID_BYTES)
  }

  /**
   * Adds a block with this id to the table. Its length is `bytes`, which the caller must write, and its capacity is
   * `room`.
   */
  make(table: number, id: number, bytes: number, room = bytes): number {
    this.#id.writeUIntLE(id, 0, ID_BYTES)
    const node = this.#alloc(table, this.#id, 0, bytes, room)
    this.keyspace.dict.insert(table, node)
    return node
  }

  remove(table: number, node: number): void {
    this.keyspace.dict.remove(table, node)
    this.keyspace.release(node)
  }

  /** Frees blocks that were already removed from their value's index, in steps if there are many. */
  removeAll(table: number, index: {readonly isGone: boolean}, ids: Float64Array): void {
    let next = 0
    const free = (blocks: number): boolean => {
      // The whole value was freed meanwhile, including these blocks.
      if (index.isGone) return true
      for (const end = Math.min(ids.length, next + blocks); next < end; next++) {
        this.remove(table, this.find(table, ids[next]!))
      }
      return next === ids.length
    }
    if (!free(FREE_NOW_MAX)) this.keyspace.collectLater(free)
  }

  idOf(node: number): number {
    const {memory} = this.keyspace
    return pageBytes(memory, node).readUIntLE(keyOffset(memory, node), ID_BYTES)
  }

  /**
   * Replaces `removed` bytes at this offset of the value by a gap of `added` bytes. `table` is 0 if the block is in the
   * key's own node. Returns the node, which may have moved.
   */
  splice(bucket: number, table: number, node: number, offset: number, removed: number, added: number): number {
    const {memory} = this.keyspace
    const bytes = pageBytes(memory, node)
    const start = valueOffset(memory, node)
    const used = valueLength(memory, node)
    const size = used - removed + added
    const room = valueRoom(memory, node)
    const rest = used - offset - removed
    if (size <= room && (added >= removed || room - size <= Math.max(size, SAVING_BYTES_MIN))) {
      if (rest > 0 && added !== removed) {
        bytes.copyWithin(start + offset + added, start + offset + removed, start + used)
      }
      if (size !== used) setValueLength(memory, node, size)
      return node
    }
    const fresh =
      table === 0
        ? this.keyspace.remakeNode(node, flagsOfType(this.#type), size)
        : this.#alloc(table, bytes, keyOffset(memory, node), size, added > removed ? this.roomFor(size) : size)
    const to = valueOffset(memory, fresh)
    writeBytes(memory, fresh, to, bytes, start, offset)
    writeBytes(memory, fresh, to + offset + added, bytes, start + offset + removed, rest)
    if (table === 0) this.keyspace.enterNode(bucket, node, fresh)
    else {
      this.keyspace.dict.replace(table, node, fresh)
      this.keyspace.release(node)
    }
    return fresh
  }

  /** Allocates the node for a block. The node is in no table yet. */
  #alloc(table: number, id: Buffer, from: number, bytes: number, room: number): number {
    const {memory} = this.keyspace
    const flags = FLAG_PLAIN | flagsOfType(TYPE_PART)
    const node = memory.alloc(blockBytes(flags, ID_BYTES, room), KIND_NODES)
    writeHead(memory, node, flags, ID_BYTES, room, table)
    if (room !== bytes) setValueLength(memory, node, bytes)
    writeBytes(memory, node, keyOffset(memory, node), id, from, ID_BYTES)
    return node
  }

  /** The capacity to allocate for a block that grows to `size` bytes. */
  roomFor(size: number): number {
    return size >= BLOCK_BYTES_MAX ? size : Math.min(BLOCK_BYTES_MAX, Math.max(this.#bytesMin, size * 2))
  }
}
