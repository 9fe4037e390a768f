/**
 * Unpacks the bitmaps of Redis 8.10 into strings. They are in the portable format of 64-bit Roaring bitmaps:
 *
 *   count u64, then for each: the upper 32 bits u32, and a bitmap of 32 bits
 *   a bitmap of 32 bits:  cookie and number of containers, [a bit for each that has runs], {key u16, count - 1 u16}...,
 *                         [offset u32...], containers
 *   a container:          runs (count u16, {start u16, length - 1 u16}...), up to 4,096 values u16, or 65,536 bits
 */
import {VALUE_BYTES_MAX} from '../constants.ts'
import {RdbError, damaged} from './format.ts'
import type {RdbInput} from './input.ts'
import type {Reading, ValueSink} from './value-sink.ts'

const COOKIE_WITHOUT_RUNS = 12346
const COOKIE_WITH_RUNS = 12347
/** A bitmap with runs has offsets only from this many containers on. */
const OFFSETS_FROM = 4
const VALUES_MAX = 4096
const CONTAINER_BYTES = 8192
const CONTAINER_COST = 32

/** Roaring counts the bits of a byte from the lowest, and Redis from the highest. */
const MIRRORED = Uint8Array.from({length: 256}, (_, byte) =>
  [0, 1, 2, 3, 4, 5, 6, 7].reduce((sum, bit) => sum | (((byte >> bit) & 1) << (7 - bit)), 0),
)

class Packed {
  readonly #bytes: Buffer
  #at = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length
  }

  take(count: number): Buffer {
    if (this.#at + count > this.#bytes.length) damaged('a bitmap ends early')
    return this.#bytes.subarray(this.#at, (this.#at += count))
  }

  number(bytes: 2 | 4): number {
    return this.take(bytes).readUIntLE(0, bytes)
  }
}

export function* readBitmap(input: RdbInput, sink: ValueSink): Reading {
  const length = input.length()
  if (length > VALUE_BYTES_MAX)
    throw new RdbError('unsupported', `a bitmap unpacks to ${length} bytes, where kv allows ${VALUE_BYTES_MAX}`)
  const packed = new Packed(input.string(input.value).view())
  const bits = Buffer.alloc(length)
  const count = packed.number(4)
  if (packed.number(4) !== 0 || count > 1 || (count === 1 && packed.number(4) !== 0)) beyondEnd()
  if (count === 1) yield* unpack(packed, bits)
  if (!packed.isAtEnd) damaged('bytes follow a bitmap')
  input.value.point(bits, 0, length)
  sink.string(input.value)
  // The span must not keep the string alive.
  input.value.room(0)
  yield 1
}

function beyondEnd(): never {
  damaged('a bitmap has a bit beyond its end')
}

function* unpack(packed: Packed, bits: Buffer): Reading {
  const cookie = packed.number(4)
  const hasRuns = (cookie & 0xffff) === COOKIE_WITH_RUNS
  if (!hasRuns && cookie !== COOKIE_WITHOUT_RUNS) damaged('a bitmap is malformed')
  const count = hasRuns ? (cookie >>> 16) + 1 : packed.number(4)
  const runs = packed.take(hasRuns ? Math.ceil(count / 8) : 0)
  const heads = packed.take(4 * count)
  if (!hasRuns || count >= OFFSETS_FROM) packed.take(4 * count)
  for (let i = 0; i < count; i++) {
    const from = heads.readUInt16LE(4 * i) * CONTAINER_BYTES
    const own = bits.subarray(from, from + CONTAINER_BYTES)
    const values = heads.readUInt16LE(4 * i + 2) + 1
    if (hasRuns && (runs[i >> 3]! >> (i & 7)) & 1)
      for (let left = packed.number(2); left > 0; left--) setBits(own, packed.number(2), packed.number(2) + 1)
    else if (values <= VALUES_MAX) for (let left = values; left > 0; left--) setBits(own, packed.number(2), 1)
    else copyBits(packed.take(CONTAINER_BYTES), own)
    yield CONTAINER_COST
  }
}

function setBits(bits: Buffer, first: number, count: number): void {
  const last = first + count - 1
  if (last >> 3 >= bits.length) beyondEnd()
  const [head, tail] = [0xff >> (first & 7), (0xff00 >> (1 + (last & 7))) & 0xff]
  if (first >> 3 === last >> 3) return void (bits[last >> 3]! |= head & tail)
  bits[first >> 3]! |= head
  bits.fill(0xff, (first >> 3) + 1, last >> 3)
  bits[last >> 3]! |= tail
}

function copyBits(container: Buffer, bits: Buffer): void {
  for (let at = 0; at < bits.length; at++) bits[at] = MIRRORED[container[at]!]!
  if (container.subarray(bits.length).some((byte) => byte !== 0)) beyondEnd()
}
