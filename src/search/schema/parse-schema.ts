/** Parses the arguments of FT.CREATE that follow the index's name. The catalog stores a definition in this form. */
import {SEARCH_DIMENSIONS_MAX, SEARCH_FIELDS_MAX} from '../../constants.ts'
import {parsePath} from '../../json/path/parse-path.ts'
import {JsonError} from '../../json/tokens.ts'
import {Arguments, SearchError, excerpt, unsupported} from '../arguments.ts'
import {STOP_WORDS, foldCase} from '../text/words.ts'
import {
  ELEMENT_BYTES,
  FIELD_TYPES,
  type ElementType,
  type Field,
  type FieldFlag,
  type FieldType,
  type Locator,
  type Schema,
  type VectorOptions,
} from './schema.ts'
import {ENGLISH, requireLanguage} from '../text/languages.ts'
import {compileFilter} from '../document/filter.ts'
import type {Path} from '../../json/path/path.ts'

const HINTS = ['NOOFFSETS', 'NOHL', 'NOFIELDS', 'NOFREQS', 'MAXTEXTFIELDS']
const LACKING_OPTIONS = ['SCORE_FIELD', 'PAYLOAD_FIELD', 'TEMPORARY', 'INDEXALL']
const COMMON_FLAGS: readonly FieldFlag[] = ['SORTABLE', 'UNF', 'NOINDEX', 'INDEXMISSING']
const FLAGS_OF: Record<FieldType, readonly FieldFlag[]> = {
  TEXT: [...COMMON_FLAGS, 'NOSTEM', 'WITHSUFFIXTRIE', 'INDEXEMPTY'],
  TAG: [...COMMON_FLAGS, 'CASESENSITIVE', 'WITHSUFFIXTRIE', 'INDEXEMPTY'],
  NUMERIC: COMMON_FLAGS,
  GEO: COMMON_FLAGS,
  VECTOR: ['INDEXMISSING'],
}
const M_MAX = 256
const WEIGHT_MAX = 1e9

/** Throws a SearchError. */
export function parseSchema(words: readonly string[]): Schema {
  const args = new Arguments(words, 'FT.CREATE')
  const {filterText, languageText, ...options} = parseOptions(args)
  const byName = new Map<string, Field>()
  if (args.isDone) throw new SearchError('Fields arguments are missing')
  while (!args.isDone) {
    if (byName.size === SEARCH_FIELDS_MAX) throw new SearchError(`Schema is limited to ${SEARCH_FIELDS_MAX} fields`)
    const field = parseField(args, byName.size, options.keyType === 'JSON')
    if (byName.has(field.name)) throw new SearchError(`Duplicate field in schema - ${excerpt(field.name)}`)
    byName.set(field.name, field)
  }
  return {
    ...options,
    byName,
    fields: [...byName.values()],
    filter: filterText === null ? null : compileFilter(filterText, {byName, keyType: options.keyType}),
    languageField: languageText === null ? null : locatorOf(languageText, 'LANGUAGE_FIELD', options.keyType === 'JSON'),
  }
}

type Options = Omit<Schema, 'fields' | 'byName' | 'filter' | 'languageField'> & {
  readonly filterText: string | null
  readonly languageText: string | null
}

function parseOptions(args: Arguments): Options {
  let keyType: Schema['keyType'] = 'HASH'
  let prefixes: string[] = []
  let stopWords = STOP_WORDS
  let score = 1
  let language = ENGLISH
  let filterText = null
  let languageText = null
  let skipsOlderKeys = false
  const hints: string[] = []
  while (!args.take('SCHEMA')) {
    if (args.isDone) throw new SearchError('No schema found')
    if (args.take('ON')) keyType = args.oneOf(['HASH', 'JSON'])
    else if (args.take('PREFIX')) prefixes = args.list()
    else if (args.take('STOPWORDS')) stopWords = new Set(args.list().map(foldCase))
    else if (args.take('SCORE')) score = args.number(0, 1)
    else if (args.take('LANGUAGE')) language = requireLanguage(args.text())
    else if (args.take('LANGUAGE_FIELD')) languageText = args.text()
    else if (filterText === null && args.take('FILTER')) filterText = args.text()
    else if (HINTS.includes(args.ahead)) hints.push(args.oneOf(HINTS))
    else if (args.take('SKIPINITIALSCAN')) skipsOlderKeys = true
    else throw args.unknown(LACKING_OPTIONS)
  }
  if (prefixes.length === 0) prefixes = ['']
  return {keyType, prefixes, stopWords, score, hints, skipsOlderKeys, language, languageText, filterText}
}

function parseField(args: Arguments, number: number, isJson: boolean): Field {
  const identifier = args.text()
  const name = args.take('AS') ? args.text() : identifier
  if (args.take('GEOSHAPE')) throw unsupported('GEOSHAPE')
  const type = FIELD_TYPES.find((one) => args.take(one))
  if (type === undefined) throw new SearchError(`Invalid field type for field \`${excerpt(name)}\``)
  const vector = type === 'VECTOR' ? parseVector(args) : null
  const flags = new Set<FieldFlag>()
  let weight = 1
  let separator = isJson ? '' : ','
  for (;;) {
    const flag = FLAGS_OF[type].find((one) => args.take(one))
    if (flag) flags.add(flag)
    else if (type === 'TEXT' && args.take('WEIGHT')) weight = args.number(0, WEIGHT_MAX)
    else if (type === 'TEXT' && args.take('PHONETIC')) throw unsupported('PHONETIC')
    else if (type === 'TAG' && args.take('SEPARATOR')) separator = args.text()
    else break
  }
  if (separator.length > 1)
    throw new SearchError(`Tag separator must be a single character. Got \`${excerpt(separator)}\``)
  if (flags.has('SORTABLE') && (isJson || type === 'NUMERIC' || flags.has('CASESENSITIVE'))) flags.add('UNF')
  return {number, ...locatorOf(identifier, name, isJson), name, type, flags, weight, separator, vector}
}

function locatorOf(identifier: string, name: string, isJson: boolean): Locator {
  const path = isJson ? jsonPathOf(identifier) : null
  if (isJson && path === null)
    throw new SearchError(`Invalid JSONPath '${excerpt(identifier)}' in attribute '${excerpt(name)}'`)
  return {identifier, path}
}

/** Null if the text is no path. Unlike the JSON commands, search reads `$name` as `$.name`. */
export function jsonPathOf(text: string): Path | null {
  try {
    return parsePath(
      Buffer.from(
        text.replace(/^\$(?=[\w\x80-\xff])/, () => '$.'),
        'latin1',
      ),
    )
  } catch (error) {
    if (error instanceof JsonError) return null
    throw error
  }
}

function parseVector(outer: Arguments): VectorOptions {
  if (outer.take('SVS-VAMANA')) throw unsupported('SVS-VAMANA')
  const algorithm = outer.oneOf(['FLAT', 'HNSW'])
  const args = outer.group()
  const graph = {m: 16, efConstruction: 200, efRuntime: 10}
  let type, dimensions, metric
  while (!args.isDone) {
    if (args.take('TYPE')) type = args.oneOf(Object.keys(ELEMENT_BYTES) as ElementType[])
    else if (args.take('DIM')) dimensions = args.integer(1, SEARCH_DIMENSIONS_MAX)
    else if (args.take('DISTANCE_METRIC')) metric = args.oneOf(['L2', 'IP', 'COSINE'])
    else if (args.take('M')) graph.m = args.integer(2, M_MAX)
    else if (args.take('EF_CONSTRUCTION')) graph.efConstruction = args.integer(1)
    else if (args.take('EF_RUNTIME')) graph.efRuntime = args.integer(1)
    else if (['INITIAL_CAP', 'BLOCK_SIZE', 'EPSILON'].some((hint) => args.take(hint))) args.number(0, Infinity)
    else throw args.unknown()
  }
  if (!type || !dimensions || !metric)
    throw new SearchError('Missing mandatory parameter: a VECTOR field needs TYPE, DIM and DISTANCE_METRIC')
  return {algorithm, type, dimensions, metric, ...graph}
}
