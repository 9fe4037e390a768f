/**
 * FT.HYBRID. A master sends its best documents of both searches, from one view. The client's node ranks each search,
 * combines the two, and runs the stages.
 *
 * A part's first row is its cost. Any other row has the search's number, and then a row of the pipeline whose first
 * hidden value is the negative score, or the distance.
 */
import {loadRow, pairsOf, runPhases} from '../aggregate/rows.ts'
import {HIDDEN_SLOTS, ResultSize, rowOrder, type Row} from '../aggregate/stages.ts'
import {Finder} from '../match/finder.ts'
import {Ranking} from '../match/ranking.ts'
import {Top, firstOf} from '../top.ts'
import {sizeOfValue} from '../value.ts'
import {HybridRequest} from './hybrid-request.ts'
import {fieldsPart} from './results-reply.ts'
import {milliseconds, writeRows, type Part, type Task} from './task.ts'
import type {Meter, Work} from '../../json/meter.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {Hit, IndexView} from '../index/index-view.ts'
import type {QuerySetting} from '../match/query-request.ts'

const [BY_WORDS, BY_VECTOR, COMBINED] = [0, 1, 2] as const
const SEARCHES = [BY_WORDS, BY_VECTOR] as const
const ROWS_DEFAULT = 10
const [, writeFields] = fieldsPart((row) => row)

export class HybridTask implements Task {
  readonly ranking: Ranking
  readonly #request: HybridRequest
  readonly #meter: Meter

  /** Throws a SearchError. */
  constructor(setting: QuerySetting, words: readonly string[], meter: Meter) {
    this.#request = new HybridRequest(setting, words, meter)
    this.#meter = meter
    this.ranking = new Ranking(this.#request.words.filter, this.#request.formula)
  }

  get timeoutMs(): number | null {
    return this.#request.timeoutMs
  }

  #countOf(search: number): number {
    const {clause, window} = this.#request
    return search === BY_VECTOR && 'k' in clause ? clause.k : window
  }

  *collect(view: IndexView): Work<Part> {
    const meter = this.#meter
    const {pipeline, words, vector, clause} = this.#request
    const rows: Row[] = []
    const size = new ResultSize()
    for (const search of SEARCHES) {
      const finder = search === BY_WORDS ? new Finder(view, words, this.ranking) : new Finder(view, vector, null)
      const top = new Top<Hit>(this.#countOf(search), (a, b) => a.distance - b.distance || a.compareKeys(b))
      yield* finder.each((hit) => {
        hit.distance = search === BY_WORDS ? -hit.score : finder.distance(hit, clause)!
        top.offer(hit)
      })
      const add = (row: Row): void => {
        size.add(sizeOfValue(row))
        rows.push([search, ...row])
      }
      for (const hit of yield* top.sorted(meter))
        yield* loadRow({pipeline, finder, meter, steps: [], add}, hit, [hit.distance, hit.key])
    }
    return {total: rows.length, rows: [[meter.total], ...rows]}
  }

  *answer(parts: readonly Part[], out: ReplyWriter): Work {
    const meter = this.#meter
    const {pipeline} = this.#request
    const before = meter.total
    const combined = yield* this.#combine(parts.flatMap(({rows}) => rows.slice(1)))
    const {rows, total} = yield* runPhases(pipeline.phases, {rows: combined, total: combined.length}, false, meter)
    const shown = pipeline.phases.some(({end}) => end?.kind === 'page') ? rows : rows.slice(0, ROWS_DEFAULT)
    out.map(4)
    out.simple('total_results')
    out.integer(total)
    out.simple('results')
    out.array(shown.length)
    yield* writeRows(shown, meter, (row) => writeFields(out, pairsOf(pipeline, row)))
    out.simple('warnings')
    out.array(0)
    out.simple('execution_time')
    out.double(milliseconds(meter.total - before + Math.max(...parts.map((part) => part.rows[0]![0] as number))))
  }

  /** Returns one row for each document, the best first. */
  *#combine(all: readonly Row[]): Work<Row[]> {
    const meter = this.#meter
    const {shares} = this.#request
    const slots = [...SEARCHES, COMBINED].map((score) => this.#slotsOf(score))
    const found = new Map<string, Row>()
    for (const search of SEARCHES) {
      const own = all.values().flatMap((row) => (row[0] === search ? [row.slice(1)] : []))
      for (const [i, candidate] of (yield* firstOf(own, this.#countOf(search), rowOrder([]), meter)).entries()) {
        const score = search === BY_WORDS ? -(candidate[0] as number) : this.#similarity(candidate[0] as number)
        const row = found.getOrInsert(candidate[1] as string, candidate.with(0, 0))
        const sum = shares[search](score, i + 1) - (row[0] as number)
        row[0] = -sum
        for (const slot of slots[search]!) row[slot] = score
        for (const slot of slots[COMBINED]!) row[slot] = sum
        if (meter.spend(1)) yield meter.take()
      }
    }
    return yield* firstOf(found.values(), Infinity, rowOrder([]), meter)
  }

  #slotsOf(score: 0 | 1 | 2): number[] {
    const {pipeline, scoreNames} = this.#request
    return pipeline.loaded.flatMap(({name}, i) => (scoreNames[score].includes(name) ? HIDDEN_SLOTS + i : []))
  }

  /** 1 for the same vector, and less for any that is further away. */
  #similarity(distance: number): number {
    return this.#request.clause.field.vector!.metric === 'L2' ? 1 / (1 + distance) : 1 - distance / 2
  }
}
