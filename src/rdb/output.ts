/** Writes RDB's lengths, numbers and strings into a buffer that grows. Strings are not compressed. */
import {copyBytes, viewOf} from '../base/bytes.ts'
import type {StreamId} from './value-sink.ts'

const BYTES_FIRST = 512
/** `take` does not reuse a buffer above this size. */
const BYTES_KEPT_MAX = 4 * 1024 * 1024
const UINT32_MAX = 2 ** 32 - 1

export class RdbOutput {
  #buf: Buffer = Buffer.allocUnsafe(BYTES_FIRST)
  #view = viewOf(this.#buf)
  /** Bytes since the last `take`. */
  size = 0

  /** Returns the offset for `count` more bytes. May replace the buffer, so call it before reading `#buf` or `#view`. */
  #reserve(count: number): number {
    const at = this.size
    this.size += count
    if (this.size > this.#buf.length) this.#replace(Math.max(this.size, 2 * at), at)
    return at
  }

  #replace(capacity: number, kept: number): void {
    const buf = Buffer.allocUnsafe(capacity)
    this.#buf.copy(buf, 0, 0, kept)
    this.#buf = buf
    this.#view = viewOf(buf)
  }

  /** Returns the bytes written so far, which the caller may keep, and empties the output. */
  take(): Buffer {
    const bytes = this.#buf.subarray(0, this.size)
    this.size = 0
    if (this.#buf.length <= BYTES_KEPT_MAX) return Buffer.from(bytes)
    this.#replace(BYTES_FIRST, 0)
    return bytes
  }

  byte(value: number): void {
    const at = this.#reserve(1)
    this.#buf[at] = value
  }

  /** Little-endian, in up to 6 bytes. */
  unsigned(value: number, bytes: number): void {
    const at = this.#reserve(bytes)
    this.#buf.writeUIntLE(value, at, bytes)
  }

  length(value: number | bigint): void {
    if (value > UINT32_MAX) {
      this.byte(0x81)
      const at = this.#reserve(8)
      return this.#view.setBigUint64(at, BigInt(value))
    }
    const length = Number(value)
    if (length < 2 ** 6) return this.byte(length)
    const isShort = length < 2 ** 14
    if (!isShort) this.byte(0x80)
    const at = this.#reserve(isShort ? 2 : 4)
    if (isShort) this.#view.setUint16(at, 0x4000 | length)
    else this.#view.setUint32(at, length)
  }

  /** Little-endian: a time in ms, or an integer of a listpack. */
  int64(value: number | bigint): void {
    const at = this.#reserve(8)
    this.#view.setBigInt64(at, BigInt(value), true)
  }

  raw(bytes: Buffer, off = 0, len = bytes.length): void {
    const at = this.#reserve(len)
    copyBytes(this.#buf, this.#view, at, bytes, off, len)
  }

  string(bytes: Buffer, off = 0, len = bytes.length): void {
    this.length(len)
    this.raw(bytes, off, len)
  }

  id(id: StreamId): void {
    this.length(id >> 64n)
    this.length(BigInt.asUintN(64, id))
  }

  /** 16 bytes, big-endian. */
  rawId(id: StreamId): void {
    const at = this.#reserve(16)
    this.#view.setBigUint64(at, id >> 64n)
    this.#view.setBigUint64(at + 8, id)
  }
}
