/**
 * The parser's lower half: it reads strings, numbers and words, and writes each in its one compact spelling.
 *
 * Hot path: `npm run bench -- json`.
 */
import {viewOf} from '../../base/bytes.ts'
import {ByteSink} from '../byte-sink.ts'
import {formatNumber, parseNumber} from '../numbers.ts'
import {BACKSLASH, JsonError, QUOTE} from '../tokens.ts'

const PLUS = 43
const MINUS = 45
const DOT = 46
const SLASH = 47
const ZERO = 48
const LETTER_E = 101
const LETTER_U = 117
const SHORT_ESCAPES = new Set(Buffer.from('"\\bfnrt'))
const NUMBER_BYTES_MAX = 2000
/** A decimal with at most this many digits is already the shortest text of its double. */
const EXACT_DIGITS = 15
const NOTHING: Buffer = Buffer.alloc(0)
const NO_VIEW: DataView = new DataView(NOTHING.buffer)

export class ScalarParser {
  readonly out: ByteSink
  protected input = NOTHING
  protected at = 0
  protected end = 0
  protected line = 1
  protected lineStart = 0
  #inputView = NO_VIEW
  #outView = NO_VIEW

  constructor(capacity: number) {
    this.out = new ByteSink(capacity)
  }

  /** Begins the text `input[from, end)`. */
  begin(input: Buffer, from: number, end: number): void {
    this.input = input
    this.#inputView = viewOf(input)
    this.at = this.lineStart = from
    this.end = end
    this.line = 1
  }

  /** Lets go of the input, which may be part of a large buffer. */
  release(): void {
    this.input = NOTHING
    this.#inputView = NO_VIEW
  }

  /** Call this before the other methods, which write without checking for room. */
  protected reserve(count: number): void {
    const before = this.out.bytes
    this.out.reserve(count)
    const {bytes} = this.out
    if (bytes !== before || this.#outView === NO_VIEW)
      this.#outView = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  protected fail(problem: string, at = this.at): never {
    throw new JsonError(`${problem} at line ${this.line} column ${Math.min(at + 1, this.end) - this.lineStart}`)
  }

  /** Continues to read a string, until about `limit`. True if it has passed the closing quote. */
  protected string(limit: number): boolean {
    const {input, out} = this
    const {bytes} = out
    const source = this.#inputView
    const target = this.#outView
    let {at} = this
    let to = out.length
    let isClosed = false
    while (at < limit && !isClosed) {
      if (at + 4 < limit) {
        const word = source.getInt32(at, true)
        target.setInt32(to, word, true)
        // The lowest bit of `special` marks the first quote, backslash, control character or byte above 127.
        const special =
          (((word ^ 0x22222222) - 0x01010101) | ((word ^ 0x5c5c5c5c) - 0x01010101) | (word - 0x20202020) | word) &
          0x80808080
        const plain = special === 0 ? 4 : (31 - Math.clz32(special & -special)) >> 3
        at += plain
        to += plain
        if (special === 0) continue
      }
      const byte = input[at]!
      if (byte >= 32 && byte < 128 && byte !== BACKSLASH) {
        bytes[to++] = byte
        at++
        isClosed = byte === QUOTE
      } else {
        out.length = to
        at = byte === BACKSLASH ? this.#escape(at) : this.#character(at)
        to = out.length
      }
    }
    this.at = at
    out.length = to
    return isClosed
  }

  #peek(at: number): number {
    return at < this.end ? this.input[at]! : -1
  }

  /** Copies a character of several bytes, and returns where it ends. */
  #character(at: number): number {
    const first = this.input[at]!
    if (first < 32) this.fail('control character (\\u0000-\\u001F) found while parsing a string', at)
    const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4
    const second = this.#peek(at + 1)
    const lowest = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80
    const highest = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf
    let isValid = first >= 0xc2 && first <= 0xf4 && second >= lowest && second <= highest
    for (let i = 2; i < length; i++) isValid &&= (this.#peek(at + i) & 0xc0) === 0x80
    if (!isValid) this.fail('invalid UTF-8', at)
    this.out.add(this.input, at, at + length)
    return at + length
  }

  #escape(at: number): number {
    const letter = this.#peek(at + 1)
    if (letter === LETTER_U) return this.#unicodeEscape(at)
    if (letter !== SLASH && !SHORT_ESCAPES.has(letter)) this.fail('invalid escape', at + 1)
    this.out.add(this.input, letter === SLASH ? at + 1 : at, at + 2)
    return at + 2
  }

  #unicodeEscape(at: number): number {
    const {out} = this
    let code = this.#hex(at + 2)
    const isPair = code >> 11 === 0x1b
    if (isPair) {
      const low = this.#peek(at + 6) === BACKSLASH && this.#peek(at + 7) === LETTER_U ? this.#hex(at + 8) : 0
      if (code >= 0xdc00 || low >> 10 !== 0x37) this.fail('lone surrogate in hex escape', at + 5)
      code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff)
    }
    if (code < 128) out.addLatin1(JSON.stringify(String.fromCharCode(code)).slice(1, -1))
    else {
      const following = code < 0x800 ? 1 : isPair ? 3 : 2
      out.addByte((0xff80 >> following) | (code >> (6 * following)))
      for (let i = following - 1; i >= 0; i--) out.addByte(0x80 | ((code >> (6 * i)) & 63))
    }
    return at + (isPair ? 12 : 6)
  }

  #hex(from: number): number {
    let code = 0
    for (let at = from; at < from + 4; at++) {
      const byte = this.#peek(at)
      const letter = (byte | 32) - 97
      if (!isDigit(byte) && (letter < 0 || letter > 5)) this.fail('invalid escape', at)
      code = code * 16 + (isDigit(byte) ? byte - ZERO : letter + 10)
    }
    return code
  }

  /** Reads the number, `true`, `false` or `null` that begins with this byte. */
  protected scalar(first: number): void {
    if (first === MINUS || isDigit(first)) return this.#number(first === MINUS ? this.at + 1 : this.at)
    const word = first === 116 ? 'true' : first === 102 ? 'false' : first === 110 ? 'null' : this.#failValue(first)
    for (let i = 1; i < word.length; i++)
      if (this.#peek(this.at + i) !== word.charCodeAt(i)) this.fail('expected ident', this.at + i)
    this.out.add(this.input, this.at, (this.at += word.length))
  }

  #failValue(first: number): never {
    const isMark = first >= 0xfe || (first === 0xef && this.#peek(this.at + 1) === 0xbb)
    this.fail(isMark ? 'expected value, but found a byte order mark (send UTF-8 without one)' : 'expected value')
  }

  #number(digitsFrom: number): void {
    const {input, at: from} = this
    const point = this.#digits(digitsFrom)
    const isBelowOne = input[digitsFrom] === ZERO
    if (isBelowOne && point > digitsFrom + 1) this.fail('invalid number', digitsFrom + 1)
    let end = this.#peek(point) === DOT ? this.#digits(point + 1) : point
    let isCompact = end - digitsFrom <= EXACT_DIGITS
    if (end === point) isCompact &&= !isBelowOne || from === digitsFrom
    else if (end > point + 2)
      isCompact &&= input[end - 1] !== ZERO && !(isBelowOne && end > point + 6 && input[point + 1] === ZERO)
    if ((this.#peek(end) | 32) === LETTER_E) {
      const sign = this.#peek(end + 1)
      end = this.#digits(sign === PLUS || sign === MINUS ? end + 2 : end + 1)
      isCompact = false
    }
    this.at = end
    if (isCompact) return this.out.add(input, from, end)
    const value = parseNumber(input.toString('latin1', from, end))
    if (value === Infinity || value === -Infinity) this.fail('number out of range', end - 1)
    this.out.addLatin1(formatNumber(value))
  }

  /** Skips one or more digits, and returns where they end. */
  #digits(from: number): number {
    const {input} = this
    const end = Math.min(this.end, from + NUMBER_BYTES_MAX)
    let at = from
    while (at < end && isDigit(input[at]!)) at++
    if (at === from) this.fail('invalid number', at)
    if (at === from + NUMBER_BYTES_MAX) this.fail('number has too many digits', at)
    return at
  }
}

function isDigit(byte: number): boolean {
  return byte >= ZERO && byte <= ZERO + 9
}
