/**
 * Manages the nodes in a Bloom filter's table: its head and its pages. Each bit of an item is in a different page, so
 * recent page lookups are cached.
 *
 * Hot path: `npm run bench -- json`.
 */
import {KIND_NODES} from '../../keyspace/memory.ts'
import {
  FLAG_PLAIN,
  TYPE_PART,
  blockBytes,
  flagsOfType,
  keyOffset,
  pageBytes,
  pageView,
  valueLength,
  valueOffset,
  writeHead,
} from '../../keyspace/node.ts'
import {hashView} from '../../keyspace/hash.ts'
import {LAYER_SHIFT, ID_BYTES} from './bloom-parts.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

const CACHE_SLOTS = 8192
/** The word offsets of the fields in a cache slot. */
const TABLE = 0
const ID = 1
const AGE = 2
const NODE = 3
const FROM = 4
const LENGTH = 5
const SLOT_SHIFT = 3
const PART_FLAGS = FLAG_PLAIN | flagsOfType(TYPE_PART)

export class BloomPages {
  /** The value of the node that `find` or `resize` returned last is at `[from, from + length)` in its memory page. */
  from = 0
  length = 0
  readonly #keyspace: KeyStore
  readonly #id = new DataView(new ArrayBuffer(ID_BYTES))
  /** Allocated on first use, so that a server without Bloom filters pays no memory for it. */
  #cache: Int32Array | null = null
  /** The cache's generation. Only slots stamped with this age are valid. */
  #age = 1

  constructor(keyspace: KeyStore) {
    this.#keyspace = keyspace
  }

  /** Invalidates the whole cache. Call it when a table is freed or one of its nodes has moved. */
  forget(): void {
    this.#age = (this.#age + 1) & 0x3fffffff
    if (this.#age === 0) this.#cache = null
  }

  /** The node with this id, or 0. */
  find(table: number, id: number): number {
    const cache = (this.#cache ??= new Int32Array(CACHE_SLOTS << SLOT_SHIFT))
    const at = slotOf(table, id)
    if (cache[at + TABLE] !== table || cache[at + ID] !== id || cache[at + AGE] !== this.#age)
      return this.#search(table, id)
    this.from = cache[at + FROM]!
    this.length = cache[at + LENGTH]!
    return cache[at + NODE]!
  }

  #search(table: number, id: number): number {
    const {memory, dict, seed} = this.#keyspace
    const cache = this.#cache!
    const at = slotOf(table, id)
    this.#id.setInt32(0, id, true)
    const node = dict.search(table, hashView(this.#id, 0, ID_BYTES, seed), this.#id, 0, ID_BYTES)
    cache[at + TABLE] = table
    cache[at + ID] = id
    cache[at + AGE] = this.#age
    cache[at + FROM] = this.from = node === 0 ? 0 : valueOffset(memory, node)
    cache[at + LENGTH] = this.length = node === 0 ? 0 : valueLength(memory, node)
    return (cache[at + NODE] = node)
  }

  /** Returns a view of the value of the node with this id, or an empty buffer if there is no such node. */
  view(table: number, id: number): Buffer {
    const node = this.find(table, id)
    return node === 0
      ? Buffer.alloc(0)
      : pageBytes(this.#keyspace.memory, node).subarray(this.from, this.from + this.length)
  }

  /** Resizes the value of the node with this id, creating the node if needed. New bytes are zeros. */
  resize(table: number, id: number, length: number): number {
    const {memory, dict} = this.#keyspace
    const old = this.find(table, id)
    if (old !== 0 && length === this.length) return old
    const node = memory.alloc(blockBytes(PART_FLAGS, ID_BYTES, length), KIND_NODES)
    writeHead(memory, node, PART_FLAGS, ID_BYTES, length, table)
    pageView(memory, node).setInt32(keyOffset(memory, node), id, true)
    const from = valueOffset(memory, node)
    const bytes = pageBytes(memory, node).fill(0, from, from + length)
    if (old === 0) dict.insert(table, node)
    else {
      pageBytes(memory, old).copy(bytes, from, this.from, this.from + Math.min(length, this.length))
      dict.replace(table, old, node)
      this.#keyspace.release(old)
    }
    return this.#search(table, id)
  }

  remove(table: number, id: number): void {
    const node = this.find(table, id)
    if (node === 0) return
    this.#keyspace.dict.remove(table, node)
    this.#keyspace.release(node)
    this.#search(table, id)
  }
}

/** The cache slot for a page. The pages of one layer get consecutive slots. */
function slotOf(table: number, id: number): number {
  return ((id + (Math.imul(table ^ (id >> LAYER_SHIFT), 0x9e3779b1) >>> 16)) & (CACHE_SLOTS - 1)) << SLOT_SHIFT
}
