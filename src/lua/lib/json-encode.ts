/** Lua's values as JSON, as lua-cjson writes them: bytes beyond ASCII stay as they are. */
import {joined, spend, spendBytes} from '../runtime/budget.ts'
import {formatFloat, numberText} from '../runtime/number.ts'
import {fail} from '../runtime/stack.ts'
import {Table} from '../runtime/table.ts'
import {typeName} from '../runtime/value.ts'
import {JSON_DEFAULTS, JSON_NULL} from './json-settings.ts'
import type {Value} from '../runtime/value.ts'
import type {JsonSettings} from './json-settings.ts'

const ESCAPED = /[^ -~\x80-\xff]|["\\/]/
const PIECE_CHARS = 16_384

export function encodeJson(value: Value, settings: JsonSettings, depth = 1): string {
  if (typeof value === 'string') return quoted(value)
  if (typeof value === 'number') return encodeNumber(value, settings)
  if (typeof value === 'boolean') return String(value)
  if (value === undefined || value === JSON_NULL) return 'null'
  if (!(value instanceof Table)) refuse(value, 'type not supported')
  if (depth > settings.encodeDepthMax) fail(`Cannot serialise, excessive nesting (${depth})`)
  const length = listLength(value, settings)
  let text = ''
  const add = (name: string, item: Value): void => {
    text = joined(text, (text === '' ? name : `,${name}`) + encodeJson(item, settings, depth + 1))
  }
  if (length === 0) value.forEach((key, item) => add(`${encodeKey(key, settings)}:`, item))
  for (let i = 1; i <= length; i++) add('', value.get(i))
  return length === 0 ? `{${text}}` : `[${text}]`
}

function refuse(value: Value, reason: string): never {
  fail(`Cannot serialise ${typeName(value)}: ${reason}`)
}

/** The table's length as a JSON array, or 0 if the table is written as an object. */
function listLength(table: Table, {convertsSparse, sparseRatio, sparseSafe}: JsonSettings): number {
  let [count, highest] = [0, 0]
  for (let key = table.keyAfter(undefined); key !== undefined; key = table.keyAfter(key)) {
    if (typeof key !== 'number' || !Number.isInteger(key) || key < 1) return 0
    spend(1)
    count++
    highest = Math.max(highest, key)
  }
  if (sparseRatio === 0 || highest <= count * sparseRatio || highest <= sparseSafe) return highest
  return convertsSparse ? 0 : refuse(table, 'excessively sparse array')
}

function encodeKey(key: Value, settings: JsonSettings): string {
  if (typeof key === 'string') return quoted(key)
  return typeof key === 'number'
    ? `"${encodeNumber(key, settings)}"`
    : refuse(key, 'table key must be a number or string')
}

function encodeNumber(value: number, {precision, encodesInvalid}: JsonSettings): string {
  if (!Number.isFinite(value) && encodesInvalid !== true)
    return encodesInvalid || refuse(value, 'must not be NaN or Inf')
  if (Number.isNaN(value)) return 'nan'
  return precision === JSON_DEFAULTS.precision ? numberText(value) : formatFloat(value, 'g', precision)
}

function quoted(text: string): string {
  spendBytes(text.length)
  if (!ESCAPED.test(text)) return `"${text}"`
  let escaped = ''
  for (let at = 0; at < text.length; at += PIECE_CHARS) {
    const piece = JSON.stringify(text.slice(at, at + PIECE_CHARS)).slice(1, -1)
    escaped = joined(escaped, piece.replaceAll('/', '\\/').replaceAll('\x7f', '\\u007f'))
  }
  return `"${escaped}"`
}
