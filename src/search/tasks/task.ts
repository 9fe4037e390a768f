/**
 * A request that reads an index has two halves. Each master collects a part from its buckets, and the client's node
 * joins the parts. Both parse the same arguments, so only rows travel.
 */
import {assert} from '../../base/assert.ts'
import {latin1} from '../../base/latin1.ts'
import {SCANNED_BYTES, type Meter, type Work} from '../../json/meter.ts'
import {sizeOfValue, toText, type Value} from '../value.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {Row} from '../aggregate/stages.ts'
import type {IndexView} from '../index/index-view.ts'
import type {Ranking} from '../match/ranking.ts'
import type {ParsedQuery} from '../query/query.ts'

export interface Part {
  /** How many documents or rows the master has found, of which `rows` may be only the first. */
  readonly total: number
  readonly rows: readonly Row[]
}

export interface Task {
  /** Null: the node's setting. 0: no limit. */
  readonly timeoutMs: number | null
  /** The task may run while a new index is being built, or while a build waits for memory. */
  readonly takesUnbuilt?: true
  /** `collect` changes keys. */
  readonly isWrite?: true
  /** Set if the task scores documents. */
  readonly ranking?: Ranking | null
  collect(view: IndexView): Work<Part>
  /** Writes the client's reply. */
  answer(parts: readonly Part[], out: ReplyWriter): Work
}

export interface QueryTask extends Task {
  readonly query: ParsedQuery
  readonly ranking: Ranking | null
}

const COST_PER_MS = 1000
const [STAR, DOLLAR, PLUS, RETURN] = [42, 36, 43, 13]

/** The CPU time that kv estimates for a cost. */
export function milliseconds(cost: number): number {
  return Math.round(cost) / COST_PER_MS
}

export function totalOf(parts: readonly Part[]): number {
  return parts.reduce((sum, {total}) => sum + total, 0)
}

export function rowsOfParts(parts: readonly Part[]): Row[] {
  return ([] as Row[]).concat(...parts.map(({rows}) => rows))
}

/** `isForNode`: numbers keep their type and all their digits. A client gets them as text. */
export function writeValue(out: ReplyWriter, value: Value, isForNode = false): void {
  if (value === null) out.null()
  else if (Array.isArray(value)) {
    out.array(value.length)
    for (const one of value) writeValue(out, one, isForNode)
  } else if (isForNode && typeof value === 'number') out.simple(String(value))
  else out.bulkLatin1(toText(value))
}

/** Calls `write` for each row, in steps. */
export function* writeRows(rows: readonly Row[], meter: Meter, write: (row: Row) => void): Work {
  for (const row of rows) {
    write(row)
    if (meter.spend(0.5 + sizeOfValue(row) / SCANNED_BYTES)) yield meter.take()
  }
}

/** Reads an array of rows that were written for a node, in RESP2. */
export function* readRows(bytes: Buffer, meter: Meter): Work<Row[]> {
  let at = 0
  const number = (): number => {
    const from = at + 1
    while (at < bytes.length && bytes[at] !== RETURN) at++
    return Number(latin1(bytes, from, (at += 2) - 2 - from))
  }
  const value = (): Value => {
    const [type, count] = [bytes[at], number()]
    if (type === PLUS) return count
    if (type === STAR) return Array.from({length: count}, value)
    assert(type === DOLLAR, 'a part has only numbers, lists and strings')
    return count < 0 ? null : latin1(bytes, (at += count + 2) - count - 2, count)
  }
  const rows: Row[] = []
  for (let left = number(); left > 0; left--) {
    const from = at
    rows.push(value() as Row)
    if (meter.spend(1 + (at - from) / SCANNED_BYTES)) yield meter.take()
  }
  return rows
}
