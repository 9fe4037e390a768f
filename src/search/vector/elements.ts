/** Vectors as clients send them: little-endian numbers of one of six types. */
import {latin1, writeLatin1} from '../../base/latin1.ts'
import {SEARCH_DIMENSIONS_MAX} from '../../constants.ts'
import {ELEMENT_BYTES, type VectorOptions} from '../schema/schema.ts'

/** The kernel squares numbers in 32-bit floats. */
const MAGNITUDE_MAX = 1e15
/** The longest compact JSON number, including its comma. */
const NUMBER_CHARS_MAX = 32

const bytes = Buffer.allocUnsafeSlow(8 * SEARCH_DIMENSIONS_MAX)
const HALVES = new Uint16Array(bytes.buffer)
const VIEWS = {
  FLOAT32: new Float32Array(bytes.buffer),
  FLOAT64: new Float64Array(bytes.buffer),
  INT8: new Int8Array(bytes.buffer),
  UINT8: new Uint8Array(bytes.buffer),
}
/** The bits of the fraction in each 16-bit type. */
const FRACTION_BITS = {FLOAT16: 10, BFLOAT16: 7}
const unpacked = new Float64Array(SEARCH_DIMENSIONS_MAX)

/** The vector's numbers are at the start of the result, until the next call. */
export function unpackVector({type, dimensions}: VectorOptions, vector: string): Float64Array {
  writeLatin1(bytes, 0, vector)
  if (type !== 'FLOAT16' && type !== 'BFLOAT16') unpacked.set(VIEWS[type].subarray(0, dimensions))
  else {
    const table = halfTable(type)
    for (let i = 0; i < dimensions; i++) unpacked[i] = table[HALVES[i]!]!
  }
  return unpacked
}

/** The bytes for a JSON array. Null if it is no vector of this size and type. */
export function packVector({type, dimensions}: VectorOptions, json: string): string | null {
  if (json.length > (dimensions + 1) * NUMBER_CHARS_MAX) return null
  const numbers = parseArray(json)
  if (numbers.length !== dimensions) return null
  for (let i = 0; i < dimensions; i++) {
    const number = numbers[i]
    if (typeof number !== 'number') return null
    if (type === 'FLOAT16' || type === 'BFLOAT16') HALVES[i] = nearestHalf(halfTable(type), number)
    else VIEWS[type][i] = number
    if ((type === 'INT8' || type === 'UINT8') && VIEWS[type][i] !== number) return null
  }
  return latin1(bytes, 0, dimensions * ELEMENT_BYTES[type])
}

/** A replica in the middle of a snapshot may hold text that is no JSON. */
function parseArray(json: string): unknown[] {
  try {
    return JSON.parse(json) as unknown[]
  } catch {
    return []
  }
}

/** Why these bytes are no vector of the field, or null. */
export function vectorProblem(options: VectorOptions, vector: string): string | null {
  const size = options.dimensions * ELEMENT_BYTES[options.type]
  if (vector.length !== size)
    return (
      `blob size (${vector.length}) does not match index's expected size (${size}). ` +
      `The field takes ${options.dimensions} ${options.type} numbers as bytes, ${ELEMENT_BYTES[options.type]} for each.`
    )
  const numbers = unpackVector(options, vector)
  for (let i = 0; i < options.dimensions; i++)
    if (!(Math.abs(numbers[i]!) <= MAGNITUDE_MAX))
      return `element ${i} is ${numbers[i]!}, and must be a number from -1e15 to 1e15.`
  return null
}

const halfTables: {FLOAT16?: Float32Array; BFLOAT16?: Float32Array} = {}

/** The number for each pattern of 16 bits. */
function halfTable(type: keyof typeof FRACTION_BITS): Float32Array {
  const one = 1 << FRACTION_BITS[type]
  const top = 0x7fff >> FRACTION_BITS[type]
  return (halfTables[type] ??= new Float32Array(0x10000).map((_, bits) => {
    const exponent = (bits & 0x7fff) >> FRACTION_BITS[type]
    const fraction = (bits % one) / one
    if (exponent === top && fraction > 0) return Number.NaN
    const size =
      exponent === top ? Infinity : (Math.min(exponent, 1) + fraction) * 2 ** (Math.max(exponent, 1) - (top >> 1))
    return bits < 0x8000 ? size : -size
  }))
}

/** A tie goes to the even pattern, and a number past the largest one becomes infinity. */
function nearestHalf(table: Float32Array, number: number): number {
  const size = Math.abs(number)
  let bits = 0
  for (let step = 0x4000; step > 0; step >>= 1) if (table[bits + step]! <= size) bits += step
  const [below, above] = [size - table[bits]!, table[bits + 1]! - size]
  if (above < below || (above === below && bits % 2 === 1) || (above === Infinity && below > 0)) bits++
  return number < 0 ? bits | 0x8000 : bits
}

/** True if all numbers are finite, although kv may be unable to compute with them. */
export function isFiniteVector(options: VectorOptions, vector: string): boolean {
  if (vector.length !== options.dimensions * ELEMENT_BYTES[options.type]) return false
  return unpackVector(options, vector).subarray(0, options.dimensions).every(Number.isFinite)
}
