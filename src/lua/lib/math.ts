/** The math library. `random` is POSIX' lrand48, as in Redis: a seed gives the same numbers there and here. */
import {power} from '../runtime/operators.ts'
import {fail} from '../runtime/stack.ts'
import {NO_VALUES} from '../runtime/value.ts'
import {badArgument, int32At, library, numberAt} from './arguments.ts'
import type {Table} from '../runtime/table.ts'
import type {LuaFunction, Results, Value} from '../runtime/value.ts'
import type {Args} from './arguments.ts'

const AS_IN_JAVASCRIPT = [
  'abs',
  'acos',
  'asin',
  'atan',
  'cos',
  'cosh',
  'exp',
  'log',
  'log10',
  'sin',
  'sinh',
  'sqrt',
  'tan',
  'tanh',
] as const
const RANDOM_MAX = 2 ** 31 - 1
const HALF = 2 ** 24

/** 48 bits in two halves, so that all products are exact. */
class Rand48 {
  #high = 0
  #low = 0

  seed(seed: number): void {
    this.#high = seed >>> 8
    this.#low = ((seed & 0xff) << 16) | 0x330e
  }

  /** 0 <= x < 1. */
  next(): number {
    const low = this.#low * 0xece66d + 0xb
    this.#high = (this.#high * 0xece66d + this.#low * 0x5de + Math.floor(low / HALF)) % HALF
    this.#low = low % HALF
    return (((this.#high << 7) | (this.#low >>> 17)) % RANDOM_MAX) / RANDOM_MAX
  }
}

function random(chance: number, args: Args): number {
  if (args.length === 0) return chance
  if (args.length > 2) fail('wrong number of arguments')
  const low = args.length === 1 ? 1 : int32At(args, 0)
  const high = int32At(args, args.length - 1)
  if (low > high) badArgument(args.length - 1, 'interval is empty')
  return Math.floor(chance * (high - low + 1)) + low
}

function extreme(args: Args, sign: 1 | -1): number {
  let best = numberAt(args, 0)
  for (let i = 1; i < args.length; i++) {
    const value = numberAt(args, i)
    if (value * sign > best * sign) best = value
  }
  return best
}

/** Multiplies in three steps, because 2 ** exponent alone may overflow or underflow. */
function ldexp(value: number, exponent: number): number {
  const bounded = Math.max(-3000, Math.min(3000, exponent))
  const third = Math.trunc(bounded / 3)
  return value * 2 ** third * 2 ** third * 2 ** (bounded - 2 * third)
}

function frexp(...args: Value[]): Results {
  const value = numberAt(args, 0)
  if (value === 0 || !Number.isFinite(value)) return [value, 0]
  const near = Math.round(Math.log2(Math.abs(value)))
  const exponent = Math.abs(ldexp(value, -near)) >= 1 ? near + 1 : near + 0
  return [ldexp(value, -exponent), exponent]
}

function modf(...args: Value[]): Results {
  const value = numberAt(args, 0)
  return [Math.trunc(value), Math.abs(value) === Infinity ? 1 / value : value % 1]
}

function ofTwo(calculate: (a: number, b: number) => number, second = numberAt): LuaFunction {
  return (...args) => {
    const b = second(args, 1)
    return calculate(numberAt(args, 0), b)
  }
}

export function mathLibrary(seed: number): Table {
  const generator = new Rand48()
  generator.seed(seed)
  const fmod = ofTwo((a, b) => a % b)
  return library({
    ...Object.fromEntries(AS_IN_JAVASCRIPT.map((name) => [name, (...args: Value[]) => Math[name](numberAt(args, 0))])),
    ...{fmod, frexp, modf},
    atan2: ofTwo(Math.atan2),
    ceil: (...args) => Math.ceil(numberAt(args, 0)),
    deg: (...args) => numberAt(args, 0) / (Math.PI / 180),
    floor: (...args) => Math.floor(numberAt(args, 0)),
    huge: Infinity,
    ldexp: ofTwo(ldexp, int32At),
    max: (...args) => extreme(args, 1),
    min: (...args) => extreme(args, -1),
    mod: fmod,
    pi: Math.PI,
    pow: ofTwo(power),
    rad: (...args) => numberAt(args, 0) * (Math.PI / 180),
    random: (...args) => random(generator.next(), args),
    randomseed: (...args) => {
      generator.seed(int32At(args, 0))
      return NO_VALUES
    },
  })
}
