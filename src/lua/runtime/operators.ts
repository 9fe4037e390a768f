/**
 * The functions that compiled code calls for Lua's operators. Hot path: each handles the common case itself, so that V8
 * inlines it, and leaves coercion, metamethods and errors to another function. That is why all take the caller's depth
 * and site (stack.ts).
 */
import {concatenated, spend, touch} from './budget.ts'
import {callable, failOnType, metamethod} from './calls.ts'
import {FROZEN, willChange} from './frozen.ts'
import {toNumber, toText} from './number.ts'
import {at, fail, operandName, stack} from './stack.ts'
import {Table} from './table.ts'
import {first, isTrue, typeName} from './value.ts'
import type {Value} from './value.ts'

const METATABLE_CHAIN_MAX = 100
export const READONLY = 'Attempt to modify a readonly table'

/** Calls a metamethod from the recorded site. The metamethod has no name in error messages. */
function invoke(handler: Value, ...args: Value[]): Value {
  const {depth} = stack
  const site = stack.sites[depth]!
  spend(10)
  at(depth, site.split('|', 1)[0]!)
  return at(depth, site, first(callable(handler)(...args)))
}

export function index(object: Value, key: Value, depth: number, site: string): Value {
  if (object instanceof Table) {
    const value = object.get(key)
    if (value !== undefined || object.metatable === null) return value
  }
  at(depth, site)
  return inherited(object, key)
}

function inherited(start: Value, key: Value): Value {
  let object = start
  for (let hops = 0; hops < METATABLE_CHAIN_MAX; hops++) {
    const handler = metamethod(object, '__index')
    if (handler === undefined) {
      return object instanceof Table ? undefined : failOnType('index', object, hops === 0 ? operandName(0) : '')
    }
    if (typeof handler === 'function') return invoke(handler, object, key)
    const value = handler instanceof Table ? handler.get(key) : undefined
    if (value !== undefined) return value
    object = handler
    spend(2)
  }
  fail('loop in gettable')
}

export function assign(object: Value, key: Value, value: Value, depth: number, site: string): void {
  if (object instanceof Table && object.metatable === null && !object.isReadonly && keyProblem(key) === null) {
    return object.set(key, value)
  }
  at(depth, site)
  assignInherited(object, key, value)
}

function assignInherited(start: Value, key: Value, value: Value): void {
  let object = start
  for (let hops = 0; hops < METATABLE_CHAIN_MAX; hops++) {
    const handler = metamethod(object, '__newindex')
    if (object instanceof Table) {
      if (object.isReadonly === FROZEN) willChange()
      const problem = object.isReadonly ? READONLY : keyProblem(key)
      if (problem !== null) fail(problem)
      if (handler === undefined || object.get(key) !== undefined) return object.set(key, value)
    } else if (handler === undefined) failOnType('index', object, hops === 0 ? operandName(0) : '')
    if (typeof handler === 'function') return void invoke(handler, object, key, value)
    object = handler
    spend(2)
  }
  fail('loop in settable')
}

export function keyProblem(key: Value): string | null {
  return key === undefined ? 'table index is nil' : Number.isNaN(key) ? 'table index is NaN' : null
}

/**
 * Builds a table from a constructor with any mix of fields. `fields` alternates keys and values, with a null key for a
 * list item. `rest` has the list's last items.
 */
export function construct(fields: (Value | null)[], rest: Value[], depth: number, site: string): Table {
  const items = fields.filter((_field, i) => i % 2 === 1 && fields[i - 1] === null) as Value[]
  const count = items.length + rest.length
  const table = new Table(items.concat(rest), [], [], fields.length / 2 - items.length)
  for (let i = 0; i < fields.length; i += 2) {
    const key = fields[i]
    const isItem = key === null || (typeof key === 'number' && Number.isInteger(key) && key > 0 && key <= count)
    if (!isItem) assign(table, key, fields[i + 1] as Value, depth, site)
  }
  return table
}

export function power(a: number, b: number): number {
  return a === 1 || (a === -1 && Math.abs(b) === Infinity) ? 1 : a ** b
}

const ARITHMETIC = {
  __add: (a: number, b: number) => a + b,
  __sub: (a: number, b: number) => a - b,
  __mul: (a: number, b: number) => a * b,
  __div: (a: number, b: number) => a / b,
  __mod: (a: number, b: number) => a - Math.floor(a / b) * b,
  __pow: power,
  __unm: (a: number) => -a,
}

function arithmetic(event: keyof typeof ARITHMETIC, a: Value, b: Value, depth: number, site: string): Value {
  const x = toNumber(a)
  const y = toNumber(b)
  if (x !== undefined && y !== undefined) return ARITHMETIC[event](x, y)
  at(depth, site)
  return byMetamethod(event, 'perform arithmetic on', a, b, x === undefined ? 0 : 1)
}

function byMetamethod(event: string, action: string, a: Value, b: Value, culprit: 0 | 1): Value {
  const handler = metamethod(a, event) ?? metamethod(b, event)
  return handler === undefined ? failOnType(action, culprit === 0 ? a : b, operandName(culprit)) : invoke(handler, a, b)
}

export function add(a: Value, b: Value, depth: number, site: string): Value {
  return typeof a === 'number' && typeof b === 'number' ? a + b : arithmetic('__add', a, b, depth, site)
}

export function subtract(a: Value, b: Value, depth: number, site: string): Value {
  return typeof a === 'number' && typeof b === 'number' ? a - b : arithmetic('__sub', a, b, depth, site)
}

export function multiply(a: Value, b: Value, depth: number, site: string): Value {
  return typeof a === 'number' && typeof b === 'number' ? a * b : arithmetic('__mul', a, b, depth, site)
}

export function divide(a: Value, b: Value, depth: number, site: string): Value {
  return typeof a === 'number' && typeof b === 'number' ? a / b : arithmetic('__div', a, b, depth, site)
}

export function modulo(a: Value, b: Value, depth: number, site: string): Value {
  return typeof a === 'number' && typeof b === 'number'
    ? ARITHMETIC.__mod(a, b)
    : arithmetic('__mod', a, b, depth, site)
}

export function exponentiate(a: Value, b: Value, depth: number, site: string): Value {
  return arithmetic('__pow', a, b, depth, site)
}

export function negate(a: Value, depth: number, site: string): Value {
  return typeof a === 'number' ? -a : arithmetic('__unm', a, a, depth, site)
}

export function concat(a: Value, b: Value, depth: number, site: string): Value {
  const left = toText(a)
  const right = toText(b)
  if (left !== undefined && right !== undefined) return concatenated(left, right)
  at(depth, site)
  return byMetamethod('__concat', 'concatenate', a, b, left === undefined ? 0 : 1)
}

export function length(a: Value, depth: number, site: string): number {
  if (a instanceof Table) return a.length
  if (typeof a === 'string') return a.length
  at(depth, site)
  failOnType('get length of', a, operandName(0))
}

/** The result of the metamethod that both operands share. Undefined if they have none, or different ones. */
function compared(event: string, a: Value, b: Value): boolean | undefined {
  const handler = metamethod(a, event)
  return handler === undefined || handler !== metamethod(b, event) ? undefined : isTrue(invoke(handler, a, b))
}

export function equal(a: Value, b: Value, depth: number, site: string): boolean {
  touch(a)
  if (a === b) return true
  if (!(a instanceof Table) || a.metatable === null) return false
  at(depth, site)
  return compared('__eq', a, b) ?? false
}

function isBefore(a: string, b: string): boolean {
  touch(a)
  touch(b)
  return a < b
}

export function less(a: Value, b: Value, depth: number, site: string): boolean {
  if (typeof a === 'number' && typeof b === 'number') return a < b
  if (typeof a === 'string' && typeof b === 'string') return isBefore(a, b)
  at(depth, site)
  return compared('__lt', a, b) ?? failOnOrder(a, b)
}

export function atMost(a: Value, b: Value, depth: number, site: string): boolean {
  if (typeof a === 'number' && typeof b === 'number') return a <= b
  if (typeof a === 'string' && typeof b === 'string') return !isBefore(b, a)
  at(depth, site)
  return compared('__le', a, b) ?? !(compared('__lt', b, a) ?? failOnOrder(a, b))
}

export function greater(a: Value, b: Value, depth: number, site: string): boolean {
  return less(b, a, depth, site)
}

export function atLeast(a: Value, b: Value, depth: number, site: string): boolean {
  return atMost(b, a, depth, site)
}

function failOnOrder(a: Value, b: Value): never {
  const [left, right] = [typeName(a), typeName(b)]
  fail(`attempt to compare ${left === right ? `two ${left} values` : `${left} with ${right}`}`)
}

/** `role`: which of the three numbers of a `for` it is. */
export function loopNumber(value: Value, role: string, depth: number, site: string): number {
  const number = toNumber(value)
  if (number !== undefined) return number
  at(depth, site)
  fail(`'for' ${role} must be a number`)
}
