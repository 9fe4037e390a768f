/**
 * FT.SEARCH. A master sends its best rows with their contents, because in a second round a document might no longer
 * match.
 */
import {parseDirection} from '../aggregate/reducers.ts'
import {ResultSize, rowOrder, type Row} from '../aggregate/stages.ts'
import {Arguments, SearchError, excerpt} from '../arguments.ts'
import {Finder} from '../match/finder.ts'
import {
  LACKING_QUERY_OPTIONS,
  QueryRequest,
  parseLimit,
  parseNamedFields,
  type Loader,
  type NamedField,
  type QuerySetting,
} from '../match/query-request.ts'
import {circleOf, rangeOf} from '../query/field-clauses.ts'
import {isRanked, type ParsedQuery, type Query} from '../query/query.ts'
import {Top, firstOf} from '../top.ts'
import {compareValues, sizeOfValue, type Value} from '../value.ts'
import {fieldsPart, writeResults, type ResultPart} from './results-reply.ts'
import {rowsOfParts, totalOf, writeValue, type Part, type QueryTask} from './task.ts'
import {Ranking} from '../match/ranking.ts'
import {withDocument} from '../aggregate/rows.ts'
import {Marking} from '../match/marking.ts'
import {languageOf} from '../document/extract.ts'
import type {Meter, Work} from '../../json/meter.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {Hit, IndexView} from '../index/index-view.ts'
import type {Field} from '../schema/schema.ts'

/** The slots of a row after the hidden ones (aggregate/stages.ts). */
const [KEY, SORT_VALUE, SCORE, FIELDS] = [1, 2, 3, 4]

const ID_PART: ResultPart = ['id', (out, row) => writeValue(out, row[KEY]!)]
const SCORE_PART: ResultPart = ['score', (out, row) => out.double(row[SCORE] as number)]
const FIELDS_PART = fieldsPart((row) => row[FIELDS] as Value[])

interface FieldLoader {
  readonly name: string
  readonly load: Loader
  readonly isDistance: boolean
}

export class SearchTask implements QueryTask {
  readonly query: ParsedQuery
  readonly ranking: Ranking | null
  readonly #request: QueryRequest
  readonly #meter: Meter
  #limit = {offset: 0, count: 10}
  #sort: {readonly name: string; readonly direction: number} | null = null
  /** Null: the whole document. */
  #returned: readonly NamedField[] | null = null
  #marking: Marking | null = null
  #hasContent = true
  #hasScores = false
  #hasSortKeys = false

  /** `words` begin with the query. Throws a SearchError. */
  constructor(setting: QuerySetting, words: readonly string[], meter: Meter) {
    const {schema} = setting
    const args = new Arguments(words, 'FT.SEARCH')
    this.#meter = meter
    this.#request = new QueryRequest(setting, args.text())
    while (!args.isDone) if (!this.#request.takeOption(args)) this.#takeOption(args)
    this.query = this.#request.parse()
    this.ranking = this.#isByScore || this.#hasScores ? new Ranking(this.query.filter, this.#request.formula) : null
    this.#hasContent &&= this.#returned?.length !== 0
    const name = this.#sort?.name
    if (name !== undefined && !schema.byName.has(name) && !this.#request.distances.has(name))
      throw new SearchError(`Property \`${excerpt(name)}\` not loaded nor in schema`)
    this.#marking?.follow(this.query.filter)
    if (this.#marking && schema.keyType === 'JSON' && (this.#returned === null || this.#request.wantsAll))
      throw new SearchError('HIGHLIGHT and SUMMARIZE of a JSON document need RETURN with its fields, in dialect 1 or 2')
  }

  #takeOption(args: Arguments): void {
    const {schema, filters} = this.#request
    const valid = (filter: Query | null): Query => {
      if (filter === null) throw args.bad('Could not convert argument to expected type')
      return filter
    }
    if (args.take('LIMIT')) this.#limit = parseLimit(args)
    else if (args.take('SORTBY')) this.#sort = {name: args.text().replace(/^@/, ''), direction: parseDirection(args)}
    else if (args.take('RETURN')) this.#returned = parseNamedFields(args)
    else if (args.take('NOCONTENT')) this.#hasContent = false
    else if (args.take('WITHSCORES')) this.#hasScores = true
    else if (args.take('WITHSORTKEYS')) this.#hasSortKeys = true
    else if (args.take('FILTER')) filters.push(valid(rangeOf(schema.byName.get(args.text()), args.text(), args.text())))
    else if (args.take('GEOFILTER')) filters.push(valid(circleOf(schema.byName.get(args.text()), args.list(4))))
    else if (Marking.OPTIONS.includes(args.ahead)) (this.#marking ??= new Marking(schema, this.#meter)).takeOption(args)
    else throw args.unknown(LACKING_QUERY_OPTIONS)
  }

  get timeoutMs(): number | null {
    return this.#request.timeoutMs
  }

  /** The nearest k of a KNN query are known only once all parts have arrived, so any other order must wait. */
  get #sortsLater(): boolean {
    const {knn} = this.query
    return knn !== null && this.#sort !== null && (this.#sort.name !== knn.alias || this.#sort.direction < 0)
  }

  get #isByScore(): boolean {
    const {filter, knn} = this.query
    return this.#sort === null && knn === null && (this.#hasScores || isRanked(filter))
  }

  *collect(view: IndexView): Work<Part> {
    const {offset, count} = this.#limit
    const direction = this.#sort?.direction ?? 1
    const isByScore = this.#isByScore
    const finder = new Finder(view, this.query, this.ranking)
    const sortValueOf = this.#sortLoader(isByScore)
    const top = new Top<Hit>(
      this.#sortsLater ? Infinity : offset + count,
      (a, b) =>
        compareValues(a.sortValue, b.sortValue, direction) || a.distance - b.distance || direction * a.compareKeys(b),
    )
    const size = new ResultSize()
    const visit = (hit: Hit): void => {
      hit.sortValue = sortValueOf(finder, hit)
      const dropped = top.offer(hit)
      if (dropped === hit) return
      size.add(sizeOfValue(hit.sortValue) - (dropped ? sizeOfValue(dropped.sortValue) : 0))
      if (isByScore) finder.scoreFloor = top.last?.score ?? 0
    }
    const total = yield* finder.each(count === 0 ? null : visit)
    const loaders = this.#fieldLoaders()
    const rows: Row[] = []
    for (const hit of yield* top.sorted(this.#meter)) {
      const fields = this.#hasContent ? yield* this.#fieldsOf(finder, hit, loaders) : null
      rows.push([hit.distance, hit.key, hit.sortValue, hit.score, fields])
      size.add(sizeOfValue(rows.at(-1)!))
      if (this.#meter.spend(0.3)) yield this.#meter.take()
    }
    return {total, rows}
  }

  #sortLoader(isByScore: boolean): Loader {
    if (this.#sort === null) return (_, {score}) => (isByScore ? -score : 0)
    const field = this.#request.schema.byName.get(this.#sort.name)
    return field ? (finder, hit) => finder.sortValue(hit, field) : this.#request.loaderOf(this.#sort.name)
  }

  /** As in Redis, distances and the field of SORTBY come first. */
  #fieldLoaders(): FieldLoader[] {
    const request = this.#request
    const first = [...request.distances.keys(), ...(this.#sort ? [this.#sort.name] : [])]
    const wanted = new Map(
      this.#returned?.map(({source, alias}) => [alias ?? source, source]) ?? first.map((name) => [name, name]),
    )
    return [...new Set([...first.filter((name) => wanted.has(name)), ...wanted.keys()])].map((name) => {
      const source = wanted.get(name)!
      return {name, load: request.loaderOf(source), isDistance: request.distances.has(source)}
    })
  }

  *#fieldsOf(finder: Finder, hit: Hit, loaders: readonly FieldLoader[]): Work<Value[]> {
    const pairs: Value[] = []
    const size = new ResultSize()
    for (const {name, load, isDistance} of loaders) {
      const value = load(finder, hit)
      size.add(sizeOfValue(value))
      // A document's own number keeps all its digits.
      if (value !== null) pairs.push(name, typeof value === 'number' && !isDistance ? String(value) : value)
      if (this.#meter.spend(0)) yield this.#meter.take()
    }
    if (!this.#returned) withDocument(pairs, finder.loadAll(hit, this.#request.wantsAll))
    if (this.#marking) yield* this.#mark(pairs, finder, hit, this.#marking)
    return pairs
  }

  *#mark(pairs: Value[], finder: Finder, hit: Hit, marking: Marking): Work {
    const {schema} = this.#request
    const language = languageOf(schema, schema.languageField && finder.load(hit, schema.languageField, false))
    const size = new ResultSize()
    for (let i = 0; i < pairs.length; i += 2) {
      const [field, text] = [this.#fieldShownAs(pairs[i] as string), pairs[i + 1]]
      if (field && marking.covers(field) && typeof text === 'string')
        size.add(sizeOfValue((pairs[i + 1] = yield* marking.mark(text, field, language))))
      if (this.#meter.spend(schema.fields.length / 100)) yield this.#meter.take()
    }
  }

  /** A whole hash has the names of its own fields. */
  #fieldShownAs(name: string): Field | undefined {
    const {byName, fields} = this.#request.schema
    const source = this.#returned?.find((one) => (one.alias ?? one.source) === name)?.source
    return (
      (source === undefined ? undefined : byName.get(source)) ??
      fields.find((one) => one.identifier === (source ?? name))
    )
  }

  *answer(parts: readonly Part[], out: ReplyWriter): Work {
    const meter = this.#meter
    const {offset, count} = this.#limit
    const k = this.query.knn?.k ?? Infinity
    let rows = rowsOfParts(parts)
    if (parts.length > 1) {
      if (rows.length > k) rows = yield* firstOf(rows, k, rowOrder([]), meter)
      rows = yield* firstOf(
        rows,
        offset + count,
        rowOrder([{slot: SORT_VALUE, direction: this.#sort?.direction ?? 1}]),
        meter,
      )
    }
    const shown = [ID_PART]
    if (this.#hasScores) shown.push(SCORE_PART)
    if (this.#hasSortKeys) shown.push(['sortkey', (to, row) => writeValue(to, this.#sortKey(row[SORT_VALUE]!))])
    if (this.#hasContent) shown.push(FIELDS_PART)
    yield* writeResults(out, Math.min(k, totalOf(parts)), rows.slice(offset, offset + count), shown, meter)
  }

  /** Redis marks a number with `#`, unless loading a whole hash has made it text again. */
  #sortKey(value: Value): Value {
    if (this.#sort === null || value === null) return null
    const isText =
      this.#hasContent && !this.#returned && this.#request.schema.byName.get(this.#sort.name)?.path === null
    return `${typeof value === 'number' && !isText ? '#' : '$'}${String(value)}`
  }
}
