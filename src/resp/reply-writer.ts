/**
 * Writes RESP2 and RESP3 replies into one growing, reused buffer, with no object or string per reply. Types that RESP2
 * lacks are written as its clients expect (a map as a flat array, a double as a bulk string ...), so a command needs
 * only one code path.
 *
 * `count`-taking methods announce elements; the caller then writes that many (for `map`, that many pairs).
 *
 * Hot path: measured by `npm run bench`.
 */
import {digitCount, writeDigits} from '../base/numbers.ts'
import {assert} from '../base/assert.ts'
import {copyBytes, knownView} from '../base/bytes.ts'
import {writeLatin1} from '../base/latin1.ts'
import {REPLY_BYTES_MAX} from '../constants.ts'

const INITIAL_BYTES = 64 * 1024
const KEEP_BYTES_MAX = 1024 * 1024
const CR = 13
const LF = 10
const CRLF = CR | (LF << 8)
const ZERO = 48

const OK_BEGIN = Buffer.from('+OK\r').readInt32LE()
const PONG = Buffer.from('+PONG\r\n')
const QUEUED = Buffer.from('+QUEUED\r\n')
const NULL_BULK = Buffer.from('$-1\r\n')
const NULL_ARRAY = Buffer.from('*-1\r\n')
const NULL_RESP3 = Buffer.from('_\r\n')
const TRUE_RESP3 = Buffer.from('#t\r\n')
const FALSE_RESP3 = Buffer.from('#f\r\n')
/** Most copied bytes are as short as `$-1`. An inline loop takes 11 ns for that, and `copyBytes` takes 19 ns. */
const LOOP_MAX = 80

/** A reply would exceed REPLY_BYTES_MAX or the available memory. The bytes written so far are then unusable. */
export class ReplyTooLargeError extends Error {
  override readonly name = 'ReplyTooLargeError'
}

export class ReplyWriter {
  buf: Buffer
  /** A view of the whole of `buf`. */
  #view: DataView
  /** Bytes written: the replies are `buf[0, pos)`. */
  pos = 0
  /** Protocol of the client that is being answered. */
  proto: 2 | 3 = 2

  constructor(bytes = INITIAL_BYTES) {
    this.buf = Buffer.allocUnsafeSlow(bytes)
    this.#view = new DataView(this.buf.buffer)
  }

  #use(buf: Buffer): void {
    this.buf = buf
    this.#view = new DataView(buf.buffer)
  }

  /** Forgets what was written; lets go of a buffer that one large reply left behind. */
  clear(): void {
    this.pos = 0
    if (this.buf.length > KEEP_BYTES_MAX) this.#use(Buffer.allocUnsafeSlow(INITIAL_BYTES))
  }

  /** Continues with a new buffer, because the old one is still being read. */
  abandon(): void {
    this.pos = 0
    this.#use(Buffer.allocUnsafeSlow(INITIAL_BYTES))
  }

  /** Returns the written bytes, which the caller then owns, and continues with a new buffer. */
  take(): Buffer {
    const written = this.buf.subarray(0, this.pos)
    this.abandon()
    return written
  }

  /** Discards the bytes written after `pos`, so that a different reply can replace them. */
  rewind(pos: number): void {
    assert(pos <= this.pos, 'a writer rewinds only')
    this.pos = pos
  }

  reserve(bytes: number): void {
    if (this.pos + bytes > this.buf.length) this.#grow(bytes)
  }

  #grow(bytes: number): void {
    const wanted = this.pos + bytes
    if (wanted > REPLY_BYTES_MAX) throw new ReplyTooLargeError(`a reply of ${wanted} bytes or more`)
    let size = this.buf.length * 2
    while (size < wanted) size *= 2
    const larger = allocate(size)
    this.buf.copy(larger, 0, 0, this.pos)
    this.#use(larger)
  }

  raw(bytes: Buffer): void {
    this.#copy(bytes, 0, bytes.length)
  }

  rawRange(bytes: Buffer, from: number, length: number): void {
    this.#copy(bytes, from, length)
  }

  ok(): void {
    this.reserve(5)
    this.#view.setInt32(this.pos, OK_BEGIN, true)
    this.buf[this.pos + 4] = LF
    this.pos += 5
  }

  pong(): void {
    this.raw(PONG)
  }

  queued(): void {
    this.raw(QUEUED)
  }

  /** A simple string. The text is sanitized as in `error`. */
  simple(text: string): void {
    this.#line('+', oneLine(text))
  }

  /**
   * An error, in Latin-1. Its first word is its code. Line breaks become spaces, and characters outside Latin-1 become
   * question marks.
   */
  error(text: string): void {
    this.#line('-', oneLine(text))
  }

  integer(value: number): void {
    this.reserve(24)
    this.#head(58, value)
  }

  /** A 64-bit integer beyond the safe range of a number. */
  bigint(value: bigint): void {
    this.#line(':', value.toString())
  }

  bulk(bytes: Buffer, from: number, length: number, view = knownView(bytes)): void {
    this.reserve(length + 32)
    this.#head(36, length)
    const buf = this.buf
    copyBytes(buf, this.#view, this.pos, bytes, from, length, view)
    const pos = this.pos + length
    this.#view.setUint16(pos, CRLF, true)
    this.pos = pos + 2
  }

  bulkBuffer(bytes: Buffer): void {
    this.bulk(bytes, 0, bytes.length)
  }

  /** A string of any characters, as UTF-8. */
  bulkString(text: string): void {
    const bytes = Buffer.byteLength(text)
    this.reserve(bytes + 32)
    this.#head(36, bytes)
    this.buf.write(text, this.pos, 'utf8')
    this.pos += bytes
    this.#crlf()
  }

  /** A string of one character for each byte. */
  bulkLatin1(text: string): void {
    this.reserve(text.length + 32)
    this.#head(36, text.length)
    writeLatin1(this.buf, this.pos, text)
    this.pos += text.length
    this.#crlf()
  }

  /** An integer of any size; a bulk string for RESP2. */
  bigNumber(digits: string): void {
    if (this.proto === 3) this.#line('(', oneLine(digits))
    else this.bulkLatin1(oneLine(digits))
  }

  bulkInteger(value: number): void {
    if (!Number.isSafeInteger(value) || value < 0) return this.bulkString(String(value))
    const digits = digitCount(value)
    this.reserve(32)
    this.#head(36, digits)
    this.pos = writeDigits(this.buf, this.pos, value, digits)
    this.#crlf()
  }

  /** `<first>-<second>`, of two safe integers that are not negative. */
  bulkPair(first: number, second: number): void {
    const before = digitCount(first)
    const behind = digitCount(second)
    this.reserve(48)
    this.#head(36, before + 1 + behind)
    const dash = writeDigits(this.buf, this.pos, first, before)
    this.buf[dash] = 45
    this.pos = writeDigits(this.buf, dash + 1, second, behind)
    this.#crlf()
  }

  /** "No value": a null bulk string, RESP3 null. */
  null(): void {
    this.raw(this.proto === 3 ? NULL_RESP3 : NULL_BULK)
  }

  /** "No array": RESP3 null. */
  nullArray(): void {
    this.raw(this.proto === 3 ? NULL_RESP3 : NULL_ARRAY)
  }

  array(count: number): void {
    this.reserve(24)
    this.#head(42, count)
  }

  map(pairs: number): void {
    this.reserve(24)
    if (this.proto === 3) this.#head(37, pairs)
    else this.#head(42, pairs * 2)
  }

  set(count: number): void {
    this.reserve(24)
    this.#head(this.proto === 3 ? 126 : 42, count)
  }

  /** An out-of-band message; an array for RESP2. */
  push(count: number): void {
    this.reserve(24)
    this.#head(this.proto === 3 ? 62 : 42, count)
  }

  double(value: number): void {
    this.doubleText(formatDouble(value))
  }

  /** A double that is a safe integer. */
  wholeDouble(value: number): void {
    if (this.proto !== 3) return this.bulkInteger(value)
    this.reserve(24)
    this.#head(44, value)
  }

  /** A double that is already formatted as text. */
  doubleText(text: string): void {
    if (this.proto === 3) this.#line(',', text)
    else this.bulkLatin1(text)
  }

  /** RESP2: integer 1 or 0. */
  boolean(value: boolean): void {
    if (this.proto === 3) this.raw(value ? TRUE_RESP3 : FALSE_RESP3)
    else this.integer(value ? 1 : 0)
  }

  /** Text with a three-letter format (`txt`, `mkd`); a plain bulk string for RESP2. */
  verbatim(format: string, text: string, encoding: 'utf8' | 'latin1' = 'utf8'): void {
    if (this.proto !== 3) return encoding === 'utf8' ? this.bulkString(text) : this.bulkLatin1(text)
    const bytes = Buffer.byteLength(text, encoding)
    this.reserve(bytes + 32)
    this.#head(61, bytes + 4)
    this.pos += this.buf.write(`${format}:${text}`, this.pos, encoding)
    this.#crlf()
  }

  #line(prefix: string, text: string): void {
    const line = `${prefix}${text}`
    this.reserve(line.length + 2)
    this.pos += this.buf.write(line, this.pos, 'latin1')
    this.#crlf()
  }

  #crlf(): void {
    this.buf[this.pos] = CR
    this.buf[this.pos + 1] = LF
    this.pos += 2
  }

  /** Prefix byte, decimal number, CR LF; the room is reserved. */
  #head(prefix: number, value: number): void {
    const {pos} = this
    if (value >= 0 && value < 10) {
      this.#view.setInt32(pos, prefix | ((ZERO + value) << 8) | (CRLF << 16), true)
      this.pos = pos + 4
    } else if (value >= 0 && value < 100) {
      const tens = ((value | 0) / 10) | 0
      this.#view.setInt32(pos, prefix | ((ZERO + tens) << 8) | ((ZERO + value - tens * 10) << 16) | (CR << 24), true)
      this.buf[pos + 4] = LF
      this.pos = pos + 5
    } else this.#longHead(prefix, value)
  }

  #longHead(prefix: number, value: number): void {
    const {buf, pos} = this
    buf[pos] = prefix
    this.pos =
      value >= 0 && value <= Number.MAX_SAFE_INTEGER
        ? writeDigits(buf, pos + 1, value, digitCount(value))
        : pos + 1 + buf.write(String(value), pos + 1, 'latin1')
    this.#crlf()
  }

  #copy(bytes: Buffer, from: number, length: number): void {
    this.reserve(length)
    const buf = this.buf
    const pos = this.pos
    if (length <= LOOP_MAX) for (let i = 0; i < length; i++) buf[pos + i] = bytes[from + i]!
    else bytes.copy(buf, pos, from, from + length)
    this.pos = pos + length
  }
}

function allocate(bytes: number): Buffer {
  try {
    return Buffer.allocUnsafeSlow(bytes)
  } catch (cause) {
    throw new ReplyTooLargeError(`no memory for a reply of ${bytes} bytes`, {cause})
  }
}

/** Only the low byte of each character is written, so U+010A would become a line feed and break the protocol. */
function oneLine(text: string): string {
  return text.replace(/[\r\n]/g, ' ').replace(/[^\0-\xff]/gu, '?')
}

/**
 * The fewest digits that read back as the same double, with Redis' `inf` and `nan`. Exponents are used where JavaScript
 * uses them; `scoreText` (double-text.ts) follows Redis 7.2 in that too.
 */
export function formatDouble(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return 'inf'
  if (value === Number.NEGATIVE_INFINITY) return '-inf'
  if (Number.isNaN(value)) return 'nan'
  return Object.is(value, -0) ? '-0' : String(value)
}
