/** Checks the arguments of library functions, counted from 0, with Lua's error texts. */
import {touch} from '../runtime/budget.ts'
import {toInt64, toNumber, toText} from '../runtime/number.ts'
import {FROZEN, willChange} from '../runtime/frozen.ts'
import {READONLY} from '../runtime/operators.ts'
import {fail, operandName, raise} from '../runtime/stack.ts'
import {Table} from '../runtime/table.ts'
import {typeName} from '../runtime/value.ts'
import type {LuaFunction, Value} from '../runtime/value.ts'

export type Args = readonly Value[]

/** The most values that a library function takes and returns. */
export const RESULTS_MAX = 8000

/** A table that no script can change. */
export function library(fields: Readonly<Record<string, Value>>): Table {
  const table = Table.of(fields)
  table.isReadonly = true
  return table
}

export function badArgument(i: number, problem: string): never {
  const callee = operandName(0)
  const name = callee === '' ? "'?'" : callee.slice(callee.indexOf(' ') + 1)
  const position = callee.startsWith('method') ? i : i + 1
  fail(
    `${position === 0 && i === 0 ? `calling ${name} on bad self` : `bad argument #${position} to ${name}`} (${problem})`,
  )
}

export function badType(args: Args, i: number, expected: string): never {
  badArgument(i, `${expected} expected, got ${i < args.length ? typeName(args[i]) : 'no value'}`)
}

export function anyAt(args: Args, i: number): Value {
  touch(args[i])
  return i < args.length ? args[i] : badArgument(i, 'value expected')
}

export function stringAt(args: Args, i: number, absent?: string): string {
  touch(args[i])
  return toText(args[i] ?? absent) ?? badType(args, i, 'string')
}

export function numberAt(args: Args, i: number, absent?: number): number {
  return toNumber(args[i] ?? absent) ?? badType(args, i, 'number')
}

export function int64At(args: Args, i: number, absent?: number): number {
  return toInt64(numberAt(args, i, absent))
}

export function int32At(args: Args, i: number, absent?: number): number {
  return int64At(args, i, absent) | 0
}

export function tableAt(args: Args, i: number): Table {
  const value = args[i]
  return value instanceof Table ? value : badType(args, i, 'table')
}

export function functionAt(args: Args, i: number): LuaFunction {
  const value = args[i]
  return typeof value === 'function' ? value : badType(args, i, 'function')
}

export function writable(table: Table): Table {
  if (table.isReadonly === FROZEN) willChange()
  return table.isReadonly ? raise(READONLY) : table
}

/** The string up to its first zero byte, as a C function sees it. */
export function untilZero(text: string): string {
  touch(text)
  const end = text.indexOf('\0')
  return end < 0 ? text : text.slice(0, end)
}
