/**
 * Decodes the requests of one connection, incrementally and in place.
 *
 * `next` reads from the buffer that all connections share. A complete request is described by `request.buf / off / len
 * / argc`, without a copy. An incomplete one is kept at offset 0 of the connection's own buffer, with the position
 * reached, so that no byte is read twice however the request is split.
 *
 * Texts of protocol errors are Redis' own (networking.c). Everything is bounded: see constants.ts.
 *
 * Hot path: measured by `npm run bench`.
 */
import {NO_TLS, TLS_HANDSHAKE_BYTE} from '../base/tls-words.ts'
import {BULK_BYTES_MAX, INLINE_BYTES_MAX, REQUEST_ARGS_MAX, REQUEST_BYTES_MAX} from '../constants.ts'
import {viewOf} from '../base/bytes.ts'
import {HeldBytes} from './held-bytes.ts'
import {splitInline} from './inline.ts'
import {Request} from './request.ts'

const CR = 13
const LF = 10
const STAR = 42
const DOLLAR = 36
const MINUS = 45
const ZERO = 48

/** The bytes beyond the current argument that are appended to a held request in the first attempt to complete it. */
const HELD_PIECE_BYTES = 256

export const NEED_MORE = 0
export const COMPLETE = 1
export const BAD = 2

/** Neither limit may exceed its constant, BULK_BYTES_MAX or REQUEST_BYTES_MAX. */
export interface RequestLimits {
  readonly bulkBytesMax: number
  readonly requestBytesMax: number
}

const WIDEST: RequestLimits = {bulkBytesMax: BULK_BYTES_MAX, requestBytesMax: REQUEST_BYTES_MAX}
/** The `kv` tools send data with these commands and choose the piece size, so the configured limits do not apply. */
const OWN_COMMAND = /^\*\d+\r\n\$\d\r\nKV(APPLY|LOAD|FILL)\r\n/
const OWN_HEAD_BYTES = 32

export class RequestDecoder {
  request = new Request()
  /** Why `next` returned BAD, without the leading `ERR`. */
  error = ''
  /** After `next`: the offset of the first unconsumed byte in the caller's buffer. */
  used = 0
  /** Before AUTH: larger requests are refused, as Redis does. */
  isRestricted = false
  limits = WIDEST

  /** Arguments announced by `*N`; -1 = the header was not read yet. */
  #expected = -1
  #argc = 0
  /** Where reading goes on in the request, from its start. */
  #at = 0
  /** Length announced by `$N` of the argument that is being read, or -1. */
  #bulk = -1
  /** How far an incomplete line has been searched for its end, from the request's start. */
  #scanned = 0
  /** True for an OWN_COMMAND. This is checked only if a large argument comes early, as it does in those commands. */
  #isOwn = false
  readonly #held = new HeldBytes()

  /** Bytes of an incomplete request that are kept. */
  get heldBytes(): number {
    return this.#held.length
  }

  /**
   * Reads one request from `bytes[from, end)`, after what is held. COMPLETE: `request` is valid until the next call;
   * `used` says where to go on. NEED_MORE: all bytes were taken. BAD: `error` says why, and the connection is to be
   * closed.
   */
  next(bytes: Buffer, from: number, end: number): number {
    if (this.#held.length > 0) return this.#nextHeld(bytes, from, end)
    if (this.#readShort(bytes, from, end)) return COMPLETE
    const result = this.#read(bytes, from, end)
    if (result === NEED_MORE) {
      this.used = end
      if (end > from && !this.#hold(bytes, from, end)) return this.#fail('Protocol error: too big request')
    }
    return result
  }

  /**
   * Fast path for a complete request with fewer than 100 arguments of less than 1,000 bytes each. Each header can then
   * be read as one word. Returns false for any other request.
   */
  #readShort(bytes: Buffer, from: number, end: number): boolean {
    if (from + 4 > end) return false
    const view = viewOf(bytes)
    const head = view.getInt32(from, true)
    let argc = ((head >> 8) & 0xff) - ZERO
    if ((head & 0xff) !== STAR || argc >>> 0 > 9) return false
    let at = from + 4
    if (((head >> 16) & 0xff) !== CR) {
      if (argc === 0 || !isDigit((head >> 16) & 0xff) || head >>> 24 !== CR || this.isRestricted) return false
      argc = argc * 10 + ((head >> 16) & 0xff) - ZERO
      at++
    }
    const {request} = this
    const {off, len} = request
    for (let i = 0; i < argc; i++) {
      if (at + 6 > end) return false
      const word = view.getInt32(at, true)
      let length = ((word >> 8) & 0xff) - ZERO
      if ((word & 0xff) !== DOLLAR || length >>> 0 > 9) return false
      const second = (word >> 16) & 0xff
      at += 4
      if (second !== CR) {
        if (length === 0 || !isDigit(second)) return false
        length = length * 10 + second - ZERO
        if (word >>> 24 !== CR) {
          if (!isDigit(word >>> 24) || bytes[at++] !== CR) return false
          length = length * 10 + (word >>> 24) - ZERO
        }
        at++
      }
      off[i] = at
      len[i] = length
      at += length + 2
    }
    if (at > end) return false
    request.buf = bytes
    request.argc = argc
    request.bucket = -1
    request.isTagged = false
    this.used = at
    return true
  }

  /** Continues a request whose beginning is held. Bytes beyond the request's end are left unconsumed. */
  #nextHeld(bytes: Buffer, from: number, end: number): number {
    // A read may bring many requests. To copy them all would make 128 KB of garbage for each read of a busy pipeline.
    const missing = this.#bulk >= 0 ? this.#at + this.#bulk + 2 - this.#held.length : 0
    for (let at = from, piece = missing + HELD_PIECE_BYTES; ; piece *= 4) {
      const before = this.#held.length
      const to = Math.min(end, at + piece)
      if (!this.#append(bytes, at, to)) return this.#fail('Protocol error: too big request')
      const result = this.#read(this.#held.buf, 0, this.#held.length)
      if (result === COMPLETE) {
        this.#held.settle()
        // The bytes that were appended beyond the request are still in `bytes`.
        this.used = at + (this.used - before)
        // The request is a view of the held buffer and may run after the next one is read, so never reuse that buffer.
        this.dropHeld()
        return COMPLETE
      }
      this.used = end
      if (result === BAD || to === end) return result
      at = to
    }
  }

  /** Forgets the bytes of an incomplete request, for a caller that keeps them itself. */
  dropHeld(): void {
    this.#held.drop()
    this.#reset()
  }

  /** Returns the decoded request and continues with `spare`, so that several can be read before the first runs. */
  swap(spare: Request): Request {
    const read = this.request
    this.request = spare
    return read
  }

  #hold(bytes: Buffer, from: number, end: number): boolean {
    const off = this.request.off
    for (let i = 0; i < this.#argc; i++) off[i] = off[i]! - from
    return this.#append(bytes, from, end)
  }

  /** Holds the bytes. Returns false if the request exceeds the limit or the available memory. */
  #append(bytes: Buffer, from: number, end: number): boolean {
    const held = this.#held
    if (held.length + end - from > this.limits.requestBytesMax && !this.#isOwn) return false
    const announced = this.#bulk >= 0 ? this.#at + this.#bulk + 2 : 0
    return held.append(bytes, from, end, announced || this.#at, announced)
  }

  /** Reads on at `start + #at`; offsets of arguments are absolute in `bytes`. */
  #read(bytes: Buffer, start: number, end: number): number {
    if (this.#expected < 0) {
      if (start >= end) return NEED_MORE
      if (bytes[start] !== STAR) return this.#readInline(bytes, start, end)
      const result = this.#readHeader(bytes, start, end)
      if (result !== COMPLETE) return result
    }
    const request = this.request
    const off = request.off
    const len = request.len
    const expected = this.#expected
    let argc = this.#argc
    let at = start + this.#at
    while (argc < expected) {
      let length = this.#bulk
      if (length < 0) {
        // Fast path: `$`, one or two digits, CR LF, all there.
        if (at + 5 <= end && bytes[at] === DOLLAR && bytes[at + 2] === CR && isDigit(bytes[at + 1]!)) {
          length = bytes[at + 1]! - ZERO
          at += 4
        } else if (
          at + 6 <= end &&
          bytes[at] === DOLLAR &&
          bytes[at + 3] === CR &&
          isDigit(bytes[at + 1]!) &&
          isDigit(bytes[at + 2]!) &&
          bytes[at + 1] !== ZERO
        ) {
          length = (bytes[at + 1]! - ZERO) * 10 + bytes[at + 2]! - ZERO
          at += 5
        } else {
          this.#at = at - start
          this.#argc = argc
          const next = this.#readBulkHeader(bytes, start, end)
          if (next < 0) return next === -1 ? NEED_MORE : BAD
          length = this.#bulk
          at = next
        }
      }
      if (at + length + 2 > end) {
        this.#bulk = length
        this.#argc = argc
        this.#at = at - start
        return NEED_MORE
      }
      off[argc] = at
      len[argc] = length
      argc++
      at += length + 2
      this.#bulk = -1
    }
    request.buf = bytes
    request.argc = argc
    request.bucket = -1
    request.isTagged = false
    this.used = at
    this.#reset()
    return COMPLETE
  }

  #reset(): void {
    this.#expected = -1
    this.#argc = 0
    this.#at = 0
    this.#bulk = -1
    this.#scanned = 0
    this.#isOwn = false
  }

  /** `*N CR LF`: sets #expected and #at. A count of 0 or less is an empty request. */
  #readHeader(bytes: Buffer, start: number, end: number): number {
    const lineEnd = this.#findCr(bytes, start, start, end)
    if (lineEnd < 0) {
      return end - start > INLINE_BYTES_MAX ? this.#fail('Protocol error: too big mbulk count string') : NEED_MORE
    }
    if (lineEnd + 1 >= end) return NEED_MORE
    const count = parseLength(bytes, start + 1, lineEnd)
    if (Number.isNaN(count) || count > REQUEST_ARGS_MAX) return this.#fail('Protocol error: invalid multibulk length')
    if (this.isRestricted && count > 10) return this.#fail('Protocol error: unauthenticated multibulk length')
    this.#expected = Math.max(count, 0)
    this.#at = lineEnd + 2 - start
    return COMPLETE
  }

  /** `$N CR LF` at `start + #at`: sets #bulk and returns where the argument begins; -1 = need more, -2 = bad. */
  #readBulkHeader(bytes: Buffer, start: number, end: number): number {
    const at = start + this.#at
    const lineEnd = this.#findCr(bytes, start, at, end)
    if (lineEnd < 0) {
      if (end - at <= INLINE_BYTES_MAX) return -1
      this.#fail('Protocol error: too big bulk count string')
      return -2
    }
    if (lineEnd + 1 >= end) return -1
    if (bytes[at] !== DOLLAR) {
      this.#fail(`Protocol error: expected '$', got '${printable(bytes[at]!)}'`)
      return -2
    }
    const length = parseLength(bytes, at + 1, lineEnd)
    if (length > INLINE_BYTES_MAX && at - start <= INLINE_BYTES_MAX)
      this.#isOwn = OWN_COMMAND.test(bytes.toString('latin1', start, Math.min(end, start + OWN_HEAD_BYTES)))
    if (Number.isNaN(length) || length < 0 || length > (this.#isOwn ? WIDEST : this.limits).bulkBytesMax) {
      this.#fail('Protocol error: invalid bulk length')
      return -2
    }
    if (this.isRestricted && length > 16_384) {
      this.#fail('Protocol error: unauthenticated bulk length')
      return -2
    }
    this.#bulk = length
    return lineEnd + 2
  }

  #readInline(bytes: Buffer, start: number, end: number): number {
    // A TLS handshake: the client would wait for an answer, and the decoder for the end of a line.
    if (bytes[start] === TLS_HANDSHAKE_BYTE && start + 1 < end && bytes[start + 1] === 3) return this.#fail(NO_TLS)
    const found = bytes.indexOf(LF, start + this.#scanned)
    const newline = found < 0 || found >= end ? -1 : found
    // A line that is too long is refused whether or not its end has arrived, so packet boundaries do not matter.
    if ((newline < 0 ? end : newline) - start > INLINE_BYTES_MAX) {
      return this.#fail('Protocol error: too big inline request')
    }
    if (newline < 0) {
      this.#scanned = end - start
      return NEED_MORE
    }
    const lineEnd = newline > start && bytes[newline - 1] === CR ? newline - 1 : newline
    if (!splitInline(bytes, start, lineEnd, this.request))
      return this.#fail('Protocol error: unbalanced quotes in request')
    this.request.bucket = -1
    this.request.isTagged = false
    this.used = newline + 1
    this.#reset()
    return COMPLETE
  }

  /** Returns the offset of the CR that ends the line at `from`, or -1. Bytes scanned by an earlier call are skipped. */
  #findCr(bytes: Buffer, start: number, from: number, end: number): number {
    const limit = Math.min(end, from + INLINE_BYTES_MAX + 1)
    for (let i = Math.max(from, start + this.#scanned); i < limit; i++) if (bytes[i] === CR) return i
    this.#scanned = limit - start
    return -1
  }

  #fail(error: string): number {
    this.error = error
    return BAD
  }
}

function isDigit(byte: number): boolean {
  return byte >= 48 && byte <= 57
}

/**
 * Parses a decimal integer as Redis' string2ll does: 64 bits, no sign but `-`, no leading zero, no blank. Returns NaN
 * if it is malformed. Above 2^53 the result is inexact, but too large for any length anyway.
 */
function parseLength(bytes: Buffer, from: number, to: number): number {
  let i = from
  const isNegative = bytes[i] === MINUS
  if (isNegative) i++
  if (i >= to || to - i > 19) return Number.NaN
  if (bytes[i] === ZERO && (to - i > 1 || isNegative)) return Number.NaN
  let value = 0
  for (; i < to; i++) {
    const byte = bytes[i]!
    if (!isDigit(byte)) return Number.NaN
    value = value * 10 + byte - ZERO
  }
  if (value > Number.MAX_SAFE_INTEGER) {
    const exact = BigInt(bytes.toString('latin1', from, to))
    if (exact !== BigInt.asIntN(64, exact)) return Number.NaN
  }
  return isNegative ? -value : value
}

function printable(byte: number): string {
  return String.fromCharCode(byte)
}
