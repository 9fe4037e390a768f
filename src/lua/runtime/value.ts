/**
 * Lua's values as JavaScript has them. nil is undefined, and a string has one character for each byte (Latin-1). A
 * function returns one value as it is, and any other number of them as an array, which its caller does not change. No
 * Lua value is an array, so the two cannot be confused.
 */
import {Table, type Results, type Value} from './table.ts'

export {Opaque, type LuaFunction, type Results, type Value} from './table.ts'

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
