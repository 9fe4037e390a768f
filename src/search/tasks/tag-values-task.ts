/** FT.TAGVALS: the tags that at least one document has. */
import {RowSink, rowOrder} from '../aggregate/stages.ts'
import {SearchError} from '../arguments.ts'
import {TERM_HEAD_BYTES} from '../document/analyse.ts'
import {affixPattern} from '../text/word-patterns.ts'
import {firstOf} from '../top.ts'
import {rowsOfParts, writeRows, writeValue, type Part, type Task} from './task.ts'
import type {Meter, Work} from '../../json/meter.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {IndexView} from '../index/index-view.ts'
import type {Field, Schema} from '../schema/schema.ts'

/** Throws a SearchError. */
export function tagValuesTask({byName}: Schema, name: string, meter: Meter): Task {
  const field = byName.get(name)
  if (field?.type !== 'TAG') throw new SearchError(field ? 'Not a tag field' : 'No such field')
  return {timeoutMs: null, collect: (view) => collect(view, field), answer: (parts, out) => answer(parts, out, meter)}
}

function* collect(view: IndexView, {number}: Field): Work<Part> {
  const {meter} = view
  const sink = new RowSink(null, meter)
  const tags = new Set<string>()
  for (const {segment, live} of view.segments) {
    const {postings} = segment
    for (const id of yield* postings.matching(number, affixPattern('', false, true), meter)) {
      if (meter.spend(0.3)) yield meter.take()
      const tag = postings.terms.get(id, TERM_HEAD_BYTES)
      if (tags.has(tag)) continue
      meter.spend(postings.each(id, live, (row) => view.isVisible(segment, row) && tags.add(tag)))
      if (tags.has(tag)) sink.add([0, tag])
    }
  }
  return {total: tags.size, rows: yield* sink.rows()}
}

function* answer(parts: readonly Part[], out: ReplyWriter, meter: Meter): Work {
  const sorted = yield* firstOf(rowsOfParts(parts), Infinity, rowOrder([]), meter)
  const rows = sorted.filter(([, tag], i) => i === 0 || tag !== sorted[i - 1]![1])
  out.set(rows.length)
  yield* writeRows(rows, meter, ([, tag]) => writeValue(out, tag!))
}
