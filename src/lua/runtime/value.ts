/**
 * Lua's values as JavaScript has them. nil is undefined, and a string has one character for each byte (Latin-1). A function returns one value as it is,
 * and any other number of them as an array, which its caller does not change. No Lua value is an array, so the two cannot be confused.
 */
import {Table} from './table.ts'

/** A value that a script can only pass on and compare. */
export class Opaque {
  readonly type: 'userdata' | 'thread'

  constructor(type: 'userdata' | 'thread') {
    this.type = type
  }
}

export type Value = undefined | boolean | number | string | Table | LuaFunction | Opaque
export type Results = Value | Value[]
export type LuaFunction = (...args: Value[]) => Results

export const NO_VALUES: Value[] = []

export function typeName(value: Value): string {
  if (value === undefined) return 'nil'
  if (typeof value !== 'object') return typeof value
  return value instanceof Table ? 'table' : value.type
}

export function isTrue(value: Value): boolean {
  return value !== undefined && value !== false
}

export function first(results: Results): Value {
  return Array.isArray(results) ? results[0] : results
}

export function all(results: Results): Value[] {
  return Array.isArray(results) ? results : [results]
}
