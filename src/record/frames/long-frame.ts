/**
 * Builds a frame in steps, for one record whose value is too large to copy and checksum at once. The value is the last
 * field of a record (layout.ts), so the fields before it can be filled in last. They carry the seq of the moment when
 * the value is complete.
 */
import {crc32} from 'node:zlib'
import {assert} from '../../base/assert.ts'
import {joinCrc32} from '../crc32.ts'
import {FRAME_HEAD_BYTES, sealFrame} from '../batch.ts'
import {FLAG_FIELD, NO_EXPIRY, RECORD_HEAD_BYTES} from '../layout.ts'
import type {Change} from '../change.ts'

export class LongFrame {
  readonly #buf: Buffer
  readonly #valueOff: number
  #end: number
  /** The CRC32 of the value bytes added so far. After `finish`, the CRC32 of the whole record. */
  #crc = 0

  /** `emptyBytes`: the length of the frame with an empty value, which will be passed to `finish`. */
  constructor(emptyBytes: number, valueBytes: number) {
    this.#buf = Buffer.allocUnsafeSlow(emptyBytes + valueBytes)
    this.#valueOff = emptyBytes
    this.#end = emptyBytes
  }

  /** For the record of a SET. */
  static of({keyLen, valueLen, at}: Change): LongFrame {
    return new LongFrame(FRAME_HEAD_BYTES + RECORD_HEAD_BYTES + 4 + (at === NO_EXPIRY ? 0 : 8) + keyLen, valueLen)
  }

  /** Bytes of the value that are still to come. */
  get missing(): number {
    return this.#buf.length - this.#end
  }

  /** Appends the next bytes of the value. */
  add(bytes: Buffer): void {
    assert(bytes.length <= this.missing, 'the value is as long as was said')
    const from = this.#end
    this.#end += bytes.copy(this.#buf, from)
    this.#crc = crc32(this.#buf.subarray(from, this.#end), this.#crc)
  }

  /** Call this when the whole value has been added. `frame` is a frame with only this record, and an empty value. */
  finish(frame: Buffer): void {
    assert(this.missing === 0 && frame.length === this.#valueOff, 'the rest of the record has the length that was said')
    const valueBytes = this.#end - this.#valueOff
    frame.copy(this.#buf)
    const lengths = FRAME_HEAD_BYTES + RECORD_HEAD_BYTES
    const hasField = (frame[FRAME_HEAD_BYTES + 1]! & FLAG_FIELD) !== 0
    this.#buf.writeUInt32LE(valueBytes, hasField ? lengths + 4 : lengths)
    this.#crc = joinCrc32(crc32(this.#buf.subarray(FRAME_HEAD_BYTES, this.#valueOff)), this.#crc, valueBytes)
  }

  /**
   * Seals the finished frame, and returns it with its crc. `previous`: the crc of the preceding frame, or null without
   * a chain. `flags`: FRAME_* of batch.ts.
   */
  seal(previous: number | null, flags = 0): {readonly frame: Buffer; readonly crc: number} {
    return {frame: this.#buf, crc: sealFrame(this.#buf, 0, this.#end, 1, flags, previous, this.#crc)}
  }
}
