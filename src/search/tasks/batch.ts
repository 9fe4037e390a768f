/**
 * A cursor whose rows need no sorting or grouping reads them in batches, in the order of their keys. The next batch is
 * a new query for the keys after the last one. So no master keeps anything, and a cursor outlives moves and failovers.
 *
 * A part's first row has the last key that its master has judged, or null if there are no further keys.
 */
import {loadRow, type RowLoad} from '../aggregate/rows.ts'
import {Top, firstOf} from '../top.ts'
import {compareValues, sizeOfValue} from '../value.ts'
import type {Meter, Work} from '../../json/meter.ts'
import type {Row} from '../aggregate/stages.ts'
import type {Hit} from '../index/index-view.ts'
import type {Part} from './task.ts'

export interface Batch {
  readonly rows: Row[]
  /** The next batch begins after this key. Null: this is the last one. */
  readonly lastKey: string | null
}

const KEY = 1
/** The limits of one master's part. The cost is that of loading, and leaves most of a timeout to the query. */
const PART_ROWS_MAX = 50_000
const PART_BYTES_MAX = 16 * 1024 * 1024
const PART_COST_MAX = 150_000
const BATCH_BYTES_MAX = 32 * 1024 * 1024
const OFFER_COST = 0.3

/** `after` is null for the first batch. */
export function* collectBatch(load: Omit<RowLoad, 'add'>, after: string | null): Work<Part> {
  const {finder, meter} = load
  const top = new Top<Hit>(PART_ROWS_MAX + 1, (a, b) => a.compareKeys(b))
  yield* finder.each((hit) => {
    const isNew = after === null || hit.segment.keys.compare(hit.row, after) > 0
    if (isNew && top.offer(hit) !== hit) meter.spend(OFFER_COST)
  })
  const hits = yield* top.sorted(meter)
  const rows: Row[] = []
  let [count, bytes] = [0, 0]
  const adding = {...load, add: (row: Row) => void (bytes += sizeOfValue(rows[rows.push(row) - 1]!))}
  const [countMax, costMax] = [Math.min(hits.length, PART_ROWS_MAX), meter.total + PART_COST_MAX]
  for (; count < countMax && bytes < PART_BYTES_MAX && meter.total < costMax; count++)
    yield* loadRow(adding, hits[count]!, [0, hits[count]!.key])
  return {total: rows.length, rows: [[count < hits.length ? hits[count - 1]!.key : null], ...rows]}
}

/** Keeps the rows up to the key that every master has reached. */
export function* joinBatch(parts: readonly Part[], meter: Meter): Work<Batch> {
  const [reached = null] = parts.flatMap(({rows}) => (rows[0]![0] as string | null) ?? []).sort()
  let rows = parts.flatMap((part) => part.rows.slice(1))
  if (parts.length === 1) return {rows, lastKey: reached}
  rows = rows.filter((row) => reached === null || (row[KEY] as string) <= reached)
  rows = yield* firstOf(rows, Infinity, (a, b) => compareValues(a[KEY]!, b[KEY]!), meter)
  let count = 0
  for (let bytes = 0; count < rows.length && bytes < BATCH_BYTES_MAX; count++) {
    bytes += sizeOfValue(rows[count]!)
    if (meter.spend(rows[count]!.length / 10)) yield meter.take()
  }
  return {rows: rows.slice(0, count), lastKey: count < rows.length ? (rows[count - 1]![KEY] as string) : reached}
}
