/**
 * FT.PROFILE: the reply of a search or aggregation, and for each master its work and the documents that each part of
 * the query matches. The times are kv's estimate of the CPU, which TIMEOUT counts too.
 */
import {Finder} from '../match/finder.ts'
import {planOf, type PlanNode} from '../query/explain.ts'
import {writeEntry, real, type Entry} from './entries.ts'
import {milliseconds, type Part, type QueryTask, type Task} from './task.ts'
import type {Meter, Work} from '../../json/meter.ts'
import type {IndexView} from '../index/index-view.ts'
import type {Schema} from '../schema/schema.ts'

/** The count is null for a KNN clause. */
type Counted = [type: string, text: string, count: number | null, children: Counted[]]
/** The last row of a part. */
type Profile = [cost: number, results: number, tree: Counted]

export function profileTask(inner: QueryTask, schema: Schema, meter: Meter): Task {
  const plan = planOf(inner.query, schema)
  return {
    timeoutMs: inner.timeoutMs,
    ranking: inner.ranking,
    *collect(view) {
      const {total, rows} = yield* inner.collect(view)
      const profile: Profile = [meter.total, total, yield* counted(plan, view)]
      return {total, rows: [...rows, profile]}
    },
    *answer(parts, out) {
      const name = (text: string): void => (out.proto === 3 ? out.simple(text) : undefined)
      const before = meter.total
      if (out.proto === 3) out.map(2)
      else out.array(2)
      name('Results')
      yield* inner.answer(
        parts.map(({total, rows}) => ({total, rows: rows.slice(0, -1)})),
        out,
      )
      name('Profile')
      writeEntry(out, {
        Shards: parts.map(entryOfMaster),
        Coordinator: {'Total Coordinator time': real(milliseconds(meter.total - before))},
      })
    },
  }
}

function* counted({type, text, query, children}: PlanNode, view: IndexView): Work<Counted> {
  const own: Counted[] = []
  for (const child of children) if (child.query) own.push(yield* counted(child, view))
  const count = query && (yield* new Finder(view, {filter: query, knn: null, ranges: []}, null).each(null))
  const words = children.filter((child) => !child.query).map((child) => child.text)
  return [type, children.length === 0 ? text : words.join(' '), count, own]
}

function entryOfMaster({rows}: Part): Entry {
  const [cost, results, tree] = rows.at(-1) as Profile
  return {
    'Total profile time': real(milliseconds(cost)),
    'Iterators profile': entryOfNode(tree),
    'Result processors profile': [{Type: 'Index', 'Results processed': results}],
  }
}

function entryOfNode([type, text, count, children]: Counted): Entry {
  return {
    Type: type,
    ...(text !== '' && {Term: text}),
    ...(count !== null && {Matches: count}),
    ...(children.length > 0 && {'Child iterators': children.map(entryOfNode)}),
  }
}
