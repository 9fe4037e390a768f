/**
 * Encodes requests back to back, so that those of one turn leave in one write. Hot path; `npm run bench -- client`
 * measures it.
 *
 * Bytes go into a slab and never move, so the socket can keep reading what `take` returned while later requests are
 * appended. A full slab is left to the garbage collector. Short strings are mostly ASCII, so their characters are
 * copied one by one, which is faster than a call into C++. A string that turns out not to be ASCII is then encoded
 * properly.
 */
import {ClientError} from '../errors.ts'
import type {Argument} from '../../resp/request-encoder.ts'

/** A connection's encoded requests are buffered in slabs of this size until they are sent. */
const CLIENT_WRITE_SLAB_BYTES = 64 * 1024
const ASTERISK = 0x2a
const DOLLAR = 0x24
const CR = 0x0d
const LF = 0x0a
const ZERO = 0x30
/** Longer strings are encoded by `Buffer.write`. */
const SHORT_CHARS = 48
/**
 * Above this length a string's exact byte size is measured, because reserving three bytes per character wastes too
 * much.
 */
const LONG_CHARS = 4096
/** `$` and a length, and the line ends around the argument. */
const FRAME_BYTES = 24

export class RequestWriter {
  #slab = Buffer.allocUnsafeSlow(0)
  /** The bytes that `take` has not returned yet are those in `#full`, followed by [start, at) of the slab. */
  #start = 0
  #at = 0
  #full: Buffer[] = []

  get isEmpty(): boolean {
    return this.#at === this.#start && this.#full.length === 0
  }

  /** Adds one request. Errors: E_USAGE for an argument of a type that cannot be sent; then nothing is added. */
  write(args: readonly Argument[]): void {
    checkArguments(args)
    this.#reserve(FRAME_BYTES)
    this.#header(ASTERISK, args.length)
    for (const arg of args) {
      if (typeof arg === 'string') this.#text(arg)
      else if (typeof arg === 'object') this.#bytes(arg)
      else this.#text(String(arg))
    }
  }

  writeEncoded(request: Buffer): void {
    this.#reserve(request.length)
    this.#slab.set(request, this.#at)
    this.#at += request.length
  }

  /** Everything since the last call, in order. */
  take(): readonly Buffer[] {
    const parts = this.#full
    if (this.#at > this.#start) parts.push(this.#slab.subarray(this.#start, this.#at))
    this.#full = []
    this.#start = this.#at
    return parts
  }

  #text(text: string): void {
    const chars = text.length
    if (chars <= SHORT_CHARS) {
      this.#reserve(FRAME_BYTES + SHORT_CHARS * 3)
      if (this.#ascii(text)) return
    } else {
      this.#reserve(FRAME_BYTES + (chars > LONG_CHARS ? Buffer.byteLength(text) : chars * 3))
    }
    this.#header(DOLLAR, Buffer.byteLength(text))
    this.#at += this.#slab.write(text, this.#at)
    this.#lineEnd()
  }

  /** Writes a short text if it is ASCII; else returns false and has written nothing. */
  #ascii(text: string): boolean {
    const before = this.#at
    this.#header(DOLLAR, text.length)
    const slab = this.#slab
    let at = this.#at
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      if (code > 0x7f) {
        this.#at = before
        return false
      }
      slab[at++] = code
    }
    this.#at = at
    this.#lineEnd()
    return true
  }

  #bytes(bytes: Uint8Array): void {
    this.#reserve(FRAME_BYTES + bytes.length)
    this.#header(DOLLAR, bytes.length)
    this.#slab.set(bytes, this.#at)
    this.#at += bytes.length
    this.#lineEnd()
  }

  #header(type: number, count: number): void {
    const slab = this.#slab
    slab[this.#at++] = type
    if (count < 10) slab[this.#at++] = ZERO + count
    else if (count < 100) {
      const tens = (count / 10) | 0
      slab[this.#at++] = ZERO + tens
      slab[this.#at++] = ZERO + count - tens * 10
    } else this.#at += slab.write(String(count), this.#at, 'latin1')
    this.#lineEnd()
  }

  #lineEnd(): void {
    this.#slab[this.#at++] = CR
    this.#slab[this.#at++] = LF
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#slab.length) return
    if (this.#at > this.#start) this.#full.push(this.#slab.subarray(this.#start, this.#at))
    this.#slab = Buffer.allocUnsafeSlow(Math.max(CLIENT_WRITE_SLAB_BYTES, bytes))
    this.#start = this.#at = 0
  }
}

/**
 * Throws E_USAGE for an argument of a type that cannot be sent. Callers check all requests of a group before they write
 * the first.
 */
export function checkArguments(args: readonly Argument[]): void {
  for (const arg of args) if (typeof arg !== 'string' && !isSendable(arg)) throw wrongArgument(args, arg)
}

/**
 * Copies the byte arguments of a request that is sent later or again, so that the caller may reuse its buffers at once.
 * Errors: as `checkArguments`.
 */
export function keptArguments(args: readonly Argument[]): readonly Argument[] {
  let hasBytes = false
  for (const arg of args) {
    if (typeof arg === 'string') continue
    if (!isSendable(arg)) throw wrongArgument(args, arg)
    hasBytes ||= typeof arg === 'object'
  }
  return hasBytes ? args.map((arg) => (typeof arg === 'object' ? Buffer.from(arg) : arg)) : args
}

function isSendable(arg: unknown): boolean {
  return (typeof arg === 'number' && !Number.isNaN(arg)) || typeof arg === 'bigint' || arg instanceof Uint8Array
}

function wrongArgument(args: readonly Argument[], arg: unknown): ClientError {
  const name = typeof args[0] === 'string' ? args[0] : 'a request'
  const index = args.findIndex((one) => Object.is(one, arg))
  const what =
    arg === null || typeof arg === 'number' ? String(arg) : typeof arg === 'object' ? 'an object' : typeof arg
  return new ClientError(
    'E_USAGE',
    'none',
    `Argument ${index} of ${name} is ${what}.`,
    'Give a string, a number, a bigint or a Uint8Array; turn anything else into one of these first.',
  )
}
