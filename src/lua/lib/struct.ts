/** `struct.pack`, `unpack` and `size`, with the sizes and byte order of x86-64 on every machine. */
import {joined, spend} from '../runtime/budget.ts'
import {toNumber, toUint64} from '../runtime/number.ts'
import {fail} from '../runtime/stack.ts'
import {RESULTS_MAX, badArgument, int64At, library, numberAt, stringAt, untilZero} from './arguments.ts'
import {packFloat, packInteger, unpackFloat, unpackInteger} from './binary.ts'
import type {Results, Value} from '../runtime/value.ts'
import type {Args} from './arguments.ts'

const SIZES: Readonly<Record<string, number>> = {
  b: 1,
  B: 1,
  h: 2,
  H: 2,
  i: 4,
  I: 4,
  l: 8,
  L: 8,
  T: 8,
  f: 4,
  d: 8,
  x: 1,
  c: 1,
  s: 0,
  '!': 8,
}
const INTEGER_BYTES_MAX = 32

interface Item {
  readonly option: string
  readonly size: number
  readonly alignment: number
  readonly isBigEndian: boolean
}

function* itemsOf(format: string): Generator<Item> {
  let isBigEndian = false
  let alignment = 1
  for (const [text] of untilZero(format).matchAll(/[iIc!]\d+|[^ ]/g)) {
    spend(60)
    const option = text[0]!
    if (option === '<' || option === '>') {
      isBigEndian = option === '>'
      continue
    }
    const size =
      text.length > 1 ? Number(text.slice(1)) : (SIZES[option] ?? badArgument(0, `invalid format option '${option}'`))
    if (size >= 2 ** 31) fail('integral size overflow')
    if (option === '!')
      alignment = size > 0 && (size & (size - 1)) === 0 ? size : fail(`alignment ${size} is not a power of 2`)
    else if (option !== 'c' && size > INTEGER_BYTES_MAX)
      fail(`integral size ${size} is larger than limit of ${INTEGER_BYTES_MAX}`)
    else yield {option, size, isBigEndian, alignment: option === 'c' || size === 0 ? 1 : Math.min(size, alignment)}
  }
}

function padding(at: number, {alignment}: Item): number {
  return (alignment - (at & (alignment - 1))) & (alignment - 1)
}

function ordered(bytes: string, {isBigEndian}: Item): string {
  return isBigEndian ? bytes : [...bytes].reverse().join('')
}

function pack(...given: Value[]): Value {
  const args = [...given, undefined]
  let bytes = ''
  let i = 1
  for (const item of itemsOf(stringAt(given, 0))) {
    bytes = joined(
      bytes,
      '\0'.repeat(padding(bytes.length, item)) + (item.option === 'x' ? '\0' : packed(item, args, i++)),
    )
  }
  return bytes
}

function packed(item: Item, args: Args, i: number): string {
  const {option, size} = item
  if (option === 's') return `${stringAt(args, i)}\0`
  if (option === 'c') {
    const text = stringAt(args, i)
    return text.length < size ? badArgument(i + 1, 'string too short') : text.slice(0, size || text.length)
  }
  const value = numberAt(args, i)
  return ordered(option === 'f' || option === 'd' ? packFloat(value, size) : packInteger(toUint64(value), size), item)
}

function unpack(...args: Value[]): Results {
  const [format, bytes] = [stringAt(args, 0), stringAt(args, 1)]
  const values: Value[] = []
  let at = int64At(args, 2, 1) - 1
  if (at === -1) badArgument(2, 'offset must be 1 or greater')
  const take = (size: number): string =>
    at >= 0 && at + size <= bytes.length ? bytes.slice(at, (at += size)) : badArgument(1, 'data string too short')
  if (format !== '') take(0)
  for (const item of itemsOf(format)) {
    const {option, size} = item
    at += padding(at, item)
    const field = take(size)
    if (values.length >= RESULTS_MAX) fail('stack overflow (too many results)')
    if (option === 'c')
      values.push(field || take(Number(toUint64(toNumber(values.pop()) ?? fail("format 'c0' needs a previous size")))))
    else if (option === 's')
      values.push(take((bytes.indexOf('\0', at) + 1 || fail('unfinished string in data')) - at).slice(0, -1))
    else if (option === 'f' || option === 'd') values.push(unpackFloat(ordered(field, item), 0, size))
    else if (option !== 'x') values.push(unpackInteger(ordered(field, item), 0, size, option >= 'a'))
  }
  return [...values, at + 1]
}

function size(...args: Value[]): Value {
  let bytes = 0
  for (const item of itemsOf(stringAt(args, 0))) {
    if (item.option === 's') badArgument(0, "option 's' has no fixed size")
    if (item.option === 'c' && item.size === 0) badArgument(0, "option 'c0' has no fixed size")
    bytes += padding(bytes, item) + item.size
  }
  return bytes
}

export const STRUCT = library({pack, size, unpack})
