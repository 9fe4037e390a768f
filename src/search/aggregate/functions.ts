/** The functions of APPLY and FILTER. */
import {distance} from '../../base/geo/distance.ts'
import {SearchError} from '../arguments.ts'
import {changeCase, trimBlanks} from '../text/words.ts'
import {parsePoint, sizeOfValue, toNumber, toText, type Value} from '../value.ts'
import {TIME_PARTS, momentOf, readTime, writeTime} from './time-text.ts'

export interface SearchFunction {
  /** The fewest and the most arguments. */
  readonly arity: readonly [number, number]
  readonly call: (args: readonly Value[]) => Value
}

const TEXT_BYTES_MAX = 1024 * 1024
const SPLIT_PARTS_MAX = 1024

const unary = (call: (value: Value) => Value): SearchFunction => ({arity: [1, 1], call: ([value]) => call(value!)})

function stringOf(value: Value | undefined, name: string): string {
  if (typeof value !== 'string') throw new SearchError(`Invalid type for ${name}. Expected string`)
  return value
}

function numberOf(value: Value | undefined, name: string): number {
  const number = toNumber(value ?? null)
  if (number === null) throw new SearchError(`Invalid type for ${name}. Expected number`)
  return number
}

function ofCase(change: (text: string) => string): SearchFunction {
  return unary((value) => (typeof value === 'string' ? changeCase(value, change) : null))
}

function ofTwoStrings(name: string, call: (a: string, b: string) => Value): SearchFunction {
  return {arity: [2, 2], call: ([a, b]) => call(stringOf(a, name), stringOf(b, name))}
}

function countIn(text: string, part: string): number {
  if (part === '') return text.length + 1
  let count = 0
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + 1)) count++
  return count
}

/** A negative offset counts from the end, and a negative length drops that many bytes from the end. */
function substr([value, offset, length]: readonly Value[]): string {
  const [text, from] = [stringOf(value, 'substr'), numberOf(offset, 'substr')]
  return from < -text.length ? '' : text.slice(from).slice(0, numberOf(length, 'substr'))
}

function format([pattern, ...values]: readonly Value[]): string {
  if (sizeOfValue([pattern!, values]) > TEXT_BYTES_MAX)
    throw new SearchError('The result of format may have at most 1 MB')
  return stringOf(pattern, 'format').replace(/%[^]?/g, (directive) => {
    if (directive === '%%') return '%'
    if (directive !== '%s') throw new SearchError('Unknown format specifier passed')
    const value = values.shift()
    if (value === undefined) throw new SearchError('Not enough arguments for format')
    return value === null ? '(null)' : toText(value)
  })
}

function split([value, separators = ',', blanks = ' ']: readonly Value[]): string[] {
  const text = stringOf(value, 'split')
  const [ends, trimmed] = [separators, blanks].map((one) => [...new Set(stringOf(one, 'split'))].join(''))
  const parts: string[] = []
  for (let from = 0, to = 0; to <= text.length && parts.length < SPLIT_PARTS_MAX; to++) {
    if (to < text.length && !ends!.includes(text[to]!)) continue
    const part = trimBlanks(text.slice(from, to), trimmed)
    if (part !== '') parts.push(part)
    from = to + 1
  }
  return parts
}

function timefmt([seconds, pattern = '%FT%TZ']: readonly Value[]): Value {
  const [text, time] = [stringOf(pattern, 'timefmt'), momentOf(toNumber(seconds!))]
  return time && writeTime(time, text)
}

/** Each point is one text or two numbers. The result is metres, to the centimetre. */
function geodistance(args: readonly Value[]): number {
  const middle = parsePoint(toText(args[0]!)) ? 1 : 2
  const [a, b] = [args.slice(0, middle), args.slice(middle)].map((point) => parsePoint(point.map(toText).join()))
  return a && b ? Math.round(100 * distance(a, b)) / 100 : Number.NaN
}

export const SEARCH_FUNCTIONS: ReadonlyMap<string, SearchFunction> = new Map([
  ...(['abs', 'ceil', 'floor', 'exp', 'log', 'log2', 'sqrt'] as const).map(
    (name) => [name, unary((value) => Math[name](toNumber(value) ?? Number.NaN))] as const,
  ),
  ...Object.entries(TIME_PARTS).map(([name, partOf]) => {
    const call = (value: Value): Value => {
      const time = (toNumber(value) ?? -1) < 0 ? null : momentOf(toNumber(value))
      return time && partOf(time)
    }
    return [name, unary(call)] as const
  }),
  ...Object.entries<SearchFunction>({
    exists: unary((value) => Number(value !== null)),
    upper: ofCase((text) => text.toUpperCase()),
    lower: ofCase((text) => text.toLowerCase()),
    strlen: unary((value) => stringOf(value, 'strlen').length),
    to_number: unary((value) => numberOf(value, 'to_number')),
    to_str: unary(toText),
    startswith: ofTwoStrings('startswith', (text, start) => Number(text.startsWith(start))),
    contains: ofTwoStrings('contains', countIn),
    parsetime: ofTwoStrings('parsetime', readTime),
    substr: {arity: [3, 3], call: substr},
    format: {arity: [1, Infinity], call: format},
    split: {arity: [1, 3], call: split},
    timefmt: {arity: [1, 2], call: timefmt},
    geodistance: {arity: [2, 4], call: geodistance},
  }),
])
