/** Jobs that go over all bits of strings: a string may have 512 MB. */
import {Change, NO_EXPIRY} from '../../../record/codec.ts'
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
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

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

abstract class RangeJob implements Job {
  readonly bucket: number
  readonly isReadOnly = true
  isDone = false
  protected readonly range: BitRange
  readonly #engine: DataPort
  readonly #key: Buffer
  #at: number

  /** Of the string that is key argument 1. */
  constructor(c: Context, range: BitRange) {
    this.bucket = c.bucket
    this.range = range
    this.#engine = c.engine
    this.#key = c.copy(1)
    this.#at = range.from
  }

  step(budget: number): number {
    const {keyspace} = this.#engine
    const {memory} = keyspace
    const key = this.#key
    const node = keyspace.find(this.bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
    const room = Math.max(Math.min(budget, 2 ** 20), 1) * BYTES_PER_COST
    const end = Math.min(this.#at + room, this.range.to + 1)
    const start = valueOffset(memory, node)
    this.isDone = this.look(pageView(memory, node), start, this.#at, end) || end > this.range.to
    const cost = Math.ceil((end - this.#at) / BYTES_PER_COST)
    this.#at = end
    return budget - cost
  }

  abstract reply(out: ReplyWriter): void

  pieces(): readonly Buffer[] {
    return []
  }

  /** Looks at the bytes `from..end` of the value, which begins at `start`; true if that is enough. */
  protected abstract look(view: DataView, start: number, from: number, end: number): boolean
}

export class CountBitsJob extends RangeJob {
  #count = 0

  reply(out: ReplyWriter): void {
    out.integer(this.#count)
  }

  protected look(view: DataView, start: number, from: number, end: number): boolean {
    const {range} = this
    this.#count += countBits(view, start + from, end - from)
    if (from === range.from) this.#count -= bitsOfByte(view.getUint8(start + from) & range.before)
    if (end > range.to) this.#count -= bitsOfByte(view.getUint8(start + range.to) & range.after)
    return false
  }
}

export class FindBitJob extends RangeJob {
  readonly #bit: number
  #found: number

  /** `otherwise`: the reply if there is no such bit. */
  constructor(c: Context, range: BitRange, bit: number, otherwise: number) {
    super(c, range)
    this.#bit = bit
    this.#found = otherwise
  }

  reply(out: ReplyWriter): void {
    out.integer(this.#found)
  }

  protected look(view: DataView, start: number, from: number, end: number): boolean {
    for (let at = from; at < end; at++) {
      at = findByte(view, start + at, start + end, this.#bit) - start
      if (at === end) return false
      const place = firstBit(this.#inRange(view.getUint8(start + at), at), this.#bit)
      if (place === 8) continue
      this.#found = at * 8 + place
      return true
    }
    return false
  }

  /** The byte; bits beyond the range are such as are not looked for. */
  #inRange(byte: number, at: number): number {
    const {from, to, before, after} = this.range
    const beyond = (at === from ? before : 0) | (at === to ? after : 0)
    return this.#bit === 1 ? byte & ~beyond : byte | beyond
  }
}

interface Joined {
  readonly key: Buffer
  readonly hash: number
}

/** Makes the key that is argument 2 the joined bits of others; it is built beside what is there. */
export class JoinBitsJob implements Job {
  readonly bucket: number
  readonly isReadOnly = false
  isDone = false
  readonly #engine: DataPort
  readonly #how: number
  /** In the order in which they are joined. One that is set apart comes last. */
  readonly #sources: readonly Joined[]
  readonly #bytes: number
  /** Names the key. */
  readonly #change = new Change()
  /** What is built, 0 = nothing. */
  readonly #value: number
  #at = 0

  /** `bytes`: of the longest source. */
  constructor(c: Context, how: number, sources: readonly Joined[], bytes: number) {
    const key = c.copy(2)
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#how = how
    this.#sources = setsFirstApart(how) ? [...sources.slice(1), sources[0]!] : sources
    this.#bytes = bytes
    this.#change.bucket = c.bucket
    this.#change.hash = c.keyspace.hash(key, 0, key.length)
    this.#change.setKey(key, 0, key.length)
    this.#value = bytes > 0 ? c.keyspace.makeNode(this.#change, FLAG_RAW, bytes) : 0
  }

  step(budget: number): number {
    let left = budget
    const nodes = this.#sources.map(({key, hash}) => this.#find(key, hash))
    while (this.#at < this.#bytes && left > 0) {
      const length = Math.min(WINDOW_BYTES, this.#bytes - this.#at)
      this.#joinWindow(nodes, length)
      this.#at += length
      left -= Math.ceil((length * nodes.length) / JOINED_PER_COST)
    }
    if (this.#at === this.#bytes) this.#end()
    return left
  }

  reply(out: ReplyWriter): void {
    out.integer(this.#bytes)
  }

  pieces(): readonly Buffer[] {
    return []
  }

  cancel(): void {
    if (this.#value !== 0) this.#engine.keyspace.dropDetached(this.#value)
  }

  #find(key: Buffer, hash: number): number {
    return this.#engine.keyspace.find(this.bucket, hash, key, 0, key.length)
  }

  /** Builds the next bytes of the result. */
  #joinWindow(nodes: readonly number[], length: number): void {
    const {memory} = this.#engine.keyspace
    const how = this.#how
    const [view, to] = [pageView(memory, this.#value), valueOffset(memory, this.#value) + this.#at]
    const count = setsFirstApart(how) ? nodes.length - 1 : nodes.length
    if (how === ONE) SHARED.fill(0, 0, length)
    for (let i = 0; i < count; i++)
      this.#join(nodes[i]!, i === 0 ? COPY : how === AND || how === XOR ? how : OR, length)
    if (how === NOT || how === DIFF || how === DIFF1) invertBits(view, to, length)
    if (how === ONE) joinBits(XOR, view, to, SHARED_VIEW, 0, length)
    if (setsFirstApart(how)) this.#join(nodes[count]!, how === DIFF1 ? OR : AND, length)
    // Others and not first = not (not others or first).
    if (how === DIFF1) invertBits(view, to, length)
  }

  /** Joins the next bytes with those of one source, which has zeros behind its end. `how`: COPY, AND, OR or XOR. */
  #join(node: number, how: number, length: number): void {
    const {memory} = this.#engine.keyspace
    const to = valueOffset(memory, this.#value) + this.#at
    const there = node === 0 ? 0 : Math.max(0, Math.min(length, valueLength(memory, node) - this.#at))
    const from = node === 0 ? 0 : valueOffset(memory, node) + this.#at
    const view = pageView(memory, this.#value)
    if (how === COPY || how === AND) pageBytes(memory, this.#value).fill(0, to + there, to + length)
    if (there === 0) return
    if (how === COPY) return writeBytes(memory, this.#value, to, pageBytes(memory, node), from, there)
    if (this.#how === ONE) addSharedBits(SHARED_VIEW, view, to, pageView(memory, node), from, there)
    joinBits(how, view, to, pageView(memory, node), from, there)
  }

  #end(): void {
    const {effects, keyspace} = this.#engine
    const change = this.#change
    const target = this.#find(change.key, change.hash)
    this.isDone = true
    if (this.#bytes === 0) {
      if (target === 0) return
      effects.delete(this.bucket, target)
      return this.#notify(EVENT_GENERIC, 'del')
    }
    const {memory} = keyspace
    change.op = OP_SET
    change.at = NO_EXPIRY
    change.setValue(pageBytes(memory, this.#value), valueOffset(memory, this.#value), this.#bytes)
    effects.record(change)
    effects.put(this.bucket, target, this.#value)
    this.#notify(EVENT_STRING, 'set')
  }

  #notify(kind: number, event: string): void {
    const {events} = this.#engine.effects
    if ((events.mask & kind) !== 0) events.emit(kind, event, this.#change.key, 0, this.#change.keyLen)
  }
}
