/** Builds the phases of an aggregation from its arguments, and gives each property a slot in the rows. */
import {SEARCH_FIELDS_MAX, SEARCH_ROWS_MAX} from '../../constants.ts'
import {Arguments, SearchError, excerpt} from '../arguments.ts'
import {
  LACKING_QUERY_OPTIONS,
  parseLimit,
  parseNamedFields,
  type Loader,
  type NamedField,
  type QueryRequest,
} from '../match/query-request.ts'
import {foldCase} from '../text/words.ts'
import {isTruthy} from '../value.ts'
import {compileExpression, type Expression} from './expression.ts'
import {parseDirection, parseReducer} from './reducers.ts'
import {HIDDEN_SLOTS, type GroupStage, type PageStage, type Phase} from './stages.ts'
import {firstMatch} from '../document/content.ts'
import type {Meter} from '../../json/meter.ts'

export interface Property {
  readonly name: string
  /** Null if a stage computes the property. A loaded value that is missing is left out of the reply. */
  readonly load: Loader | null
}

/** The name of the property that holds the pairs of `LOAD *`. */
export const ALL_FIELDS = '*'
/** This and a property's name is a hidden property, with the first of its matches. No client's text has this letter. */
export const FIRST_OF = '\u0100'
/** These reducers give a property as it is shown. */
const COLLECTORS = ['TOLIST', 'FIRST_VALUE', 'RANDOM_SAMPLE']
const SORTED_ROWS_DEFAULT = 10
const STAGES_MAX = 256

export class Pipeline {
  /** The properties of the rows before the first GROUPBY, and of the last rows. Their slots follow the hidden ones. */
  readonly loaded: Property[] = []
  properties = this.loaded
  readonly phases: Phase[] = [{steps: [], end: null}]
  readonly #request: QueryRequest
  readonly #meter: Meter
  /** As in Redis, all SORTBY and LIMIT between two GROUPBY are one stage. */
  #page: PageStage | null = null
  #stageCount = 0
  /** From dialect 3 on, a property of a JSON document is shown as the array of its matches, in JSON. */
  #arrays = new Set<string>()

  constructor(request: QueryRequest, meter: Meter) {
    this.#request = request
    this.#meter = meter
  }

  /**
   * Parses the next stage. Returns a function that adds the stage, to be called once the query and its parameters are
   * known.
   */
  parseStage(args: Arguments): () => void {
    if (++this.#stageCount > STAGES_MAX) throw new SearchError(`An aggregation may have at most ${STAGES_MAX} stages`)
    if (args.take('LOAD')) return this.#load.bind(this, args.take('*') ? null : parseNamedFields(args))
    if (args.take('FILTER')) return this.#filter.bind(this, args.text())
    if (args.take('LIMIT')) {
      const limit = parseLimit(args)
      return () => Object.assign(this.#openPage(), limit)
    }
    if (args.take('SORTBY'))
      return this.#sort.bind(this, args.group(), args.take('MAX') ? args.integer(0, SEARCH_ROWS_MAX) : 0)
    if (args.take('GROUPBY')) return this.#parseGroup(args)
    if (!args.take('APPLY')) throw args.unknown([...LACKING_QUERY_OPTIONS, 'HIGHLIGHT', 'SUMMARIZE'])
    const text = args.text()
    return this.#apply.bind(this, text, args.take('AS') ? args.text() : text)
  }

  /** Returns the slot of a property, which it adds if it is new. */
  define(name: string, load: Loader | null): number {
    const known = this.properties.findIndex((property) => property.name === name)
    if (this.properties.length > 2 * SEARCH_FIELDS_MAX) throw new SearchError('The aggregation has too many properties')
    return HIDDEN_SLOTS + (known < 0 ? this.properties.push({name, load}) - 1 : known)
  }

  #load(fields: readonly NamedField[] | null): void {
    const {schema, wantsAll} = this.#request
    if (this.properties !== this.loaded) throw new SearchError('LOAD cannot be applied after GROUPBY')
    if (fields === null) this.define(ALL_FIELDS, (finder, hit) => finder.loadAll(hit, wantsAll))
    for (const {source, alias} of fields ?? []) {
      const name = source.replace(/^@/, '')
      const field = schema.byName.get(name)
      const isNew = !this.properties.some((one) => one.name === (alias ?? name))
      if (isNew && wantsAll && schema.keyType === 'JSON' && name !== '__key' && !this.#request.distances.has(name))
        this.#arrays.add(alias ?? name)
      const isNumber = field?.type === 'NUMERIC' && !(wantsAll && field.path)
      this.define(
        alias ?? name,
        isNumber ? (finder, hit) => finder.sortValue(hit, field) : this.#request.loaderOf(name),
      )
    }
  }

  /** An expression may use a field without LOAD only if it is sortable. Other stages may use any. */
  #slotOf(property: string, isOfExpression = false): number {
    const name = isOfExpression ? property : property.replace(/^@/, '')
    const has = (wanted: string): boolean => this.properties.some((one) => one.name === wanted)
    if (has(name)) return this.define(name, null)
    const {byName, keyType} = this.#request.schema
    const field = byName.get(name)
    if (this.properties === this.loaded) {
      if (has(ALL_FIELDS) && keyType === 'HASH') this.#load([{source: name, alias: null}])
      if (has(name) || (field && (!isOfExpression || field.flags.has('SORTABLE'))))
        return this.define(name, (finder, hit) => finder.sortValue(hit, field!))
    }
    throw new SearchError(`Property \`${excerpt(name)}\` not loaded nor in ${isOfExpression ? 'pipeline' : 'schema'}`)
  }

  /** Like `#slotOf`, for a stage that computes with the property. Of an array of matches it gets the first. */
  #valueSlotOf(property: string, isOfExpression = false): number {
    const name = isOfExpression ? property : property.replace(/^@/, '')
    const from = this.#slotOf(property, isOfExpression)
    if (!this.#arrays.has(name)) return from
    const slot = this.define(FIRST_OF + name, null)
    this.phases.at(-1)!.steps.push((row) => {
      row[slot] = firstMatch(row[from]!, this.#meter)
      return true
    })
    return slot
  }

  #compile(text: string): Expression {
    return compileExpression(text, {
      params: this.#request.params,
      meter: this.#meter,
      slotOf: (name) => this.#valueSlotOf(name, true),
    })
  }

  #apply(text: string, name: string): void {
    const expression = this.#compile(text)
    const slot = this.define(name, null)
    this.#arrays.delete(name)
    this.phases.at(-1)!.steps.push((row) => {
      row[slot] = expression(row)
      return true
    })
  }

  #filter(text: string): void {
    const expression = this.#compile(text)
    this.phases.at(-1)!.steps.push((row) => isTruthy(expression(row)))
  }

  #sort(args: Arguments, max: number): void {
    const order = []
    while (!args.isDone) order.push({slot: this.#valueSlotOf(args.text()), direction: parseDirection(args)})
    // A stage since the LIMIT may have computed the property, so the page moves here.
    const limit = this.#page?.order.length === 0 ? this.#page : null
    if (limit) this.phases.find(({end}) => end === limit)!.end = null
    this.#page = null
    Object.assign(this.#openPage(), limit, {order}, max > 0 && {count: max})
  }

  #openPage(): PageStage {
    if (this.#page === null)
      this.#endPhase((this.#page = {kind: 'page', order: [], offset: 0, count: SORTED_ROWS_DEFAULT}))
    return this.#page
  }

  #parseGroup(args: Arguments): () => void {
    const bare = (property: string): string => property.replace(/^@/, '')
    const keys = args.list()
    const calls: {name: string; words: string[]; alias: string}[] = []
    while (args.take('REDUCE')) {
      const [name, words] = [excerpt(args.text()).toUpperCase(), args.list()]
      const alias = args.take('AS') ? args.text() : foldCase(`__generated_alias${name}${words.map(bare).join()}`)
      calls.push({name, words, alias})
    }
    return () => {
      const reducers = calls.map(({name, words}) => {
        let isShown = COLLECTORS.includes(name)
        return parseReducer(name, new Arguments(words, name), (property) => {
          const slot = isShown ? this.#slotOf(property) : this.#valueSlotOf(property)
          isShown = false
          return slot
        })
      })
      this.#endPhase({kind: 'group', slots: keys.map((key) => this.#slotOf(key)), reducers})
      const firsts = calls.filter(({name, words}) => name === 'FIRST_VALUE' && this.#arrays.has(bare(words[0]!)))
      this.#arrays = new Set([
        ...keys.map(bare).filter((key) => this.#arrays.has(key)),
        ...firsts.map(({alias}) => alias),
      ])
      this.#page = null
      this.properties = []
      for (const [i, name] of [...keys.map(bare), ...calls.map(({alias}) => alias)].entries())
        if (this.define(name, null) !== HIDDEN_SLOTS + i)
          throw new SearchError(`Property \`${excerpt(name)}\` specified more than once`)
    }
  }

  #endPhase(end: GroupStage | PageStage): void {
    this.phases.at(-1)!.end = end
    this.phases.push({steps: [], end: null})
  }
}
