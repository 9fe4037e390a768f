/** INCREX: adds to a key's number within bounds, and sets its expiry. It does a rate limiter's work in one step. */
import {INT64_MAX, INT64_MIN, parseInt64} from '../../../base/numbers.ts'
import {addLongDoubles} from '../shared/long-double.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {ERR_NOT_FLOAT, ERR_NOT_INTEGER, ERR_SYNTAX, ERR_WRONG_TYPE} from '../../execution/context.ts'
import {expireTime, expiryUnit} from '../generic/expire-time.ts'
import {EVENT_GENERIC, EVENT_STRING} from '../../storage/changes/events.ts'
import {NO_EXPIRY, expireAt, pageBytes, valueLength, valueOffset} from '../../storage/keyspace/node.ts'
import {isString, setBytes} from './string-access.ts'
import type {Context} from '../../execution/context.ts'
import type {ExpiryUnit} from '../generic/expire-time.ts'

const ERR_BOUNDS = "ERR LBOUND can't be greater than UBOUND"

/** The numeric fields are the indexes of the options' arguments; 0 if an option is absent. */
interface Options {
  by: number
  isFloat: boolean
  lower: number
  upper: number
  isSaturating: boolean
  unit: ExpiryUnit | null
  time: number
  isPersist: boolean
  /** ENX: set the expiry only if the key has none. */
  isOnlyFirst: boolean
}

interface Sum {
  readonly text: string
  /** The increment that was applied. */
  readonly by: string
  /** The sum would be out of bounds, so nothing is changed. */
  readonly isRefused: boolean
}

export function increx(c: Context): void {
  const options = readOptions(c)
  if (typeof options === 'string') return c.fail(options)
  const problem = boundsProblem(c, options)
  if (problem !== null) return c.fail(problem)
  if (options.isOnlyFirst && options.unit === null) return c.fail('ERR ENX flag requires an expiration')
  if (isKeyTooLong(c, 1)) return
  const {unit, isFloat} = options
  const until = unit === null ? NO_EXPIRY : expireTime(c, options.time, unit.unitMs, unit.isAbsolute, true)
  if (Number.isNaN(until)) return
  const node = c.lookup(1)
  if (node !== 0 && !isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  const old = node === 0 ? '0' : textOf(c, node)
  const sum = isFloat ? addFloats(c, options, old) : addIntegers(c, options, old)
  if (typeof sum === 'string') return c.fail(sum)
  if (!sum.isRefused) store(c, options, node, sum.text, until)
  c.out.array(2)
  for (const text of [sum.text, sum.by]) {
    if (isFloat) c.out.doubleText(text)
    else c.out.bigint(BigInt(text))
  }
}

/** The options, or an error. */
function readOptions(c: Context): Options | string {
  const options: Options = {
    ...{by: 0, isFloat: false, lower: 0, upper: 0, isSaturating: false},
    ...{unit: null, time: 0, isPersist: false, isOnlyFirst: false},
  }
  for (let i = 2; i < c.argc; i++) {
    const isFloat = c.is(i, 'BYFLOAT')
    const unit = expiryUnit(c, i)
    const hasTime = options.unit !== null || options.isPersist
    if (c.is(i, 'SATURATE') && !options.isSaturating) options.isSaturating = true
    else if (c.is(i, 'ENX') && !options.isOnlyFirst && !options.isPersist) options.isOnlyFirst = true
    else if (c.is(i, 'PERSIST') && !hasTime && !options.isOnlyFirst) options.isPersist = true
    else if (i + 1 === c.argc) return ERR_SYNTAX
    else if ((isFloat || c.is(i, 'BYINT')) && options.by === 0) {
      options.isFloat = isFloat
      options.by = ++i
      const problem = numberProblem(c, i, 'Increment', isFloat)
      if (problem !== null) return problem
      if (isFloat && isInfinite(c.latin1(i))) return 'ERR BYFLOAT increment cannot be Infinity'
    } else if (c.is(i, 'LBOUND') && options.lower === 0) options.lower = ++i
    else if (c.is(i, 'UBOUND') && options.upper === 0) options.upper = ++i
    else if (unit !== null && !hasTime) {
      options.unit = unit
      options.time = ++i
    } else return ERR_SYNTAX
  }
  return options
}

/**
 * The error if argument `i` is not a valid number. Null if it is valid or absent (`i` is 0). An infinite float is a
 * valid bound.
 */
function numberProblem(c: Context, i: number, name: string, isFloat: boolean): string | null {
  if (i === 0) return null
  if (isFloat) return addLongDoubles('0', c.latin1(i)) === 'not-a-float' ? `ERR ${name} is not a valid float` : null
  return c.int64(i) === null ? `ERR ${name} is not an integer or out of range` : null
}

function boundsProblem(c: Context, {lower, upper, isFloat}: Options): string | null {
  const problem = numberProblem(c, lower, 'LBOUND', isFloat) ?? numberProblem(c, upper, 'UBOUND', isFloat)
  if (problem !== null || lower === 0 || upper === 0) return problem
  const areCrossed = isFloat ? isAbove(c.latin1(lower), c.latin1(upper)) : c.int64(lower)! > c.int64(upper)!
  return areCrossed ? ERR_BOUNDS : null
}

function textOf(c: Context, node: number): string {
  const {memory} = c.keyspace
  const from = valueOffset(memory, node)
  return pageBytes(memory, node).toString('latin1', from, from + valueLength(memory, node))
}

/** The sum, or an error. */
function addIntegers(c: Context, {by, lower, upper, isSaturating}: Options, old: string): Sum | string {
  const bytes = Buffer.from(old, 'latin1')
  const before = parseInt64(bytes, 0, bytes.length)
  const added = by === 0 ? 1n : c.int64(by)!
  const least = lower === 0 ? INT64_MIN : c.int64(lower)!
  const most = upper === 0 ? INT64_MAX : c.int64(upper)!
  if (before === null) return ERR_NOT_INTEGER
  const sum = before + added
  if (sum >= least && sum <= most) return {text: String(sum), by: String(added), isRefused: false}
  if (!isSaturating) return {text: String(before), by: '0', isRefused: true}
  const end = sum > most ? most : least
  const moved = end - before
  if (moved > INT64_MAX || moved < INT64_MIN) return 'ERR applied increment would overflow'
  return {text: String(end), by: String(moved), isRefused: false}
}

function addFloats(c: Context, {by, lower, upper, isSaturating}: Options, old: string): Sum | string {
  const added = c.latin1(by)
  const sum = addLongDoubles(old, added)
  const least = lower === 0 ? '-inf' : c.latin1(lower)
  const most = upper === 0 ? 'inf' : c.latin1(upper)
  if (sum === 'not-a-float') return ERR_NOT_FLOAT
  if (isInfinite(old)) return 'ERR value cannot be Infinity'
  const isTooHigh = sum === 'not-finite' ? isAbove(added, '0') : isAbove(sum.text, most)
  const isTooLow = sum === 'not-finite' ? !isTooHigh : isAbove(least, sum.text)
  if (sum !== 'not-finite' && !isTooHigh && !isTooLow) return {text: sum.text, by: plainFloat(added), isRefused: false}
  const end = isTooHigh ? most : least
  if (!isSaturating) return {text: plainFloat(old), by: '0', isRefused: true}
  const moved = addLongDoubles(end, negated(old))
  if (typeof moved === 'string') return 'ERR increment would produce NaN or Infinity'
  return {text: plainFloat(end), by: moved.text, isRefused: false}
}

function isInfinite(text: string): boolean {
  return addLongDoubles('0', text) === 'not-finite'
}

function isAbove(a: string, b: string): boolean {
  const difference = addLongDoubles(a, negated(b))
  if (typeof difference !== 'string' && difference.text !== '0') return !difference.text.startsWith('-')
  // The fallback for infinities, and for numbers that differ by less than the printed precision.
  return Number(a.replace(/inf.*/i, 'Infinity')) > Number(b.replace(/inf.*/i, 'Infinity'))
}

function negated(text: string): string {
  return text.startsWith('-') ? text.slice(1) : `-${text.replace(/^\+/, '')}`
}

/** A number as INCRBYFLOAT writes it. */
function plainFloat(text: string): string {
  const sum = addLongDoubles('0', text)
  return typeof sum === 'string' ? text : sum.text
}

function store(c: Context, options: Options, node: number, text: string, until: number): void {
  const before = node === 0 ? NO_EXPIRY : expireAt(c.keyspace.memory, node)
  const hasTime = options.unit !== null && !(options.isOnlyFirst && before !== NO_EXPIRY)
  const at = hasTime ? until : options.isPersist ? NO_EXPIRY : before
  if (hasTime && until <= c.expiredAt) {
    if (node === 0) return c.missedDeletion(1)
    c.effects.delete(c.bucket, node)
    return c.notify(EVENT_GENERIC, 'del')
  }
  setBytes(c, node, Buffer.from(text, 'latin1'), text.length, at)
  c.notify(EVENT_STRING, options.isFloat ? 'incrbyfloat' : 'incrby')
  if (hasTime) c.notify(EVENT_GENERIC, 'expire')
  else if (at !== before) c.notify(EVENT_GENERIC, 'persist')
}
