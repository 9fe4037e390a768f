/**
 * Finds the bits of an item in a filter. An item has two hashes of 64 bits, a and b. Its i-th bit in a layer is
 * a + i * b, cut to 64 bits, modulo the layer's bits. Filters from RedisBloom answer rightly only with exactly this.
 *
 * Hot path: `npm run bench -- json`. It reads the head in place, and allocates nothing.
 */
import {
  BITS_AT,
  CAPACITY_AT,
  HASHES_AT,
  HASHES_MAX,
  ITEMS_AT,
  LAYERS_AT,
  LAYER_BYTES,
  LOG2_AT,
  readCount,
  writeCount,
} from '../../../rdb/bloom-head.ts'
import {pageView, tableOf} from '../../storage/keyspace/node.ts'
import {HEAD_ID, ITEM_BYTES_AT, OFFSETS_AT, OFFSET_BYTES, ofFilter} from '../../storage/types/bloom/bloom-parts.ts'
import {murmur64} from '../shared/murmur.ts'
import type {Change} from '../../../record/change.ts'
import type {Context} from '../../execution/context.ts'
import type {BloomStore} from '../../storage/types/bloom/bloom-store.ts'

const SEED_LOW = 0x5bd1e995
const SEED_HIGH = 0xc6a4a793
const hashes = new DataView(new ArrayBuffer(16))
/** Where `hashes` has b and a. */
const B = 0
const A = 8
const part = Buffer.allocUnsafeSlow(OFFSETS_AT + OFFSET_BYTES * HASHES_MAX)
const partView = new DataView(part.buffer)
const value = Buffer.allocUnsafeSlow(ITEM_BYTES_AT + HASHES_MAX)
const valueView = new DataView(value.buffer)
/** A hash table from the offsets in `part` to their places there, and each place's slot. */
const SLOT_MASK = 2047
const places = new Uint16Array(SLOT_MASK + 1)
const slots = new Uint16Array(HASHES_MAX)

export class ItemProbe {
  #table = 0
  /** The filter's layers are described in `#view`, from `#layersAt` on. */
  #view: DataView = hashes
  #layersAt = 0
  #lastLayer = 0
  /** The bytes that the last probe for an add has put in `part` and `value`. */
  #changed = 0

  /** Opens the filter `c.node`, until its head is replaced. False if the filter is incomplete. */
  open({keyspace: {memory}, types, node}: Context): boolean {
    const {pages} = types.filters
    this.#table = tableOf(memory, node)
    const view = pageView(memory, pages.find(this.#table, HEAD_ID))
    if (view !== this.#view) this.#view = view
    this.#layersAt = pages.from + LAYERS_AT
    this.#lastLayer = (((pages.length - LAYERS_AT) / LAYER_BYTES) | 0) - 1
    return pages.length > 0
  }

  /** True if some layer has all bits of argument `i`. `forAdd` prepares `aimAtItem`. */
  has({request: {buf, off, len}, types: {filters}}: Context, i: number, forAdd: boolean): boolean {
    hashes.setUint32(B, SEED_LOW, true)
    hashes.setUint32(B + 4, SEED_HIGH, true)
    murmur64(buf, off[i]!, len[i]!, hashes)
    hashes.setBigInt64(A, hashes.getBigInt64(B, true), true)
    murmur64(buf, off[i]!, len[i]!, hashes)
    this.#changed = 0
    for (let layer = this.#lastLayer; layer >= 0; layer--)
      if (this.#hasIn(filters, layer, forAdd && layer === this.#lastLayer)) return true
    return false
  }

  #hasIn(filters: BloomStore, layer: number, forAdd: boolean): boolean {
    const view = this.#view
    const at = this.#layersAt + LAYER_BYTES * layer
    const log2 = view.getUint8(at + LOG2_AT)
    const bits = log2 > 0 ? 2 ** log2 : readCount(view, at + BITS_AT)
    const stepLow = hashes.getInt32(B, true)
    const stepHigh = hashes.getInt32(B + 4, true)
    let low = hashes.getInt32(A, true)
    let high = hashes.getInt32(A + 4, true)
    for (let left = view.getInt32(at + HASHES_AT, true); left > 0; left--) {
      // Two divisions of at most 48 bits each, which doubles do exactly.
      const upper = (high >>> 0) * 65_536 + (low >>> 16)
      const lower = (upper - Math.floor(upper / bits) * bits) * 65_536 + (low & 65_535)
      const bit = (lower - Math.floor(lower / bits) * bits) | 0
      const byte = filters.byteAt(this.#table, layer, bit >>> 3)
      if ((byte & (1 << (bit & 7))) === 0) {
        if (!forAdd) return false
        this.#change(bit >>> 3, byte | (1 << (bit & 7)))
      }
      low = (low + stepLow) | 0
      high = (high + stepHigh + Number(low >>> 0 < stepLow >>> 0)) | 0
    }
    return !forAdd || this.#changed === 0
  }

  /** Two bits of one item may be in the same byte. */
  #change(offset: number, byte: number): void {
    let slot = offset & SLOT_MASK
    let i = places[slot]!
    // A slot is free unless its place is in use and names that slot, so the table needs no clearing.
    for (; i < this.#changed && slots[i] === slot; i = places[(slot = (slot + 1) & SLOT_MASK)]!)
      if (partView.getInt32(OFFSETS_AT + OFFSET_BYTES * i, true) === offset)
        return void (value[ITEM_BYTES_AT + i]! |= byte)
    i = places[slot] = this.#changed
    slots[i] = slot
    partView.setInt32(OFFSETS_AT + OFFSET_BYTES * this.#changed++, offset, true)
    value[ITEM_BYTES_AT + i] = byte
  }

  /** About how many bits an item takes: all of those in one layer, and two in each of the others. */
  get bitsPerItem(): number {
    return this.#view.getInt32(this.#layersAt + LAYER_BYTES * this.#lastLayer + HASHES_AT, true) + 2 * this.#lastLayer
  }

  get isFull(): boolean {
    return this.#ofLastLayer(ITEMS_AT) >= this.#ofLastLayer(CAPACITY_AT)
  }

  #ofLastLayer(field: number): number {
    return readCount(this.#view, this.#layersAt + LAYER_BYTES * this.#lastLayer + field)
  }

  /** Fills in `change` to add the item that the last `has` did not find. */
  aimAtItem(change: Change): Change {
    partView.setUint16(0, this.#lastLayer, true)
    writeCount(valueView, 0, this.#ofLastLayer(ITEMS_AT) + 1)
    change.setPart(part, 0, OFFSETS_AT + OFFSET_BYTES * this.#changed)
    change.setValue(value, 0, ITEM_BYTES_AT + this.#changed)
    return ofFilter(change)
  }
}
