/**
 * Reads RDB's lengths, numbers and strings from a payload in memory, or from a file through a window of 1 MB. The size
 * is always known, so a length is checked against what is left before anything is allocated. Every method throws an
 * RdbError on bad bytes.
 */
import {VALUE_BYTES_MAX} from '../constants.ts'
import {Crc64} from './crc64.ts'
import {CRC_BYTES, RdbError, damaged} from './format.ts'
import {LZF_RATIO_MAX, inflateLzf} from './lzf.ts'
import {Span} from './span.ts'

const WINDOW_BYTES = 1024 * 1024
const LENGTH_32 = 0x80
const LENGTH_64 = 0x81
/** A first byte of this value or above marks a string as an integer of 1, 2 or 4 bytes, or as compressed. */
const ENCODED = 0xc0
const ENCODED_LZF = 0xc3

export interface ByteSource {
  readonly size: number
  /** Fills all of `into[off, off + length)` with the bytes at `position`. */
  read(into: Buffer, off: number, length: number, position: number): void
}

export class RdbInput {
  /** A key and a name stay valid while later bytes are read. A value is valid only until the next read. */
  readonly key = new Span()
  readonly name = new Span()
  readonly value = new Span()
  readonly size: number
  /** The field names of the hash templates that a file has defined so far, by id. */
  readonly templates = new Map<number, readonly Buffer[]>()
  readonly #source: ByteSource | null
  readonly #crc: Crc64 | null
  readonly #window: Buffer
  readonly #compressed = new Span()
  /** The position of the window's first byte. */
  #start = 0
  #at = 0
  #end: number

  /** `checks`: compute the CRC while reading, for `readChecksum`. */
  constructor(from: Buffer | ByteSource, checks = false) {
    const isBytes = Buffer.isBuffer(from)
    this.size = isBytes ? from.length : from.size
    this.#source = isBytes ? null : from
    this.#window = isBytes ? from : Buffer.allocUnsafeSlow(Math.min(WINDOW_BYTES, from.size))
    this.#end = isBytes ? from.length : 0
    this.#crc = checks ? new Crc64() : null
  }

  get position(): number {
    return this.#start + this.#at
  }

  /** Consumes `count` bytes, at most the window's size, and returns their offset in the window. */
  #take(count: number): number {
    if (this.#at + count > this.#end) this.#refill(count)
    this.#at += count
    return this.#at - count
  }

  #refill(count: number): void {
    this.#require(count)
    this.#dropRead()
    const length = Math.min(this.#window.length, this.size - this.#start) - this.#end
    this.#source!.read(this.#window, this.#end, length, this.#start + this.#end)
    this.#end += length
  }

  #dropRead(): void {
    const window = this.#window
    this.key.leave(window)
    this.name.leave(window)
    this.#crc?.add(window, 0, this.#at)
    window.copyWithin(0, this.#at, this.#end)
    this.#start += this.#at
    this.#end -= this.#at
    this.#at = 0
  }

  #require(count: number): void {
    const left = this.size - this.position
    if (count > left) throw new RdbError('truncated', `${count} more bytes must follow, but only ${left} do`)
  }

  byte(): number {
    return this.#window[this.#take(1)]!
  }

  /** Not exact above 2^53. */
  length(): number {
    return this.#lengthAfter(this.byte())
  }

  #lengthAfter(first: number): number {
    if (first < 0x40) return first
    if (first < LENGTH_32) return ((first & 0x3f) << 8) | this.byte()
    if (first === LENGTH_32) return this.#window.readUInt32BE(this.#take(4))
    if (first !== LENGTH_64) damaged(`a length begins with the byte ${first}`)
    return Number(this.#window.readBigUInt64BE(this.#take(8)))
  }

  length64(): bigint {
    const first = this.byte()
    return first === LENGTH_64 ? this.#window.readBigUInt64BE(this.#take(8)) : BigInt(this.#lengthAfter(first))
  }

  /** Reads a count of items. Each takes at least one byte, so the count is checked against the remaining input. */
  count(): number {
    const count = this.length()
    this.#require(count)
    return count
  }

  /** Unix seconds. */
  timeS(): number {
    return this.#window.readInt32LE(this.#take(4))
  }

  /** Unix ms; a time outside the safe integers becomes the nearest of them. */
  timeMs(): number {
    const at = this.#take(8)
    const time = this.#window.readInt32LE(at + 4) * 2 ** 32 + this.#window.readUInt32LE(at)
    return Math.max(Number.MIN_SAFE_INTEGER, Math.min(time, Number.MAX_SAFE_INTEGER))
  }

  double(): number {
    return this.#window.readDoubleLE(this.#take(8))
  }

  /** The next `count` bytes as they are. */
  raw(span: Span, count: number): Span {
    if (count <= this.#window.length) {
      span.len = 0
      span.point(this.#window, this.#take(count), count)
      return span
    }
    this.#require(count)
    const buffered = this.#end - this.#at
    const bytes = span.room(count)
    this.#window.copy(bytes, 0, this.#at, this.#end)
    this.#at = this.#end
    this.#dropRead()
    this.#source!.read(bytes, buffered, count - buffered, this.#start)
    this.#crc?.add(bytes, buffered, count)
    this.#start += count - buffered
    return span
  }

  string(span: Span, bytesMax = VALUE_BYTES_MAX): Span {
    const first = this.byte()
    if (first < ENCODED) return this.raw(span, this.#stringLength(this.#lengthAfter(first), bytesMax))
    if (first === ENCODED_LZF) return this.#inflate(span, bytesMax)
    if (first > ENCODED_LZF) damaged(`a string begins with the byte ${first}`)
    const bytes = 1 << (first - ENCODED)
    span.setInteger(this.#window.readIntLE(this.#take(bytes), bytes))
    return span
  }

  #stringLength(length: number, bytesMax: number): number {
    if (length <= bytesMax) return length
    this.#require(length)
    throw tooLong(length, bytesMax)
  }

  #inflate(span: Span, bytesMax: number): Span {
    const stored = this.#stringLength(this.length(), bytesMax)
    const length = this.length()
    if (length > stored * LZF_RATIO_MAX) damaged(`${stored} compressed bytes cannot stand for ${length}`)
    if (length > bytesMax) throw tooLong(length, bytesMax)
    inflateLzf(this.raw(this.#compressed, stored), span, length)
    return span
  }

  /** Reads a file's last field. A server with `rdbchecksum no` writes zeros there. */
  readChecksum(): void {
    const wanted = this.#crc?.add(this.#window, 0, this.#at).digest()
    const stored = this.raw(this.value, CRC_BYTES).view()
    if (wanted === undefined || stored.equals(wanted) || stored.every((byte) => byte === 0)) return
    throw new RdbError('checksum', 'its checksum does not match its content')
  }
}

function tooLong(length: number, bytesMax: number): RdbError {
  return new RdbError('unsupported', `a string has ${length} bytes, where kv allows ${bytesMax}`)
}
