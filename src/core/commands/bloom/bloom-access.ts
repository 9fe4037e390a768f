/**
 * Helpers that the commands of Bloom filters share. After a command opens its filter, `c.node` is the filter's node.
 */
import {encodeHead, headProblem, totalOf, type BloomHead} from '../../../rdb/bloom-head.ts'
import {OP_PART_SET} from '../../../record/op.ts'
import {ERR_WRONG_TYPE, type Context} from '../../execution/context.ts'
import {TYPE_BLOOM, typeOf} from '../../storage/keyspace/node.ts'
import {HEAD_ID, aimAtPage} from '../../storage/types/bloom/bloom-parts.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {ItemProbe} from './item-probe.ts'

export const ERR_NOT_FOUND = 'ERR not found'
/** Like any small write, a small layer may pass the memory limit. A transaction or script then goes on. */
const ROOM_MIN_BYTES = 64 * 1024
/** Without eviction, adds stop at this share above the memory limit. */
const EXCESS_MAX = 0.1
export const probe = new ItemProbe()

export function isFilter(c: Context, node: number): boolean {
  return node !== 0 && typeOf(c.keyspace.memory, node) === TYPE_BLOOM
}

/** Takes the node of argument 1, or 0, and opens `probe` on it. False, with the error written, if it cannot be used. */
export function openFilter(c: Context, node: number): boolean {
  c.node = node
  if (node === 0) return !isKeyTooLong(c, 1)
  if (!isFilter(c, node)) c.fail(ERR_WRONG_TYPE)
  else if (probe.open(c)) return true
  else c.fail('ERR the Bloom filter is incomplete: wait until its import has ended, or delete it')
  return false
}

/** Returns the error if this head is invalid or needs too much memory; otherwise null. */
export function headRefusal(c: Context, head: BloomHead): string | null {
  const failure = c.node === 0 ? 'could not create filter' : 'could not expand filter'
  const problem = headProblem(head)
  if (problem !== null) return `ERR ${failure}: ${problem}`
  const [bytes, room] = [totalOf(head, 'bytes'), roomFor(c)]
  return bytes > room ? `OOM ${failure}: it needs ${bytes} bytes, and 'maxmemory' leaves ${room}` : null
}

/** Creates the filter, or gives it another layer. Returns the error if it does neither. */
export function storeHead(c: Context, head: BloomHead): string | null {
  const refusal = headRefusal(c, head)
  if (refusal !== null) return refusal
  c.node = c.effects.apply(aimAtPage(c.changeOf(1, c.node, OP_PART_SET), HEAD_ID, encodeHead(head)))
  probe.open(c)
  return null
}

/**
 * The most bytes that the filter may have. All its pages count, because a few thousand items can make it allocate them
 * all.
 */
function roomFor({engine: {eviction}, session, types, node}: Context): number {
  if (eviction.maxBytes === 0 || session.isOfOtherServer) return Infinity
  if (eviction.policy !== 'noeviction') return eviction.maxBytes
  return (
    Math.max(-eviction.excessBytes, ROOM_MIN_BYTES) + (node === 0 ? 0 : totalOf(types.filters.head(node)!, 'bytes'))
  )
}

/**
 * True if no item may be added. Each may allocate several pages, so a short transaction could fill many filters that
 * each fit alone. Eviction makes room only afterwards, so under an eviction policy one whole filter may pass the limit.
 */
export function isFarOverLimit({engine: {eviction}, session}: Context): boolean {
  if (eviction.maxBytes === 0 || session.isOfOtherServer) return false
  return (
    eviction.excessBytes + eviction.uncountedBytes >
    eviction.maxBytes * (eviction.policy === 'noeviction' ? EXCESS_MAX : 1)
  )
}
