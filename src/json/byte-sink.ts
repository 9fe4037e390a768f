/** A buffer that grows while text is added to it. */
import {COPIED_BYTES, type Meter, type Work} from './meter.ts'

const LOOP_BYTES_MAX = 32
const STEP_BYTES = 64 * 1024
/** A large factor keeps the last copy short. The system provides a large buffer's memory only when it is written. */
const GROWTH = 4

export interface TextSink {
  add(bytes: Buffer, from?: number, to?: number): void
}

export class ByteSink implements TextSink {
  bytes: Buffer
  length = 0

  constructor(capacity = 256) {
    this.bytes = Buffer.allocUnsafe(capacity)
  }

  /** Makes room for this many more bytes. */
  reserve(count: number): void {
    if (this.length + count <= this.bytes.length) return
    const larger = Buffer.allocUnsafe(Math.max(this.length + count, GROWTH * this.bytes.length))
    this.bytes.copy(larger, 0, 0, this.length)
    this.bytes = larger
  }

  add(source: Buffer, from = 0, to = source.length): void {
    this.reserve(to - from)
    const {bytes, length} = this
    if (to - from > LOOP_BYTES_MAX) source.copy(bytes, length, from, to)
    else for (let at = from; at < to; at++) bytes[length + at - from] = source[at]!
    this.length += to - from
  }

  *addInSteps(source: Buffer, meter: Meter): Work {
    // With room for what follows, a large source is not copied a second time.
    if (source.length > STEP_BYTES) this.reserve(source.length + STEP_BYTES)
    for (let from = 0; from < source.length; from += STEP_BYTES) {
      const to = Math.min(source.length, from + STEP_BYTES)
      this.add(source, from, to)
      if (meter.spend((to - from) / COPIED_BYTES)) yield meter.take()
    }
  }

  addByte(byte: number): void {
    this.reserve(1)
    this.bytes[this.length++] = byte
  }

  addLatin1(text: string): void {
    this.reserve(text.length)
    this.length += this.bytes.write(text, this.length, 'latin1')
  }

  view(): Buffer {
    return this.bytes.subarray(0, this.length)
  }
}
