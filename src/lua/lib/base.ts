/** Lua's basic functions, except those that reach files, the console or a function's environment. */
import {CompileError, compile} from '../compiler/compile.ts'
import {joined, spend} from '../runtime/budget.ts'
import {callBack, metamethod, metatableOf} from '../runtime/calls.ts'
import {toNumber, toText} from '../runtime/number.ts'
import {keyProblem} from '../runtime/operators.ts'
import {caught, fail, raise, stack, withPosition} from '../runtime/stack.ts'
import {Table} from '../runtime/table.ts'
import {NO_VALUES, all, first, isTrue, typeName} from '../runtime/value.ts'
import {
  RESULTS_MAX,
  anyAt,
  badArgument,
  functionAt,
  int32At,
  stringAt,
  tableAt,
  untilZero,
  writable,
} from './arguments.ts'
import type {Results, Value} from '../runtime/value.ts'

const CHUNK_NAME_CHARS_MAX = 43
const ULONG_MAX = 2n ** 64n - 1n
const GC_OPTIONS = ['stop', 'restart', 'collect', 'count', 'step', 'setpause', 'setstepmul']

/** Serial numbers that `tostring` prints instead of addresses. */
const serials = new WeakMap<object, number>()
let lastSerial = 0

function tostring(...args: Value[]): Value {
  const value = anyAt(args, 0)
  if (value === undefined) return 'nil'
  if (typeof value !== 'object' && typeof value !== 'function') return toText(value) ?? String(value)
  const handler = metamethod(value, '__tostring')
  if (handler !== undefined) return first(callBack(handler, value))
  if (typeName(value) === 'userdata') return 'userdata: (nil)'
  if (!serials.has(value)) serials.set(value, ++lastSerial)
  return `${typeName(value)}: 0x${serials.get(value)!.toString(16).padStart(12, '0')}`
}

function tonumber(...args: Value[]): Value {
  const base = args.length === 1 ? 10 : int32At(args, 1, 10)
  if (base === 10) return toNumber(anyAt(args, 0))
  const text = stringAt(args, 0)
  if (base < 2 || base > 36) badArgument(1, 'base out of range')
  spend(text.length * 10)
  const match = /^[ \t-\r]*([+-]?)([\da-z]+)[ \t-\r]*$/i.exec(untilZero(text))
  if (match === null) return undefined
  let value = 0n
  for (const character of base === 16 ? match[2]!.replace(/^0x(?=.)/i, '') : match[2]!) {
    const digit = Number.parseInt(character, 36)
    if (digit >= base) return undefined
    if (value <= ULONG_MAX) value = value * BigInt(base) + BigInt(digit)
  }
  return Number(value > ULONG_MAX ? ULONG_MAX : BigInt.asUintN(64, match[1] === '-' ? -value : value))
}

function next(...args: Value[]): Results {
  const table = tableAt(args, 0)
  const key = table.keyAfter(args[1])
  if (key === null) raise("invalid key to 'next'")
  return key === undefined ? undefined : [key, table.get(key)]
}

function nextItem(...args: Value[]): Results {
  const i = int32At(args, 1) + 1
  const value = tableAt(args, 0).get(i)
  return value === undefined ? NO_VALUES : [i, value]
}

/** Calls as `pcall` does: returns true and the results, or false and the error. */
export function protectedCall(callee: Value, args: readonly Value[]): Value[] {
  const {depth} = stack
  try {
    return [true, ...all(callBack(callee, ...args))]
  } catch (error) {
    const value = caught(error)
    stack.depth = depth
    return [false, value]
  }
}

function xpcall(...args: Value[]): Results {
  const handler = anyAt(args, 1)
  const results = protectedCall(args[0], NO_VALUES)
  if (results[0] === true) return results
  const [isHandled, value] = protectedCall(handler, [results[1]])
  return [false, isHandled === true ? value : 'error in error handling']
}

function error(...args: Value[]): never {
  const level = int32At(args, 1, 1)
  const text = toText(args[0])
  raise(text === undefined || level <= 0 ? args[0] : joined(withPosition(level, ''), text))
}

function select(...args: Value[]): Results {
  if (typeof args[0] === 'string' && stringAt(args, 0).startsWith('#')) return args.length - 1
  const i = int32At(args, 0)
  if (i === 0 || i <= -args.length) badArgument(0, 'index out of range')
  return args.slice(i)
}

function unpack(...args: Value[]): Results {
  const table = tableAt(args, 0)
  const from = int32At(args, 1, 1)
  const count = int32At(args, 2, table.length) - from + 1
  if (count + args.length > RESULTS_MAX) fail('too many results to unpack')
  const values: Value[] = []
  for (let i = 0; i < count; i++) values.push(table.get(from + i))
  spend(values.length)
  return values
}

function setmetatable(...args: Value[]): Value {
  const table = tableAt(args, 0)
  const metatable = args[1]
  if (args.length < 2 || (metatable !== undefined && !(metatable instanceof Table)))
    badArgument(1, 'nil or table expected')
  if (metamethod(table, '__metatable') !== undefined) fail('cannot change a protected metatable')
  writable(table).metatable = metatable ?? null
  return table
}

function rawset(...args: Value[]): Value {
  const [table, key, value] = [tableAt(args, 0), anyAt(args, 1), anyAt(args, 2)]
  const problem = keyProblem(key)
  if (problem !== null) raise(problem)
  writable(table).set(key, value)
  return table
}

/** A stub: V8 collects the garbage, and a script can neither control nor observe that. */
function collectgarbage(...args: Value[]): Value {
  const option = stringAt(args, 0, 'collect')
  if (!GC_OPTIONS.includes(option)) badArgument(0, `invalid option '${option}'`)
  return option === 'step' ? true : 0
}

function chunkName(name: string): string {
  if (name.startsWith('=') || name.startsWith('@')) return name.slice(1, 60)
  const shown = name.slice(0, CHUNK_NAME_CHARS_MAX).split(/[\r\n]/, 1)[0]!
  return `[string "${shown}${shown === name ? '' : '...'}"]`
}

function loaded(source: string, name: string, globals: Table): Results {
  try {
    return compile(source, chunkName(untilZero(name)), globals)
  } catch (problem) {
    if (problem instanceof CompileError) return [undefined, problem.message]
    throw problem
  }
}

function load(args: Value[], globals: Table): Results {
  const name = stringAt(args, 1, '=(load)')
  const reader = functionAt(args, 0)
  for (let source = ''; ;) {
    const [isRead, piece] = protectedCall(reader, NO_VALUES)
    if (isRead === false) return [undefined, piece]
    const text = toText(piece ?? '')
    if (text === undefined) return [undefined, withPosition(1, 'reader function must return a string')]
    if (text === '') return loaded(source, name, globals)
    source = joined(source, text)
  }
}

export function baseFunctions(globals: Table): Record<string, Value> {
  return {
    _G: globals,
    _VERSION: 'Lua 5.1',
    ...{collectgarbage, error, next, rawset, select, setmetatable, tonumber, tostring, unpack, xpcall},
    assert: (...args) => (isTrue(anyAt(args, 0)) ? args : fail(untilZero(stringAt(args, 1, 'assertion failed!')))),
    gcinfo: () => 0,
    getmetatable: (...args) => metamethod(anyAt(args, 0), '__metatable') ?? metatableOf(args[0]) ?? undefined,
    ipairs: (...args) => [nextItem, tableAt(args, 0), 0],
    load: (...args) => load(args, globals),
    loadstring: (...args) => loaded(stringAt(args, 0), stringAt(args, 1, stringAt(args, 0)), globals),
    pairs: (...args) => [next, tableAt(args, 0), undefined],
    pcall: (...args) => protectedCall(anyAt(args, 0), args.slice(1)),
    rawequal: (...args) => anyAt(args, 0) === anyAt(args, 1),
    rawget: (...args) => tableAt(args, 0).get(anyAt(args, 1)),
    type: (...args) => typeName(anyAt(args, 0)),
  }
}
