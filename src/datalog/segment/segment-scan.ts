/**
 * Scans the blocks of a segment, skips damage, and finds where the segment ends. Unreadable bytes at the end of an
 * unsealed segment are a torn tail, unless a later block calls them durable (`synced` in segment-format.ts). Then they
 * are damage, as anywhere else.
 */
import {
  BLOCK_FOOT,
  BLOCK_HEAD,
  BLOCK_HEAD_BYTES,
  findBlockHead,
  readBlock,
  syncedOf,
  type Block,
} from './segment-format.ts'
import {LOG_READ_BYTES} from '../limits.ts'
import {spanAt, type Span} from './record-span.ts'
import type {SegmentSource} from './segment-files.ts'

export type Scanned =
  /**
   * Entries that follow each other, or one block of another kind. Each step of a generator costs more than a small
   * block. The blocks of `span` come before them.
   */
  | {readonly kind: 'blocks'; readonly span: Span | null; readonly blocks: readonly Block[]}
  /**
   * There is no intact block between these offsets. If they are equal, the block there does not follow the previous
   * one.
   */
  | {readonly kind: 'damage'; readonly offset: number; readonly end: number; readonly words: string}
  /** The last item of a scan. `torn` describes the incomplete bytes from `offset` on, and is null if there are none. */
  | {readonly kind: 'end'; readonly offset: number; readonly isSealed: boolean; readonly torn: string | null}

/** A run is short enough for its block objects to be collected in V8's young generation. */
const RUN_BLOCKS_MAX = 256
const NOTHING: Buffer = Buffer.alloc(0)

/** Large enough for nearly all blocks. Pages that are not used take no memory. */
export function scanBuffer(): Buffer {
  return Buffer.allocUnsafeSlow(2 * LOG_READ_BYTES)
}

interface Scanning {
  /** A buffer from `scanBuffer`. With it, blocks are valid only until the next step. */
  readonly scratch?: Buffer | undefined
  readonly wantsSpans?: boolean | undefined
}

/** `start`: offset of a block. `previous`: crc of the block before it, if that is known. */
export async function* scanSegment(
  source: SegmentSource,
  start: number,
  previous: number | null,
  {scratch, wantsSpans}: Scanning = {},
): AsyncGenerator<Scanned, void> {
  for (let [buf, base, at] = [NOTHING, start, 0]; ;) {
    const span = wantsSpans && previous !== null ? spanAt(buf, at, base, source.name.number, previous) : null
    at += span?.bytes.length ?? 0
    const verdict = readBlock(buf, at, base, source.name.number)
    const offset = base + at
    if (verdict.kind === 'ok') {
      const {block} = verdict
      const isNext = previous === null || block.previous === (span?.crc ?? previous)
      if (!isNext) yield {kind: 'damage', offset, end: offset, words: 'the block does not follow the one before it'}
      const blocks = wantsSpans ? [block] : runFrom(block, buf, base, source.name.number)
      yield {kind: 'blocks', span, blocks}
      if (block.kind === BLOCK_FOOT) {
        yield* endBehindFoot(source, block)
        return
      }
      previous = blocks.at(-1)!.crc
      at = blocks.at(-1)!.end - base
      continue
    }
    if (verdict.kind === 'need') {
      const left = buf.length - at
      const more = await source.read(offset, Math.max(LOG_READ_BYTES, left + verdict.bytes), scratch)
      if (more.length > left) {
        buf = more
        base = offset
        at = 0
        continue
      }
      if (left === 0 && offset > 0 && source.foot === null) {
        yield {kind: 'end', offset, isSealed: false, torn: null}
        return
      }
    }
    const words = verdict.kind === 'bad' ? verdict.words : 'the segment is cut'
    const next = await findNext(source, offset, (verdict.kind === 'bad' ? verdict.end : null) ?? offset + 1)
    // HEAD is written atomically, so it is never torn.
    if (offset > 0 && source.foot === null && !next.isBehindSynced) {
      yield {kind: 'end', offset, isSealed: false, torn: words}
      return
    }
    yield {kind: 'damage', offset, end: next.offset ?? next.size, words}
    if (next.offset === null) {
      yield {kind: 'end', offset: next.size, isSealed: source.foot !== null, torn: null}
      return
    }
    buf = NOTHING
    base = next.offset
    at = 0
    previous = null
  }
}

/** The block, and if it is an entry, the entries that follow it in the buffer. */
function runFrom(first: Block, buf: Buffer, base: number, segment: number): Block[] {
  const blocks = [first]
  for (let last = first; first.kind < BLOCK_HEAD && blocks.length < RUN_BLOCKS_MAX;) {
    const verdict = readBlock(buf, last.end - base, base, segment)
    if (verdict.kind !== 'ok' || verdict.block.kind >= BLOCK_HEAD || verdict.block.previous !== last.crc) break
    blocks.push((last = verdict.block))
  }
  return blocks
}

async function* endBehindFoot(source: SegmentSource, foot: Block): AsyncGenerator<Scanned, void> {
  const rest = await source.read(foot.end, LOG_READ_BYTES)
  const end = foot.end + rest.length
  if (rest.length > 0) yield {kind: 'damage', offset: foot.end, end, words: 'there is data after the footer'}
  yield {kind: 'end', offset: foot.end, isSealed: true, torn: null}
}

interface NextBlock {
  /** The offset of the next intact block head, or null if there is none. */
  readonly offset: number | null
  /** True if a later block declares the damaged one durable. A sealed segment is not searched for that. */
  readonly isBehindSynced: boolean
  /** Where the segment ends, if there is no next. */
  readonly size: number
}

async function findNext(source: SegmentSource, damage: number, from: number): Promise<NextBlock> {
  let first: number | null = null
  let base = from
  for (;;) {
    const buf = await source.read(base, LOG_READ_BYTES)
    for (let at = findBlockHead(buf, 0, base, source.name.number); at >= 0;) {
      first ??= base + at
      const isBehindSynced = syncedOf(buf, at) > damage
      if (isBehindSynced || source.foot !== null) return {offset: first, isBehindSynced, size: base + at}
      at = findBlockHead(buf, at + 1, base, source.name.number)
    }
    if (buf.length < LOG_READ_BYTES) return {offset: first, isBehindSynced: false, size: base + buf.length}
    // Overlap the reads, because a head may straddle the end of the buffer.
    base += buf.length - BLOCK_HEAD_BYTES + 1
  }
}
