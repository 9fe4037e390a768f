/**
 * BF.SCANDUMP and BF.LOADCHUNK. The first chunk is the head, with the cursor 1. Each further chunk is part of one
 * layer, and its cursor is 1 plus the bytes of all layers up to its end.
 */
import {decodeHead, encodeHead, type BloomHead} from '../../../rdb/bloom-head.ts'
import {OP_PART_SET} from '../../../record/op.ts'
import {EVENT_MODULE} from '../../storage/changes/events.ts'
import {BLOOM_PAGE_BYTES, aimAtPage, pageId} from '../../storage/types/bloom/bloom-parts.ts'
import {ERR_NOT_FOUND, openFilter, storeHead} from './bloom-access.ts'
import type {Context} from '../../execution/context.ts'

const ERR_CURSOR = 'ERR Second argument must be numeric'
const ERR_DATA = 'ERR received bad data'

export function scandump(c: Context): void {
  const {filters} = c.types
  if (!openFilter(c, c.lookupRead(1))) return
  if (c.node === 0) return c.fail(ERR_NOT_FOUND)
  const cursor = c.index(2)
  if (Number.isNaN(cursor)) return c.fail(ERR_CURSOR)
  const head = filters.head(c.node)!
  const place = placeOf(head, cursor)
  const chunk = place && filters.chunk(c.node, place.layer, place.offset, place.end)
  c.out.array(2)
  c.out.integer(chunk === null ? Number(cursor === 0) : cursor + chunk.length)
  c.out.bulkBuffer(chunk ?? (cursor === 0 ? encodeHead(head) : Buffer.alloc(0)))
}

export function loadchunk(c: Context): void {
  const {buf, off, len} = c.request
  const cursor = c.index(2)
  if (Number.isNaN(cursor)) return c.fail(ERR_CURSOR)
  if (!openFilter(c, c.lookup(1))) return
  const chunk = buf.subarray(off[3], off[3]! + len[3]!)
  const error = cursor === 1 ? loadHead(c, chunk) : c.node === 0 ? ERR_NOT_FOUND : loadBits(c, cursor, chunk)
  if (error !== null) return c.fail(error)
  c.notify(EVENT_MODULE, 'bf.loadchunk')
  c.out.ok()
}

function loadHead(c: Context, chunk: Buffer): string | null {
  // A tool sends the head again if the reply was lost.
  if (c.node !== 0) return chunk.equals(encodeHead(c.types.filters.head(c.node)!)) ? null : ERR_DATA
  const head = decodeHead(chunk)
  return head === null ? ERR_DATA : storeHead(c, head)
}

function loadBits(c: Context, cursor: number, chunk: Buffer): string | null {
  const {filters} = c.types
  if (cursor <= chunk.length) return ERR_DATA
  const place = placeOf(filters.head(c.node)!, cursor - chunk.length)
  if (place === null) return 'ERR invalid offset - no link found'
  const {layer, offset, end} = place
  if (offset + chunk.length > end) return 'ERR invalid chunk - Too big for current filter'
  c.effects.beginGroup()
  for (let at = offset - (offset % BLOOM_PAGE_BYTES); at < offset + chunk.length; at += BLOOM_PAGE_BYTES) {
    const page = filters.chunk(c.node, layer, at, at + BLOOM_PAGE_BYTES)
    chunk.copy(page, Math.max(0, offset - at), Math.max(0, at - offset))
    c.effects.apply(aimAtPage(c.changeOf(1, c.node, OP_PART_SET), pageId(layer, at), page))
  }
  c.effects.endGroup()
  return null
}

/** Where the chunk after this cursor begins, and where its layer ends. */
function placeOf({layers}: BloomHead, cursor: number): {layer: number; offset: number; end: number} | null {
  let offset = cursor - 1
  for (const [layer, {bytes}] of layers.entries()) {
    if (offset >= 0 && offset < bytes) return {layer, offset, end: bytes}
    offset -= bytes
  }
  return null
}
