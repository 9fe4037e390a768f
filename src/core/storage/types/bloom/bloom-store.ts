/**
 * Stores Bloom filters: a head and pages of bits in a table (bloom-parts.ts). A page is allocated when its first bit is
 * set, so a new filter or layer of any size is one short record.
 *
 * A filter always has a head node. The head is empty until a snapshot or an import delivers the real one.
 */
import {
  ITEMS_AT,
  LAYERS_AT,
  LAYER_BYTES,
  decodeHead,
  headProblem,
  readCount,
  writeCount,
  type BloomHead,
} from '../../../../rdb/bloom-head.ts'
import {OP_PART_SET} from '../../../../record/op.ts'
import {DESCRIPTOR_BYTES} from '../../keyspace/dict.ts'
import {KIND_FIXED} from '../../keyspace/memory.ts'
import {
  FLAG_EXPIRES,
  FLAG_LARGE,
  TABLE_POINTER_BYTES,
  TYPE_BLOOM,
  flagsOfType,
  typeOf,
  keyOffset,
  pageBytes,
  pageView,
  setExpireAt,
  setTable,
  tableOf,
  valueLength,
  valueOffset,
} from '../../keyspace/node.ts'
import {NO_EXPIRY} from '../../../../record/layout.ts'
import {BloomPages} from './bloom-pages.ts'
import {
  BLOOM_PAGE_BYTES,
  HEAD_ID,
  ID_BYTES,
  ITEM_BYTES_AT,
  OFFSETS_AT,
  OFFSET_BYTES,
  aimAtPage,
  isItem,
  ofFilter,
  pageId,
} from './bloom-parts.ts'
import type {Change} from '../../../../record/change.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'
import type {PartVisitor} from '../type.ts'

/** BF.SCANDUMP returns at most this many bytes at once, so that neither it nor BF.LOADCHUNK stalls other clients. */
const CHUNK_BYTES = 256 * BLOOM_PAGE_BYTES
/** A layer's first page grows in steps of this many bytes, because many filters are smaller than a page. */
const GROWTH_BYTES = 32

export class BloomStore {
  readonly pages: BloomPages
  readonly #keyspace: KeyStore

  constructor(keyspace: KeyStore) {
    this.#keyspace = keyspace
    this.pages = new BloomPages(keyspace)
  }

  #tableOf(node: number): number {
    return tableOf(this.#keyspace.memory, node)
  }

  count(node: number): number {
    return this.#keyspace.dict.count(this.#tableOf(node))
  }

  /** Decodes the filter's head. Returns null while the filter is incomplete and has no head yet. */
  head(node: number): BloomHead | null {
    return decodeHead(this.pages.view(this.#tableOf(node), HEAD_ID))
  }

  byteAt(table: number, layer: number, offset: number): number {
    const {pages} = this
    const page = pages.find(table, pageId(layer, offset))
    const at = offset % BLOOM_PAGE_BYTES
    return at < pages.length ? pageBytes(this.#keyspace.memory, page)[pages.from + at]! : 0
  }

  /** Returns a copy of a layer's bytes `[from, to)`, cut to at most CHUNK_BYTES. */
  chunk(node: number, layer: number, from: number, to: number): Buffer {
    const chunk = Buffer.alloc(Math.min(to - from, CHUNK_BYTES))
    for (let at = from; at < from + chunk.length; at += BLOOM_PAGE_BYTES - (at % BLOOM_PAGE_BYTES))
      this.pages
        .view(this.#tableOf(node), pageId(layer, at))
        .subarray(at % BLOOM_PAGE_BYTES)
        .copy(chunk, at - from)
    return chunk
  }

  /** Applies a Bloom filter's record. See `KeyType.apply`. */
  apply(change: Change): number {
    let {node} = change
    if (change.op !== OP_PART_SET) return node
    if (node === 0 || typeOf(this.#keyspace.memory, node) !== TYPE_BLOOM) {
      node = this.make(change, NO_EXPIRY)
      this.#keyspace.enterNode(change.bucket, change.node, node, change.hash)
    }
    this.add(node, change)
    return node
  }

  make(change: Change, at = change.at): number {
    const {memory, dict} = this.#keyspace
    const flags = flagsOfType(TYPE_BLOOM) | FLAG_LARGE | (at === NO_EXPIRY ? 0 : FLAG_EXPIRES)
    const node = this.#keyspace.makeNode(change, flags, TABLE_POINTER_BYTES)
    const table = memory.alloc(DESCRIPTOR_BYTES, KIND_FIXED)
    if (at !== NO_EXPIRY) setExpireAt(memory, node, at)
    dict.reset(table)
    setTable(memory, node, table)
    dict.setOwner(table, node)
    this.pages.resize(table, HEAD_ID, 0)
    return node
  }

  /**
   * Stores one part. RESTORE can supply arbitrary records, so a malformed one is ignored and readers can trust the
   * stored parts.
   */
  add(node: number, change: Change): void {
    const {pages} = this
    const table = this.#tableOf(node)
    if (isItem(change)) return this.#addItem(table, change)
    if (change.partLen !== ID_BYTES) return
    const id = change.part.readInt32LE(change.partOff)
    const value = change.value.subarray(change.valueOff, change.valueOff + change.valueLen)
    if (id === HEAD_ID ? !isHead(value) : value.length > BLOOM_PAGE_BYTES) return
    if (value.length === 0) return pages.remove(table, id)
    const page = pages.resize(table, id, value.length)
    value.copy(pageBytes(this.#keyspace.memory, page), pages.from)
  }

  #addItem(table: number, {part, partOff, value, valueOff, valueLen}: Change): void {
    const {pages} = this
    const layer = layerIn(part, partOff)
    for (let i = ITEM_BYTES_AT, at = partOff + OFFSETS_AT; i < valueLen; i++, at += OFFSET_BYTES)
      this.#setByte(table, layer, offsetIn(part, at), value[valueOff + i]!)
    const head = pages.find(table, HEAD_ID)
    const itemsAt = LAYERS_AT + LAYER_BYTES * layer + ITEMS_AT
    if (itemsAt >= pages.length) return
    const view = pageView(this.#keyspace.memory, head)
    const items = (wordIn(value, valueOff) >>> 0) + (wordIn(value, valueOff + 4) & 0x1fffff) * 2 ** 32
    writeCount(view, pages.from, readCount(view, pages.from) + items - readCount(view, pages.from + itemsAt))
    writeCount(view, pages.from + itemsAt, items)
  }

  #setByte(table: number, layer: number, offset: number, byte: number): void {
    const {pages} = this
    const id = pageId(layer, offset)
    const at = offset % BLOOM_PAGE_BYTES
    let page = pages.find(table, id)
    if (at >= pages.length)
      page = pages.resize(table, id, at === offset ? (at | (GROWTH_BYTES - 1)) + 1 : BLOOM_PAGE_BYTES)
    pageBytes(this.#keyspace.memory, page)[pages.from + at] = byte
    // Only an undo writes a zero. Drop a page that it empties, because the replicas never had that page.
    if (byte === 0 && pages.view(table, id).every((other) => other === 0)) pages.remove(table, id)
  }

  /** See `KeyType.read`. Always returns true, because a missing page reads as zeros. */
  read(node: number, change: Change): boolean {
    const table = this.#tableOf(node)
    const {part, partOff, partLen} = change
    if (partLen === ID_BYTES) {
      const id = part.readInt32LE(partOff)
      aimAtPage(change, id, this.pages.view(table, id)).setPart(part, partOff, partLen)
      return true
    }
    const layer = layerIn(part, partOff)
    const value = Buffer.alloc(ITEM_BYTES_AT + Math.floor((partLen - OFFSETS_AT) / OFFSET_BYTES))
    this.pages
      .view(table, HEAD_ID)
      .subarray(LAYERS_AT + LAYER_BYTES * layer + ITEMS_AT)
      .copy(value, 0, 0, ITEM_BYTES_AT)
    for (let i = ITEM_BYTES_AT, at = partOff + OFFSETS_AT; i < value.length; i++, at += OFFSET_BYTES)
      value[i] = this.byteAt(table, layer, offsetIn(part, at))
    ofFilter(change).setValue(value, 0, value.length)
    return true
  }

  each(node: number, part: Change, visit: PartVisitor): void {
    for (let cursor = this.scan(node, 0, part, visit); cursor !== 0;) cursor = this.scan(node, cursor, part, visit)
  }

  scan(node: number, cursor: number, part: Change, visit: PartVisitor): number {
    const {memory, dict} = this.#keyspace
    return dict.scan(this.#tableOf(node), cursor, (page) => {
      const [bytes, idAt, from] = [pageBytes(memory, page), keyOffset(memory, page), valueOffset(memory, page)]
      aimAtPage(part, bytes.readInt32LE(idAt), bytes, from, from + valueLength(memory, page)).setPart(
        bytes,
        idAt,
        ID_BYTES,
      )
      visit(part)
    })
  }
}

function isHead(bytes: Buffer): boolean {
  const head = decodeHead(bytes)
  return head !== null && headProblem(head) === null
}

function wordIn(bytes: Buffer, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
}

/**
 * Reads an item's layer. The masks here and in `offsetIn` keep a malformed record from producing the head's id as a
 * page id.
 */
function layerIn(part: Buffer, at: number): number {
  return (part[at]! | (part[at + 1]! << 8)) & 0x7ff
}

function offsetIn(part: Buffer, at: number): number {
  return wordIn(part, at) & 0x1fffffff
}
