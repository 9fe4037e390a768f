/** Jobs that go over all bits of strings: a string may have 512 MB. */
import {NO_EXPIRY} from '../../../record/codec.ts'
import {EVENT_GENERIC, EVENT_STRING} from '../../storage/changes/events.ts'
import {OP_SET} from '../../../record/op.ts'
import {FLAG_RAW, pageBytes, pageView, valueLength, valueOffset, writeBytes} from '../../storage/keyspace/node.ts'
import {AND, DIFF, DIFF1, NOT, ONE, OR, XOR} from '../../storage/types/string/bits.ts'
import {
  addSharedBits,
  bitsOfByte,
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

/** So many bytes cost as much to look at as a node to find. */
const BYTES_PER_COST = 1024
/** To join bytes costs more: they are written to memory that nobody has used yet. */
const JOINED_PER_COST = 256
/** Joined in one go: what is read and written again and again stays in the processor's cache. */
const WINDOW_BYTES = 32 * 1024
/** Of BITOP ONE: the bits of a window that several sources have. No window outlasts a step, so all jobs share it. */
const SHARED = new Uint8Array(WINDOW_BYTES)
const SHARED_VIEW = new DataView(SHARED.buffer)
/** What is done with the first source. */
const COPY = -1

/** Bytes of a string that are looked at, the first and the last one maybe in part. */
export interface BitRange {
  from: number
  /** The last one. */
  to: number
  /** Bits of the first byte that lie before the range, and of the last one behind it. */
  before: number
  after: number
}

/** Where a slice of the range that begins at `from` ends. It spends the cost of that slice. */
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
    if (from === range.from) count -= bitsOfByte(view.getUint8(start + from) & range.before)
    if (end > range.to) {
      const total = count - bitsOfByte(view.getUint8(start + range.to) & range.after)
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
      // Bits outside the range are made such as are not looked for.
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

/** BITOP. The result is built outside the index. `bytes`: of the longest source. */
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
    if (target.find() === 0) return (out) => out.integer(0)
    effects.delete(change.bucket, change.node)
    target.notify(EVENT_GENERIC, 'del')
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

/** `nodes`: in the order in which they are joined. One that is set apart comes last. */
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

/** Joins the window with one source, which has zeros behind its end. `how`: COPY, AND, OR or XOR. */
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
