/** Operations on 32 bits, with the interface of LuaBitOp. */
import {library, numberAt} from './arguments.ts'
import type {LuaFunction, Value} from '../runtime/value.ts'
import type {Args} from './arguments.ts'

/** Adding this constant to a number leaves the nearest integer in the low bits of the sum. */
const ROUNDER = 2 ** 52 + 2 ** 51
const scratch = new DataView(new ArrayBuffer(8))

function bitsAt(args: Args, i: number): number {
  scratch.setFloat64(0, numberAt(args, i) + ROUNDER, true)
  return scratch.getInt32(0, true)
}

function ofAll(combine: (a: number, b: number) => number): LuaFunction {
  return (...args) => {
    let bits = bitsAt(args, 0)
    for (let i = args.length - 1; i > 0; i--) bits = combine(bits, bitsAt(args, i))
    return bits
  }
}

function shift(move: (bits: number, count: number) => number): LuaFunction {
  return (...args) => move(bitsAt(args, 0), bitsAt(args, 1)) | 0
}

function tohex(...args: Value[]): Value {
  const digits = (bitsAt(args, 0) >>> 0).toString(16).padStart(8, '0')
  const count = args.length < 2 ? 8 : bitsAt(args, 1)
  return (count < 0 ? digits.toUpperCase() : digits).slice(Math.max(0, 8 - Math.abs(count)))
}

function bswap(...args: Value[]): Value {
  scratch.setInt32(0, bitsAt(args, 0), true)
  return scratch.getInt32(0)
}

export const BIT = library({
  arshift: shift((bits, count) => bits >> count),
  band: ofAll((a, b) => a & b),
  bnot: (...args) => ~bitsAt(args, 0),
  bor: ofAll((a, b) => a | b),
  bswap,
  bxor: ofAll((a, b) => a ^ b),
  lshift: shift((bits, count) => bits << count),
  rol: shift((bits, count) => (bits << count) | (bits >>> -count)),
  ror: shift((bits, count) => (bits >>> count) | (bits << -count)),
  rshift: shift((bits, count) => bits >>> count),
  tobit: (...args) => bitsAt(args, 0),
  tohex,
})
