/**
 * The head of a Bloom filter, in the form of BF.SCANDUMP's first chunk. kv stores it in the same form. A filter is a
 * row of layers, and gets a larger, stricter one when the last is full. All numbers are little-endian.
 *
 *   head:   items u64 | layers u32 | options u32 | expansion u32 | layer ...
 *   layer:  bytes u64 | bits u64 | items u64 | error f64 | bits an item f64 | hashes u32 | capacity u64 |
 *           log2 of bits u8
 */
import {BLOOM_LAYER_BYTES_MAX} from '../constants.ts'

const LAYER_COUNT_AT = 8
export const LAYERS_AT = 20
export const LAYER_BYTES = 53
export const BITS_AT = 8
export const ITEMS_AT = 16
export const HASHES_AT = 40
export const CAPACITY_AT = 44
export const LOG2_AT = 52
const [OPTIONS_AT, EXPANSION_AT, ERROR_AT, BITS_PER_ITEM_AT] = [12, 16, 24, 32]

/** Without this option a layer's bits are a power of two. */
const OPTION_EXACT_SIZE = 1
const OPTION_HASH_64 = 4
const OPTION_FIXED = 8
/**
 * Limits both layers and hashes. Each layer halves the error and adds a hash, and the error reaches the smallest double
 * before this limit.
 */
export const HASHES_MAX = 1100
/** ln 2 and its square, to as many digits as RedisBloom has them. More digits would change some sizes. */
const LN2 = 0.693147180559945
const LN2_SQUARED = 0.480453013918201

export interface BloomLayer {
  readonly bytes: number
  readonly bits: number
  readonly items: number
  readonly error: number
  readonly bitsPerItem: number
  readonly hashes: number
  readonly capacity: number
  /** 0 unless the bits are a power of two. */
  readonly log2: number
}

export interface BloomHead {
  readonly options: number
  readonly expansion: number
  readonly layers: readonly BloomLayer[]
}

export function newHead(capacity: number, error: number, expansion: number, isFixed: boolean): BloomHead {
  const options = OPTION_EXACT_SIZE | OPTION_HASH_64 | (isFixed ? OPTION_FIXED : 0)
  return {options, expansion, layers: [newLayer(capacity, isFixed ? error : error / 2, options)]}
}

export function mayGrow({options}: BloomHead): boolean {
  return (options & OPTION_FIXED) === 0
}

export function withNextLayer({options, expansion, layers}: BloomHead): BloomHead {
  const {capacity, error} = layers.at(-1)!
  return {options, expansion, layers: [...layers, newLayer(capacity * expansion, error / 2, options)]}
}

function newLayer(wanted: number, error: number, options: number): BloomLayer {
  const bitsPerItem = -Math.log(error) / LN2_SQUARED
  const needed = wanted * bitsPerItem
  const log2 = (options & OPTION_EXACT_SIZE) === 0 ? Math.floor(Math.log2(needed)) + 1 : 0
  const bytes = 8 * Math.ceil((log2 > 0 ? 2 ** log2 : Math.max(1, Math.floor(needed))) / 64)
  const capacity = wanted + (log2 > 0 ? Math.floor(Math.floor(2 ** log2 - needed) / bitsPerItem) : 0)
  return {
    bytes,
    bits: 8 * bytes,
    items: 0,
    error,
    bitsPerItem,
    hashes: Math.ceil(LN2 * bitsPerItem),
    capacity,
    log2: Math.max(log2, 0),
  }
}

export function totalOf({layers}: BloomHead, field: 'bytes' | 'items' | 'capacity'): number {
  return layers.reduce((sum, layer) => sum + layer[field], 0)
}

/** Why kv cannot hold a filter with this head, as a clause; null if it can. */
export function headProblem(head: BloomHead): string | null {
  const {options, expansion, layers} = head
  if (layers.some(({error}) => error === 0)) return 'its error rate cannot get any lower'
  if (layers.some(({bytes}) => bytes > BLOOM_LAYER_BYTES_MAX))
    return `a layer may have at most ${BLOOM_LAYER_BYTES_MAX / 2 ** 20} MB`
  if ((options | OPTION_EXACT_SIZE | OPTION_FIXED) !== (OPTION_EXACT_SIZE | OPTION_FIXED | OPTION_HASH_64))
    return 'it uses a hash function or option that kv lacks'
  const hasCounts = Number.isSafeInteger(totalOf(head, 'items') + totalOf(head, 'capacity')) && expansion < 2 ** 32
  return hasCounts && layers.length > 0 && layers.length <= HASHES_MAX && layers.every(isSound)
    ? null
    : 'its sizes contradict each other'
}

function isSound({bytes, bits, error, hashes, capacity, log2}: BloomLayer): boolean {
  return (
    2 ** log2 <= bits &&
    bits <= 8 * bytes &&
    error > 0 &&
    error < 1 &&
    hashes > 0 &&
    hashes <= HASHES_MAX &&
    capacity > 0
  )
}

export function readCount(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32
}

export function writeCount(view: DataView, at: number, count: number): void {
  view.setUint32(at, count, true)
  view.setUint32(at + 4, count / 2 ** 32, true)
}

export function encodeHead(head: BloomHead): Buffer {
  const bytes = Buffer.allocUnsafe(LAYERS_AT + LAYER_BYTES * head.layers.length)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  writeCount(view, 0, totalOf(head, 'items'))
  view.setUint32(LAYER_COUNT_AT, head.layers.length, true)
  view.setUint32(OPTIONS_AT, head.options, true)
  view.setUint32(EXPANSION_AT, head.expansion, true)
  for (const [i, layer] of head.layers.entries()) {
    const at = LAYERS_AT + LAYER_BYTES * i
    writeCount(view, at, layer.bytes)
    writeCount(view, at + BITS_AT, layer.bits)
    writeCount(view, at + ITEMS_AT, layer.items)
    view.setFloat64(at + ERROR_AT, layer.error, true)
    view.setFloat64(at + BITS_PER_ITEM_AT, layer.bitsPerItem, true)
    view.setUint32(at + HASHES_AT, layer.hashes, true)
    writeCount(view, at + CAPACITY_AT, layer.capacity)
    view.setUint8(at + LOG2_AT, layer.log2)
  }
  return bytes
}

/** Null if the length does not fit the number of layers. `headProblem` checks the rest. */
export function decodeHead(bytes: Buffer): BloomHead | null {
  const length = (bytes.length - LAYERS_AT) / LAYER_BYTES
  if (length < 1 || length > HASHES_MAX || length !== bytes.readUInt32LE(LAYER_COUNT_AT)) return null
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const layerAt = (at: number): BloomLayer => ({
    bytes: readCount(view, at),
    bits: readCount(view, at + BITS_AT),
    items: readCount(view, at + ITEMS_AT),
    error: view.getFloat64(at + ERROR_AT, true),
    bitsPerItem: view.getFloat64(at + BITS_PER_ITEM_AT, true),
    hashes: view.getUint32(at + HASHES_AT, true),
    capacity: readCount(view, at + CAPACITY_AT),
    log2: view.getUint8(at + LOG2_AT),
  })
  const layers = Array.from({length}, (_, i) => layerAt(LAYERS_AT + LAYER_BYTES * i))
  return {options: view.getUint32(OPTIONS_AT, true), expansion: view.getUint32(EXPANSION_AT, true), layers}
}
