/** The reply that FT.SEARCH, FT.AGGREGATE and FT.CURSOR share. RESP3 names the parts that RESP2 only lists. */
import {writeRows, writeValue} from './task.ts'
import type {Meter, Work} from '../../json/meter.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {Row} from '../aggregate/stages.ts'
import type {Value} from '../value.ts'

/** One part of each result: its name in RESP3, and how it is written. */
export type ResultPart = readonly [name: string, write: (out: ReplyWriter, row: Row) => void]

/** The part with a result's fields. `pairsOf` gives their names and values, alternating. */
export function fieldsPart(pairsOf: (row: Row) => readonly Value[]): ResultPart {
  const write = (out: ReplyWriter, row: Row): void => {
    const pairs = pairsOf(row)
    out.map(pairs.length / 2)
    for (const value of pairs) writeValue(out, value)
  }
  return ['extra_attributes', write]
}

export function* writeResults(
  out: ReplyWriter,
  total: number,
  rows: readonly Row[],
  parts: readonly ResultPart[],
  meter: Meter,
): Work {
  if (out.proto === 2) {
    out.array(1 + rows.length * parts.length)
    out.integer(total)
    return yield* writeRows(rows, meter, (row) => parts.forEach(([, write]) => write(out, row)))
  }
  const emptyList = (name: string): void => {
    out.simple(name)
    out.array(0)
  }
  out.map(5)
  emptyList('attributes')
  for (const word of ['format', 'STRING', 'results']) out.simple(word)
  out.array(rows.length)
  yield* writeRows(rows, meter, (row) => {
    out.map(parts.length + 1)
    for (const [name, write] of parts) {
      out.simple(name)
      write(out, row)
    }
    emptyList('values')
  })
  out.simple('total_results')
  out.integer(total)
  emptyList('warning')
}
