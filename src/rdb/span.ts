/**
 * A range of bytes that a reader has found, either in its input or in the span's own buffer. Readers reuse their spans,
 * so that a value costs no allocation.
 */

/** Room for any integer. */
const OWN_BYTES_FIRST = 32
/** A buffer for a value above this size is not reused. */
const OWN_BYTES_MAX = 1024 * 1024
const INT32_DIGITS = 11
const ZERO = 48
const MINUS = 45

export class Span {
  #own: Buffer = Buffer.allocUnsafe(OWN_BYTES_FIRST)
  buf: Buffer = this.#own
  off = 0
  len = 0
  #viewed: {readonly buf: Buffer; readonly words: DataView} | null = null

  /** All of `buf` as a DataView. */
  get words(): DataView {
    const {buf} = this
    if (this.#viewed?.buf !== buf) this.#viewed = {buf, words: new DataView(buf.buffer, buf.byteOffset, buf.length)}
    return this.#viewed.words
  }

  point(buf: Buffer, off: number, len: number): void {
    if (this.buf !== buf) this.buf = buf
    this.off = off
    this.len = len
  }

  /**
   * Points the span at the first `len` bytes of the returned buffer, which the caller fills. At least `slack` spare
   * bytes follow them.
   */
  room(len: number, slack = 0): Buffer {
    const size = len + slack
    if (size > this.#own.length && size <= OWN_BYTES_MAX) this.#own = Buffer.allocUnsafeSlow(2 * size)
    this.point(size > this.#own.length ? Buffer.allocUnsafeSlow(size) : this.#own, 0, len)
    return this.buf
  }

  /** Sets the span to the decimal digits of a 32-bit integer. */
  setInteger(value: number): void {
    const own = this.#own
    let at = INT32_DIGITS
    let rest = Math.abs(value)
    do {
      const tens = (rest / 10) | 0
      own[--at] = ZERO + rest - tens * 10
      rest = tens
    } while (rest > 0)
    if (value < 0) own[--at] = MINUS
    this.point(own, at, INT32_DIGITS - at)
  }

  setBigInteger(value: bigint): void {
    this.point(this.#own, 0, this.#own.write(value.toString(), 'latin1'))
  }

  /** If the bytes are in `buf`, which is about to be overwritten, moves them to the span's own buffer. */
  leave(buf: Buffer): void {
    const {off, len} = this
    if (this.buf === buf) buf.copy(this.room(len), 0, off, off + len)
  }

  /** Valid as long as the span is. */
  view(): Buffer {
    return this.buf.subarray(this.off, this.off + this.len)
  }

  copy(): Buffer {
    return Buffer.from(this.view())
  }

  /** The first `max` bytes at most, as Latin-1 text. */
  text(max = 64): string {
    return this.buf.toString('latin1', this.off, this.off + Math.min(this.len, max))
  }
}
