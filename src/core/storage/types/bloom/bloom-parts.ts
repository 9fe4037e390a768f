/**
 * The records of a Bloom filter. This is a stored format. All are PART_SET, and all numbers are little-endian.
 *
 * | part                        | value                                                                       |
 * |-----------------------------|-----------------------------------------------------------------------------|
 * | HEAD_ID i32                 | the head (rdb/bloom-head.ts)                                                |
 * | a page's id i32             | its bits, without the zeros at its end. A page of zeros is not stored       |
 * | layer u16, offset u32 ...   | the layer's count of items u64, then the byte for each offset in that layer |
 *
 * The last kind of record adds one item. It is not stored as a part, but overwrites some bytes of the head and the
 * pages. So an add is one short, absolute record, and a script's undo log can read the bytes that it overwrites.
 */
import {OP_PART_SET, PART_OF_BLOOM} from '../../../../record/op.ts'
import {NO_EXPIRY} from '../../../../record/layout.ts'
import type {Change} from '../../../../record/change.ts'

/** The size of a page of bits. Together with its node's header, a page fills a 4 KB block. */
export const BLOOM_PAGE_BYTES = 4064
export const ID_BYTES = 4
export const HEAD_ID = -1
export const LAYER_SHIFT = 18
/**
 * In the record of an added item, the offsets begin at OFFSETS_AT of the part, and the bytes at ITEM_BYTES_AT of the
 * value.
 */
export const OFFSETS_AT = 2
export const OFFSET_BYTES = 4
export const ITEM_BYTES_AT = 8

const name = Buffer.alloc(ID_BYTES)

/** The id of the page that has this byte of a layer. */
export function pageId(layer: number, offset: number): number {
  return (layer << LAYER_SHIFT) | (offset / BLOOM_PAGE_BYTES)
}

/** True for the well-formed record of an added item. */
export function isItem({partLen, valueLen}: Change): boolean {
  return partLen === OFFSETS_AT + OFFSET_BYTES * (valueLen - ITEM_BYTES_AT)
}

/** Fills `change` with the record that sets the head or a page to `bytes[from, to)`. */
export function aimAtPage(change: Change, id: number, bytes: Buffer, from = 0, to = bytes.length): Change {
  let end = to
  if (id !== HEAD_ID) while (end > from && bytes[end - 1] === 0) end--
  name.writeInt32LE(id)
  change.setPart(name, 0, ID_BYTES)
  change.setValue(bytes, from, end - from)
  return ofFilter(change)
}

export function ofFilter(change: Change): Change {
  change.op = OP_PART_SET
  change.type = PART_OF_BLOOM
  change.at = NO_EXPIRY
  return change
}
