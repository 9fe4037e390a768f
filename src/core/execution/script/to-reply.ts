/**
 * Converts a script's result to a reply, as Redis does. The work counts against the script's budget, because a small
 * table can expand to a huge reply.
 */
import {untilZero} from '../../../lua/lib/arguments.ts'
import {spend, spendBytes} from '../../../lua/runtime/budget.ts'
import {toInt64} from '../../../lua/runtime/number.ts'
import {Table} from '../../../lua/runtime/table.ts'
import {withoutLineEnds} from './redis-library.ts'
import {scoreText} from '../../../resp/double-text.ts'
import type {Value} from '../../../lua/runtime/value.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

const DEPTH_MAX = 1000

/** Where a script's reply goes. */
export interface ReplySink {
  readonly out: ReplyWriter
  hasFailed: boolean
  /** Counts the error and writes it. */
  fail(error: string): void
}

/** Writes a Lua value as a reply. `proto` is the version that the script has chosen with `redis.setresp`. */
export function replyValue(c: ReplySink, value: Value, proto: 2 | 3, depth = 0): void {
  const {out} = c
  if (typeof value === 'number') {
    const whole = toInt64(value)
    if (Number.isSafeInteger(whole)) out.integer(whole)
    else out.bigint(BigInt(whole))
  } else if (typeof value === 'string') {
    spendBytes(value.length)
    out.bulkLatin1(value)
  } else if (value instanceof Table) {
    if (depth === DEPTH_MAX) c.fail('ERR reached lua stack limit')
    else if (value.keys.length === 0 || !replyWrapped(c, value, proto, depth + 1)) replyList(c, value, proto, depth + 1)
  } else if (typeof value === 'boolean' && proto === 3) out.boolean(value)
  else if (value === true) out.integer(1)
  else out.null()
}

function replyList(c: ReplySink, {array}: Table, proto: 2 | 3, depth: number): void {
  let count = 0
  while (count < array.length && array[count] !== undefined) count++
  spend(4 * count)
  c.out.array(count)
  for (let i = 0; i < count; i++) replyValue(c, array[i], proto, depth)
}

function textIn(table: Value, name: string): string | undefined {
  const value = table instanceof Table ? table.field(name) : undefined
  if (typeof value !== 'string') return undefined
  spend(value.length * 8)
  return value
}

/**
 * Writes a table with a field that names a reply type, such as `err` or `map`. Returns false if the table has no such
 * field.
 */
function replyWrapped(c: ReplySink, table: Table, proto: 2 | 3, depth: number): boolean {
  const {out} = c
  const [error, status, big] = [textIn(table, 'err'), textIn(table, 'ok'), textIn(table, 'big_number')]
  const [double, verbatim, map, set] = ['double', 'verbatim_string', 'map', 'set'].map((name) => table.field(name))
  const [format, text] = [textIn(verbatim, 'format'), textIn(verbatim, 'string')]
  if (error !== undefined) failWith(c, withoutLineEnds(untilZero(error)), table)
  else if (status !== undefined) out.simple(untilZero(status))
  else if (typeof double === 'number') out.doubleText(Number.isNaN(double) ? 'nan' : scoreText(double))
  else if (big !== undefined) out.bigNumber(big)
  else if (format !== undefined && text !== undefined)
    out.verbatim(untilZero(format).slice(0, 3).padEnd(3), text, 'latin1')
  else if (map instanceof Table || set instanceof Table) {
    const items: Value[] = []
    if (map instanceof Table) {
      map.forEach((key, value) => items.push(key, value))
      out.map(items.length / 2)
    } else {
      ;(set as Table).forEach((key) => items.push(key))
      out.set(items.length)
    }
    for (const item of items) replyValue(c, item, proto, depth)
  } else return false
  return true
}

/** Writes an error reply. `origin` is the script's error value: if it came from a command, it was already counted. */
export function failWith(c: ReplySink, text: string, origin: Value): void {
  if (!(origin instanceof Table) || origin.field('ignore_error_stats_update') !== true) return c.fail(text)
  c.hasFailed = true
  c.out.error(text)
}
