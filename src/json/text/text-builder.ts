/** Writes the values of another encoding as JSON text. The parser then checks that text, and its UTF-8. */
import {ByteSink} from '../byte-sink.ts'
import {checkBytes, checkDepth} from '../limits.ts'
import {SCANNED_BYTES, type Meter, type Work} from '../meter.ts'
import {formatNumber, type JsonNumber} from '../numbers.ts'
import {CLOSE_ARRAY, CLOSE_OBJECT, COMMA, OPEN_ARRAY, OPEN_OBJECT, QUOTE} from '../tokens.ts'

const STEP_BYTES = 16 * 1024

export class TextBuilder {
  readonly out = new ByteSink()
  readonly #meter: Meter
  #depth = 0

  constructor(meter: Meter) {
    this.#meter = meter
  }

  number(value: JsonNumber): void {
    this.out.addLatin1(typeof value === 'bigint' || Number.isFinite(value) ? formatNumber(value) : 'null')
  }

  *string(bytes: Buffer): Work {
    this.out.addByte(QUOTE)
    for (let at = 0; at < bytes.length; at += STEP_BYTES) {
      const escaped = JSON.stringify(bytes.toString('latin1', at, at + STEP_BYTES)).slice(1, -1)
      this.out.addLatin1(escaped)
      checkBytes(this.out.length)
      if (this.#meter.spend(escaped.length / SCANNED_BYTES)) yield this.#meter.take()
    }
    this.out.addByte(QUOTE)
  }

  /** `child` writes one element or member, at once or in steps. */
  *container(kind: 'array' | 'object', count: number, child: (place: number) => Work | void): Work {
    checkDepth(++this.#depth)
    this.out.addByte(kind === 'array' ? OPEN_ARRAY : OPEN_OBJECT)
    for (let place = 0; place < count; place++) {
      if (place > 0) this.out.addByte(COMMA)
      yield* child(place) ?? []
      checkBytes(this.out.length)
      if (this.#meter.spend(2)) yield this.#meter.take()
    }
    this.out.addByte(kind === 'array' ? CLOSE_ARRAY : CLOSE_OBJECT)
    this.#depth--
  }
}
