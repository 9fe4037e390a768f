/** Exact distances, computed in doubles. The kernel does it for FLOAT32, which nearly all vectors are. */
import {writeLatin1} from '../../base/latin1.ts'
import {SEARCH_DIMENSIONS_MAX} from '../../constants.ts'
import {unpackVector} from './elements.ts'
import {newKernel} from './kernel.ts'
import {QUERY_AT, WASM_PAGE_BYTES} from './layout.ts'
import type {VectorOptions} from '../schema/schema.ts'

type Sums = [aa: number, ab: number, bb: number, squaredGaps: number]

/** The room for each of the two vectors. */
const VECTOR_BYTES = 4 * SEARCH_DIMENSIONS_MAX + 64

class FloatSums {
  readonly #kernel = newKernel()
  readonly #bytes: Buffer
  readonly #sums: Float64Array
  #query = ''

  constructor() {
    const {memory} = this.#kernel
    memory.grow(Math.ceil((2 * VECTOR_BYTES) / WASM_PAGE_BYTES))
    this.#bytes = Buffer.from(memory.buffer)
    this.#sums = new Float64Array(memory.buffer)
  }

  of(query: string, vector: string): Sums {
    const sums = this.#sums
    if (query !== this.#query) this.#write(QUERY_AT, (this.#query = query))
    this.#write(QUERY_AT + VECTOR_BYTES, vector)
    this.#kernel.exactSums(QUERY_AT, QUERY_AT + VECTOR_BYTES, vector.length)
    return [sums[0]! + sums[1]!, sums[2]! + sums[3]!, sums[4]! + sums[5]!, sums[6]! + sums[7]!]
  }

  /** The kernel reads pairs, so a zero follows the last number. */
  #write(at: number, vector: string): void {
    writeLatin1(this.#bytes, at, vector)
    this.#bytes.writeInt32LE(0, at + vector.length)
  }
}

let floatSums: FloatSums | null = null
const queryNumbers = new Float64Array(SEARCH_DIMENSIONS_MAX)

function sumsOf(options: VectorOptions, query: string, vector: string): Sums {
  if (options.type === 'FLOAT32') return (floatSums ??= new FloatSums()).of(query, vector)
  queryNumbers.set(unpackVector(options, query).subarray(0, options.dimensions))
  const numbers = unpackVector(options, vector)
  const sums: Sums = [0, 0, 0, 0]
  for (let i = 0; i < options.dimensions; i++) {
    const a = queryNumbers[i]!
    const b = numbers[i]!
    sums[0] += a * a
    sums[1] += a * b
    sums[2] += b * b
    sums[3] += (a - b) * (a - b)
  }
  return sums
}

/** The distance as Redis defines it, at the field's precision. L2 is the square, and a zero vector's cosine is 0. */
export function exactDistance(options: VectorOptions, query: string, vector: string): number {
  const [aa, ab, bb, squaredGaps] = sumsOf(options, query, vector)
  const product = options.metric === 'COSINE' && aa * bb > 0 ? Math.min(1, ab / Math.sqrt(aa * bb)) : ab
  const distance = options.metric === 'L2' ? squaredGaps : 1 - product
  return options.type === 'FLOAT64' ? distance : Math.fround(distance)
}
