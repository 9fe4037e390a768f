/**
 * Reads a document as Redis 8.8 stores it: CBOR (RFC 8949) with typed arrays (RFC 8746). CBOR libraries build the whole
 * value on the heap in one step, and do not tell 1.0 from 1.
 */
import {TextBuilder} from '../json/text/text-builder.ts'
import {COLON} from '../json/tokens.ts'
import {damaged} from './format.ts'
import type {Meter, Work} from '../json/meter.ts'
import type {JsonNumber} from '../json/numbers.ts'

const [UNSIGNED, NEGATIVE, BYTES, TEXT, ARRAY, MAP, TAG, SIMPLE] = [0, 1, 2, 3, 4, 5, 6, 7]
const WORDS: Readonly<Record<number, string>> = {20: 'false', 21: 'true', 22: 'null'}
/** From this value on, the first byte's lower 5 bits mean that 1, 2, 4 or 8 bytes follow. */
const ONE_BYTE = 24

type Element = readonly [width: number, read: (bytes: Buffer, at: number) => JsonNumber]
const unsigned = (width: number): Element => [width, (bytes, at) => BigInt(bytes.readUIntLE(at, width))]
const signed = (width: number): Element => [width, (bytes, at) => BigInt(bytes.readIntLE(at, width))]
/** A float of less than 64 bits. Redis prints it with the fewest digits that distinguish it from its neighbours. */
const narrow = (width: number, fractionBits: number): Element => [
  width,
  (bytes, at) => shortest(...floatOf(bytes.readUIntLE(at, width), 8 * width, fractionBits)),
]

/** The element types of typed arrays, by CBOR tag. The last tag is Redis' own, for bfloat16. */
const ELEMENTS: Readonly<Record<number, Element>> = {
  64: unsigned(1),
  69: unsigned(2),
  70: unsigned(4),
  71: [8, (bytes, at) => bytes.readBigUInt64LE(at)],
  72: signed(1),
  77: signed(2),
  78: signed(4),
  79: [8, (bytes, at) => bytes.readBigInt64LE(at)],
  84: narrow(2, 10),
  85: narrow(4, 23),
  86: [8, (bytes, at) => bytes.readDoubleLE(at)],
  65536: narrow(2, 7),
}

export function* textOfCbor(bytes: Buffer, meter: Meter): Work<Buffer> {
  const builder = new TextBuilder(meter)
  const reader = new CborReader(bytes, builder)
  yield* reader.value()
  return reader.isAtEnd ? builder.out.view() : damaged('bytes follow a document in CBOR')
}

class CborReader {
  readonly #bytes: Buffer
  readonly #builder: TextBuilder
  #at = 0

  constructor(bytes: Buffer, builder: TextBuilder) {
    this.#bytes = bytes
    this.#builder = builder
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length
  }

  *value(): Work {
    const builder = this.#builder
    const [major, argument, following] = this.#head()
    const count = Number(argument)
    if (major === UNSIGNED) builder.number(argument)
    else if (major === NEGATIVE) builder.number(-1n - argument)
    else if (major === TEXT) yield* builder.string(this.#take(count))
    else if (major === ARRAY) yield* builder.container('array', count, () => this.value())
    else if (major === MAP) yield* builder.container('object', count, () => this.#member())
    else if (major === TAG) yield* this.#typedArray(count)
    else if (major !== SIMPLE) damaged('a document in CBOR has bytes that are no text')
    else if (following.length === 8) builder.number(following.readDoubleBE())
    else if (following.length === 4) builder.number(following.readFloatBE())
    else if (following.length === 2) builder.number(floatOf(count, 16, 10)[0])
    else builder.out.addLatin1(WORDS[count] ?? damaged(`a document in CBOR has the simple value ${count}`))
  }

  *#member(): Work {
    yield* this.value()
    this.#builder.out.addByte(COLON)
    yield* this.value()
  }

  #typedArray(tag: number): Work {
    const [width, read] = ELEMENTS[tag] ?? damaged(`a document in CBOR has the tag ${tag}`)
    const [major, length] = this.#head()
    if (major !== BYTES || Number(length) % width !== 0)
      damaged('a typed array in CBOR ends in the middle of an element')
    const bytes = this.#take(Number(length))
    return this.#builder.container('array', bytes.length / width, (place) =>
      this.#builder.number(read(bytes, place * width)),
    )
  }

  #head(): [major: number, argument: bigint, following: Buffer] {
    const first = this.#take(1)[0]!
    const small = first & 31
    if (small > ONE_BYTE + 3) damaged('a value in CBOR has no length')
    const following = this.#take(small < ONE_BYTE ? 0 : 1 << (small - ONE_BYTE))
    return [
      first >> 5,
      small < ONE_BYTE ? BigInt(small) : following.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n),
      following,
    ]
  }

  #take(count: number): Buffer {
    if (this.#at + count > this.#bytes.length) damaged('a document in CBOR ends early')
    return this.#bytes.subarray(this.#at, (this.#at += count))
  }
}

/** The value of a binary float, and the distance to its nearer neighbour. */
function floatOf(word: number, bits: number, fractionBits: number): [value: number, gap: number] {
  const exponentMax = 2 ** (bits - 1 - fractionBits) - 1
  const exponent = (word >>> fractionBits) & exponentMax
  const fraction = word % 2 ** fractionBits
  const unit = 2 ** (Math.max(exponent, 1) - (exponentMax >> 1) - fractionBits)
  const size = exponent === exponentMax ? Number.NaN : unit * (exponent === 0 ? fraction : 2 ** fractionBits + fraction)
  return [word >>> (bits - 1) === 0 ? size : -size, fraction === 0 && exponent > 1 ? unit / 2 : unit]
}

function shortest(value: number, gap: number): number {
  for (let digits = 1; digits <= 9 && !Number.isSafeInteger(value); digits++) {
    const rounded = Number(value.toPrecision(digits))
    if (Math.abs(rounded - value) < gap / 2) return rounded
  }
  return value
}
