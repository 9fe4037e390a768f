/** MessagePack, with the interface of lua-cmsgpack: it knows neither `bin` nor `ext`. */
import {joined, spend} from '../runtime/budget.ts'
import {keyProblem} from '../runtime/operators.ts'
import {fail, raise} from '../runtime/stack.ts'
import {Table} from '../runtime/table.ts'
import {RESULTS_MAX, badArgument, int32At, library, stringAt} from './arguments.ts'
import {packFloat, packInteger, unpackFloat, unpackInteger} from './binary.ts'
import type {Value} from '../runtime/value.ts'

/** Deeper tables become nil, which also ends the recursion for a table that contains itself. */
const NESTING_MAX = 16
const VALUE_STEPS = 8
const [FIX_MAP, FIX_ARRAY, FIX_STRING, NIL, FALSE, TRUE] = [0x80, 0x90, 0xa0, 0xc0, 0xc2, 0xc3]
const [FLOAT_32, FLOAT_64, UINT_8, INT_8, STRING_8, ARRAY_16, MAP_16, FIX_NEGATIVE] = [
  0xca, 0xcb, 0xcc, 0xd0, 0xd9, 0xdc, 0xde, 0xe0,
]

const byte = String.fromCharCode

/**
 * Encodes the number after the first tag, from `tag` on, whose size fits it. Each tag has twice the size of the one
 * before.
 */
function tagged(tag: number, size: number, value: number): string {
  const fits = size === 8 || (value < 0 ? value >= -(2 ** (8 * size - 1)) : value < 2 ** (8 * size))
  return fits ? byte(tag) + packInteger(BigInt(value), size) : tagged(tag + 1, size * 2, value)
}

function encode(value: Value, level: number): string {
  spend(VALUE_STEPS)
  if (typeof value === 'number') return encodeNumber(value)
  if (typeof value === 'boolean') return byte(value ? TRUE : FALSE)
  if (typeof value === 'string') {
    return joined(value.length < 32 ? byte(FIX_STRING + value.length) : tagged(STRING_8, 1, value.length), value)
  }
  return value instanceof Table && level < NESTING_MAX ? encodeTable(value, level + 1) : byte(NIL)
}

function encodeNumber(value: number): string {
  if (Number.isInteger(value) && value >= -(2 ** 63) && value < 2 ** 63) {
    return value >= -32 && value < 128 ? byte(value & 255) : tagged(value < 0 ? INT_8 : UINT_8, 1, value)
  }
  return Math.fround(value) === value ? byte(FLOAT_32) + packFloat(value, 4) : byte(FLOAT_64) + packFloat(value, 8)
}

function encodeTable(table: Table, level: number): string {
  let [count, highest] = [0, 0]
  table.forEach((key) => {
    count++
    highest = typeof key === 'number' && Number.isInteger(key) && key > 0 ? Math.max(highest, key) : Infinity
  })
  const isList = highest === count
  let bytes = count < 16 ? byte((isList ? FIX_ARRAY : FIX_MAP) + count) : tagged(isList ? ARRAY_16 : MAP_16, 2, count)
  table.forEach((key, value) => (bytes = joined(bytes, (isList ? '' : encode(key, level)) + encode(value, level))))
  return bytes
}

class Decoder {
  at: number
  readonly #bytes: string

  constructor(bytes: string, at: number) {
    this.#bytes = bytes
    this.at = at
  }

  values(limit: number): Value[] {
    const values: Value[] = []
    while (this.at < this.#bytes.length && values.length < limit) {
      if (values.push(this.#value()) >= RESULTS_MAX) {
        fail('stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)')
      }
    }
    return values
  }

  /** Consumes `size` bytes, and returns their offset. */
  #take(size: number): number {
    const from = this.at
    if (from + size > this.#bytes.length) fail('Missing bytes in input.')
    this.at += size
    return from
  }

  #integer(size: number, isSigned = false): number {
    return unpackInteger(this.#bytes, this.#take(size), size, isSigned)
  }

  #value(): Value {
    spend(VALUE_STEPS)
    const tag = this.#bytes.charCodeAt(this.#take(1))
    if (tag < FIX_MAP) return tag
    if (tag < FIX_ARRAY) return this.#map(tag - FIX_MAP)
    if (tag < FIX_STRING) return this.#list(tag - FIX_ARRAY)
    if (tag < NIL) return this.#string(tag - FIX_STRING)
    if (tag === NIL) return undefined
    if (tag === FALSE || tag === TRUE) return tag === TRUE
    if (tag >= FIX_NEGATIVE) return tag - 256
    if (tag >= MAP_16) return this.#map(this.#integer(2 << (tag - MAP_16)))
    if (tag >= ARRAY_16) return this.#list(this.#integer(2 << (tag - ARRAY_16)))
    if (tag >= STRING_8) return this.#string(this.#integer(1 << (tag - STRING_8)))
    if (tag >= UINT_8 && tag < INT_8 + 4) return this.#integer(1 << (tag & 3), tag >= INT_8 - 1)
    if (tag !== FLOAT_32 && tag !== FLOAT_64) fail('Bad data format in input.')
    const size = tag === FLOAT_32 ? 4 : 8
    return unpackFloat(this.#bytes, this.#take(size), size)
  }

  #string(length: number): string {
    return this.#bytes.slice(this.#take(length), this.at)
  }

  #list(count: number): Table {
    const items: Value[] = []
    while (items.length < count) items.push(this.#value())
    return new Table(items)
  }

  #map(count: number): Table {
    const table = new Table()
    for (let i = 0; i < count; i++) {
      const key = this.#value()
      const value = this.#value()
      const problem = keyProblem(key)
      if (problem !== null) raise(problem)
      table.set(key, value)
    }
    return table
  }
}

/**
 * Returns the offset of the next value (-1 at the end), followed by the values. If `limit` and `offset` are both 0,
 * returns all values and no offset.
 */
function unpackSome(bytes: string, limit: number, offset: number): Value[] {
  if (offset < 0 || limit < 0) fail(`Invalid request to unpack with offset of ${offset} and limit of ${bytes.length}.`)
  if (offset > bytes.length) fail(`Start offset ${offset} greater than input length ${bytes.length}.`)
  const decoder = new Decoder(bytes, offset)
  if (limit === 0 && offset === 0) return decoder.values(RESULTS_MAX)
  const values = decoder.values(limit)
  return [decoder.at === bytes.length ? -1 : decoder.at, ...values]
}

function pack(...args: Value[]): Value {
  if (args.length === 0) badArgument(-1, 'MessagePack pack needs input.')
  return args.reduce<string>((bytes, value) => joined(bytes, encode(value, 0)), '')
}

export const CMSGPACK = library({
  _NAME: 'cmsgpack',
  _VERSION: 'lua-cmsgpack 0.4.0',
  pack,
  unpack: (...args) => unpackSome(stringAt(args, 0), 0, 0),
  unpack_limit: (...args) => unpackSome(stringAt(args, 0), int32At(args, 1), int32At(args, 2, 0)),
  unpack_one: (...args) => unpackSome(stringAt(args, 0), 1, int32At(args, 1, 0)),
})
