/** Jobs that go over all bits of strings: a string may have 512 MB. */
import {NO_EXPIRY} from '../../../record/codec.ts'
import {EVENT_GENERIC, EVENT_STRING} from '../../storage/changes/events.ts'
import {OP_SET} from '../../../record/op.ts'
import {FLAG_RAW, pageBytes, pageView, valueLength, valueOffset, writeBytes} from '../../storage/keyspace/node.ts'
import {AND, DIFF, DIFF1, NOT, ONE, OR, XOR} from '../../storage/types/string/bits.ts'
import {
  addSharedBits,
  bitsOfWord,
  countBits,
  findByte,
  firstBit,
  invertBits,
  joinBits,
  setsFirstApart,
} from '../../storage/types/string/bits.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'
import type {LockedKey} from '../../execution/running/locked-key.ts'
import type {Memory} from '../../storage/keyspace/memory.ts'

/** Scanning this many bytes costs as much as one key lookup. */
const BYTES_PER_COST = 1024
/** Combining bytes costs more than scanning them, because the result is written to untouched memory. */
const JOINED_PER_COST = 256
/** BITOP combines this many bytes at a time, so that the window stays in the CPU cache across all sources. */
const WINDOW_BYTES = 32 * 1024
/**
 * For BITOP ONE: the bits of a window that are set in several sources. No window outlasts a step, so all jobs share
 * this buffer.
 */
const SHARED = new Uint8Array(WINDOW_BYTES)
const SHARED_VIEW = new DataView(SHARED.buffer)
/** The operation for the first source. */
const COPY = -1

/** A range of a string's bytes. The first and the last byte may count only in part. */
export interface BitRange {
  from: number
  /** The last byte, inclusive. */
  to: number
  /** Masks of the bits outside the range: `before` in the first byte, and `after` in the last. */
  before: number
  after: number
}

/** Returns the end of the next slice of the range, which begins at `from`, and charges the job for that slice. */
function sliceEnd(job: JobContext, from: number, range: BitRange): number {
  // The budget may be a fraction. With an int32, V8 also keeps floats out of the loops over the bytes.
  const end = Math.min(from + Math.max(job.left, 1) * BYTES_PER_COST, range.to + 1) | 0
  job.spend(Math.ceil((end - from) / BYTES_PER_COST))
  return end
}

/** BITCOUNT. */
export function* countRange(job: JobContext, key: LockedKey, range: BitRange): Steps<ReplyHead> {
  const {memory} = key.effects.keyspace
  for (let from = range.from, count = 0; ;) {
    const node = key.find()
    const view = pageView(memory, node)
    const start = valueOffset(memory, node)
    const end = sliceEnd(job, from, range)
    count += countBits(view, start + from, end - from)
    if (from === range.from) count -= bitsOfWord(view.getUint8(start + from) & range.before)
    if (end > range.to) {
      const total = count - bitsOfWord(view.getUint8(start + range.to) & range.after)
      return (out) => out.integer(total)
    }
    from = end
    yield 0
  }
}

/** BITPOS. `otherwise`: the reply if there is no such bit. */
export function* findBit(
  job: JobContext,
  key: LockedKey,
  range: BitRange,
  bit: number,
  otherwise: number,
): Steps<ReplyHead> {
  const {memory} = key.effects.keyspace
  for (let at = range.from; ;) {
    const node = key.find()
    const view = pageView(memory, node)
    const start = valueOffset(memory, node)
    const end = sliceEnd(job, at, range)
    for (; (at = findByte(view, start + at, start + end, bit) - start) < end; at++) {
      // Set the bits outside the range to the value that is not searched for.
      const outside = (at === range.from ? range.before : 0) | (at === range.to ? range.after : 0)
      const byte = view.getUint8(start + at)
      const place = firstBit(bit === 1 ? byte & ~outside : byte | outside, bit)
      const found = at * 8 + place
      if (place < 8) return (out) => out.integer(found)
    }
    if (end > range.to) return (out) => out.integer(otherwise)
    yield 0
  }
}

/** The next bytes of BITOP's result. */
interface Window {
  readonly memory: Memory
  readonly how: number
  /** The node of the result. */
  readonly value: number
  at: number
  length: number
}

/** BITOP. The result is built outside the index. `bytes` is the length of the longest source. */
export function* joinStrings(
  job: JobContext,
  target: LockedKey,
  how: number,
  sources: readonly LockedKey[],
  bytes: number,
): Steps<ReplyHead> {
  const {effects, change} = target
  const {keyspace} = effects
  const {memory} = keyspace
  if (bytes === 0) {
    if (target.find() === 0) target.missedDeletion()
    else {
      effects.delete(change.bucket, change.node)
      target.notify(EVENT_GENERIC, 'del')
    }
    return (out) => out.integer(0)
  }
  const ordered = setsFirstApart(how) ? [...sources.slice(1), sources[0]!] : sources
  const value = keyspace.makeNode(change, FLAG_RAW, bytes)
  const window: Window = {memory, how, value, at: 0, length: 0}
  try {
    while (joinSlice(job, window, ordered, bytes)) yield 0
  } finally {
    if (window.at < bytes) keyspace.dropDetached(value)
  }
  change.op = OP_SET
  change.at = NO_EXPIRY
  change.setValue(pageBytes(memory, value), valueOffset(memory, value), bytes)
  effects.record(change)
  effects.put(change.bucket, target.find(), value)
  target.notify(EVENT_STRING, 'set')
  return (out) => out.integer(bytes)
}

/** True if there is more to join. */
function joinSlice(job: JobContext, window: Window, sources: readonly LockedKey[], bytes: number): boolean {
  const nodes = sources.map((source) => source.find())
  for (; window.at < bytes && job.left > 0; window.at += window.length) {
    window.length = Math.min(WINDOW_BYTES, bytes - window.at)
    joinWindow(window, nodes)
    job.spend(Math.ceil((window.length * nodes.length) / JOINED_PER_COST))
  }
  return window.at < bytes
}

/** `nodes` are in the order in which they are combined. For DIFF, DIFF1 and ANDOR the first source comes last. */
function joinWindow(window: Window, nodes: readonly number[]): void {
  const {memory, how, value, length} = window
  const [view, to] = [pageView(memory, value), valueOffset(memory, value) + window.at]
  const count = setsFirstApart(how) ? nodes.length - 1 : nodes.length
  if (how === ONE) SHARED.fill(0, 0, length)
  for (let i = 0; i < count; i++) joinSource(window, nodes[i]!, i === 0 ? COPY : how === AND || how === XOR ? how : OR)
  if (how === NOT || how === DIFF || how === DIFF1) invertBits(view, to, length)
  if (how === ONE) joinBits(XOR, view, to, SHARED_VIEW, 0, length)
  if (setsFirstApart(how)) joinSource(window, nodes[count]!, how === DIFF1 ? OR : AND)
  // Others and not first = not (not others or first).
  if (how === DIFF1) invertBits(view, to, length)
}

/** Combines the window with one source, which counts as padded with zeros. `how`: COPY, AND, OR or XOR. */
function joinSource(window: Window, node: number, how: number): void {
  const {memory, value, at, length} = window
  const to = valueOffset(memory, value) + at
  const there = node === 0 ? 0 : Math.max(0, Math.min(length, valueLength(memory, node) - at))
  const from = node === 0 ? 0 : valueOffset(memory, node) + at
  const view = pageView(memory, value)
  if (how === COPY || how === AND) pageBytes(memory, value).fill(0, to + there, to + length)
  if (there === 0) return
  if (how === COPY) return writeBytes(memory, value, to, pageBytes(memory, node), from, there)
  if (window.how === ONE) addSharedBits(SHARED_VIEW, view, to, pageView(memory, node), from, there)
  joinBits(how, view, to, pageView(memory, node), from, there)
}
