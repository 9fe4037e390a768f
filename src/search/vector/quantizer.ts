/**
 * Turns vectors into small integers. A fixed rotation (random signs, then Hadamard blocks) comes first. It keeps all
 * distances, and spreads a dimension that is much larger than the others. Short vectors stay floats.
 */
import {Prng} from '../../base/prng.ts'
import {unpackVector} from './elements.ts'
import type {VectorOptions} from '../schema/schema.ts'

const CODED_DIMENSIONS_MIN = 64
const BLOCK = 64
const ROW_CODE_MAX = 127

/** A vector as the kernel reads it. */
export interface Coded {
  readonly bytes: Uint8Array
  /** A code times `scale` approximates an element of the rotated vector. */
  readonly scale: number
  /**
   * Half of the squared length of the quantized vector; 0 for IP. A similarity is then minus half of the squared
   * distance between two coded vectors, whose error shrinks with that distance. A plain product would blur
   * near-duplicates.
   */
  readonly bias: number
  /** `error` is the length of the quantization error, and `length` that of the vector. */
  readonly error: number
  readonly length: number
}

export class Quantizer {
  readonly isCoded: boolean
  /** The size of a row's codes or floats. */
  readonly rowBytes: number
  readonly #options: VectorOptions
  readonly #signs: Float64Array
  readonly #turned: Float64Array

  constructor(options: VectorOptions) {
    this.#options = options
    this.isCoded = options.dimensions >= CODED_DIMENSIONS_MIN
    const unit = this.isCoded ? BLOCK : 4
    this.#turned = new Float64Array(Math.ceil(options.dimensions / unit) * unit)
    this.rowBytes = this.#turned.length * (this.isCoded ? 1 : 4)
    const random = new Prng(1)
    this.#signs = this.#turned.map(() => (this.isCoded ? (2 * random.below(2) - 1) / Math.sqrt(BLOCK) : 1))
  }

  /** A query gets 16-bit codes, as large as a sum of 31 bits allows. */
  encode(vector: string, isQuery: boolean): Coded {
    const turned = this.#turned
    const length = this.#load(vector)
    const bytes = Buffer.allocUnsafe(this.rowBytes * (isQuery && this.isCoded ? 2 : 1))
    if (!this.isCoded) {
      turned.forEach((number, i) => bytes.writeFloatLE(number, 4 * i))
      return {bytes, scale: 1, bias: this.#biasOf(length * length), error: 0, length}
    }
    const top = isQuery ? Math.min(0x7fff, Math.floor(2 ** 24 / turned.length)) : ROW_CODE_MAX
    const scale = rotate(turned) / top
    let lost = 0
    let square = 0
    for (let i = 0, inverse = 1 / scale; i < turned.length; i++) {
      const exact = turned[i]! * inverse
      const code = ((exact + 32_768.5) | 0) - 32_768
      bytes[isQuery ? 2 * i : i] = code
      if (isQuery) bytes[2 * i + 1] = code >> 8
      square += code * code
      lost += (exact - code) * (exact - code)
    }
    return {bytes, scale, bias: this.#biasOf(scale * scale * square), error: scale * Math.sqrt(lost), length}
  }

  /** For COSINE a zero vector counts as a unit vector at a right angle to all others. */
  #biasOf(square: number): number {
    const {metric} = this.#options
    return metric === 'IP' ? 0 : metric === 'COSINE' && square === 0 ? 0.5 : square / 2
  }

  /** Loads the vector into `#turned`, and returns its length. For COSINE the vector is normalized to length 1. */
  #load(vector: string): number {
    const {dimensions, metric} = this.#options
    const numbers = unpackVector(this.#options, vector)
    const turned = this.#turned.fill(0, dimensions)
    const signs = this.#signs
    let square = 0
    for (let i = 0; i < dimensions; i++) square += numbers[i]! * numbers[i]!
    const factor = metric === 'COSINE' && square > 0 ? 1 / Math.sqrt(square) : 1
    for (let i = 0; i < dimensions; i++) turned[i] = numbers[i]! * factor * signs[i]!
    return factor * Math.sqrt(square)
  }
}

/** The Hadamard transform of each block, two of its rounds at a time. Returns the largest magnitude. */
function rotate(numbers: Float64Array): number {
  for (let step = 1; step < BLOCK; step *= 4) {
    for (let from = 0; from < numbers.length; from += 4 * step) {
      for (let i = from; i < from + step; i++) {
        const a = numbers[i]! + numbers[i + step]!
        const b = numbers[i]! - numbers[i + step]!
        const c = numbers[i + 2 * step]! + numbers[i + 3 * step]!
        const d = numbers[i + 2 * step]! - numbers[i + 3 * step]!
        numbers[i] = a + c
        numbers[i + step] = b + d
        numbers[i + 2 * step] = a - c
        numbers[i + 3 * step] = b - d
      }
    }
  }
  let largest = 1e-30
  for (let i = 0; i < numbers.length; i++) if (Math.abs(numbers[i]!) > largest) largest = Math.abs(numbers[i]!)
  return largest
}
