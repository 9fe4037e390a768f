/**
 * Reads the four forms in which Redis has packed small values into one string. Each is a row of entries, which are
 * strings or integers:
 *
 *   listpack   size u32, count u16, {encoding, data, own length}..., 255
 *   ziplist    size u32, offset of the last u32, count u16, {length of the one before, encoding, data}..., 255
 *   zipmap     count u8, {length, name, length, free u8, value, free bytes}..., 255
 *   intset     bytes of each u32, count u32, integers...
 *
 * The stated counts are not trusted, since they stop at their field's limit. Every method throws an RdbError on bad
 * bytes.
 */
import {damaged} from './format.ts'
import type {Span} from './span.ts'

export type Packing = 'listpack' | 'ziplist' | 'zipmap' | 'intset'

const HEAD_BYTES: Readonly<Record<Packing, number>> = {listpack: 6, ziplist: 10, zipmap: 1, intset: 8}
export const PACKED_END = 255
/** In a ziplist or zipmap: the length is in the next four bytes. */
const LONG = 254
/** Bytes of an integer by its encoding. */
const LISTPACK_INTEGERS: Readonly<Record<number, number>> = {0xf1: 2, 0xf2: 3, 0xf3: 4, 0xf4: 8}
const ZIPLIST_INTEGERS: Readonly<Record<number, number>> = {0xfe: 1, 0xc0: 2, 0xf0: 3, 0xd0: 4, 0xe0: 8}

/** The size of the length that a listpack repeats after each entry, at 7 bits per byte. */
export function backLengthBytes(length: number): number {
  return length < 2 ** 7 ? 1 : length < 2 ** 14 ? 2 : length < 2 ** 21 ? 3 : length < 2 ** 28 ? 4 : 5
}

export class PackedReader {
  readonly #packing: Packing
  readonly #buf: Buffer
  readonly #end: number
  readonly #width: number = 0
  #at: number
  #isValue = false

  constructor(packing: Packing, {buf, off, len}: Span) {
    this.#packing = packing
    this.#buf = buf
    this.#at = off + HEAD_BYTES[packing]
    this.#end = off + len - (packing === 'intset' ? 0 : 1)
    if (this.#at > this.#end) this.#refuse()
    if (packing === 'intset') {
      this.#width = buf.readUInt32LE(off)
      const isWidth = this.#width === 2 || this.#width === 4 || this.#width === 8
      if (!isWidth || this.#width * buf.readUInt32LE(off + 4) !== len - HEAD_BYTES.intset) this.#refuse()
    } else if (buf[this.#end] !== PACKED_END || (packing !== 'zipmap' && buf.readUInt32LE(off) !== len)) this.#refuse()
  }

  get isAtEnd(): boolean {
    return this.#at === this.#end
  }

  /** Points `span` at the next entry, which must exist. An integer is converted to its decimal digits. */
  next(span: Span): Span {
    if (this.#packing === 'listpack') this.#nextOfListpack(span)
    else if (this.#packing === 'ziplist') this.#nextOfZiplist(span)
    else if (this.#packing === 'intset') this.#integer(span, this.#width)
    else this.#nextOfZipmap(span)
    return span
  }

  #refuse(): never {
    damaged(`a ${this.#packing} is malformed`)
  }

  #take(count: number): number {
    if (this.#at + count > this.#end) this.#refuse()
    this.#at += count
    return this.#at - count
  }

  #byte(): number {
    return this.#buf[this.#take(1)]!
  }

  #string(span: Span, length: number): void {
    span.point(this.#buf, this.#take(length), length)
  }

  #integer(span: Span, bytes: number | undefined): void {
    const at = this.#take(bytes ?? this.#refuse())
    if (bytes === 8) span.setBigInteger(this.#buf.readBigInt64LE(at))
    else span.setInteger(this.#buf.readIntLE(at, bytes!))
  }

  #nextOfListpack(span: Span): void {
    const start = this.#at
    const first = this.#byte()
    if (first < 0x80) span.setInteger(first)
    else if (first < 0xc0) this.#string(span, first & 0x3f)
    else if (first < 0xe0) span.setInteger(((first << 27) >> 19) | this.#byte())
    else if (first < 0xf0) this.#string(span, ((first & 0x0f) << 8) | this.#byte())
    else if (first === 0xf0) this.#string(span, this.#buf.readUInt32LE(this.#take(4)))
    else this.#integer(span, LISTPACK_INTEGERS[first])
    // For the longest length that fits two or more bytes, Redis 7.0 writes a zero byte first. Later servers do not.
    this.#take(backLengthBytes(this.#at - start) + (this.#buf[this.#at] === 0 ? 1 : 0))
  }

  #nextOfZiplist(span: Span): void {
    if (this.#byte() === LONG) this.#take(4)
    const first = this.#byte()
    if (first < 0x40) this.#string(span, first)
    else if (first < 0x80) this.#string(span, ((first & 0x3f) << 8) | this.#byte())
    else if (first < 0xc0) this.#string(span, this.#buf.readUInt32BE(this.#take(4)))
    else if (first >= 0xf1 && first <= 0xfd) span.setInteger(first - 0xf1)
    else this.#integer(span, ZIPLIST_INTEGERS[first])
  }

  #nextOfZipmap(span: Span): void {
    const first = this.#byte()
    const length = first === LONG ? this.#buf.readUInt32LE(this.#take(4)) : first
    const free = this.#isValue ? this.#byte() : 0
    this.#string(span, length)
    this.#take(free)
    this.#isValue = !this.#isValue
  }
}
