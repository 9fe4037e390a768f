/**
 * The specs of the search commands. `since` is the version of RediSearch. A change of definitions writes no key and
 * leaves no receipt, so it lacks the flag `write`; categories.ts still counts it as one.
 */
import {FIELD_TYPES} from '../../../search/schema/schema.ts'
import {
  COUNT,
  LIMIT,
  READ,
  after,
  block,
  integer,
  many,
  oneOf,
  optional,
  repeated,
  specsOf,
  text,
  word,
} from '../shared/spec-builders.ts'
import type {ArgumentSpec, CommandSpec} from '../../execution/command/command.ts'

const {spec} = specsOf('search', {complexity: 'O(1)'})
const {spec: internal} = specsOf('server', {complexity: 'O(N) where N is the size of the result'})
const DEFINES = ['noscript', 'no_multi'] as const
const OF_MATCHES = 'O(N) where N is the number of documents that match a part of the query'

const counted = (token: string, item: string): ArgumentSpec =>
  after(token, block(token.toLowerCase(), integer('count'), many(text(item))))
const INDEX = text('index')
const ALIAS = text('alias')
const FIELDS = many(
  block(
    'field',
    text('identifier'),
    optional(text('attribute', 'AS')),
    oneOf('type', ...FIELD_TYPES),
    optional(many(text('option'))),
  ),
)
const MARKED_FIELDS = optional(counted('FIELDS', 'field'))
const EXPLAINED = [INDEX, text('query'), optional(integer('dialect', 'DIALECT'))]
const QUERY_OPTIONS = [
  optional('VERBATIM'),
  optional(text('language', 'LANGUAGE')),
  LIMIT,
  optional(text('scorer', 'SCORER')),
  optional(integer('milliseconds', 'TIMEOUT')),
  optional(counted('PARAMS', 'name-and-value')),
  optional(integer('dialect', 'DIALECT')),
]

export const SEARCH_SPECS: readonly CommandSpec[] = [
  spec('ft.create', -3, [...DEFINES, 'denyoom'], '1.0.0', {
    summary: 'Creates an index over hashes or JSON documents.',
    args: [
      INDEX,
      optional(after('ON', oneOf('type', 'HASH', 'JSON'))),
      optional(counted('PREFIX', 'prefix')),
      optional(text('condition', 'FILTER')),
      optional(text('language', 'LANGUAGE')),
      optional(text('field', 'LANGUAGE_FIELD')),
      optional(counted('STOPWORDS', 'word')),
      word('SCHEMA'),
      FIELDS,
    ],
  }),
  spec('ft.alter', -6, [...DEFINES, 'denyoom'], '1.0.0', {
    summary: 'Adds fields to an index, and builds it again.',
    args: [INDEX, word('SCHEMA'), word('ADD'), FIELDS],
  }),
  spec('ft.dropindex', -2, DEFINES, '2.0.0', {
    summary: 'Removes an index. With DD it also deletes the documents.',
    args: [INDEX, optional('DD')],
  }),
  spec('ft.drop', -2, DEFINES, '1.0.0', {
    summary: 'Removes an index and, without KEEPDOCS, its documents.',
    args: [INDEX, optional('KEEPDOCS')],
  }),
  spec('ft.aliasadd', 3, DEFINES, '1.0.0', {summary: 'Gives an index another name.', args: [ALIAS, INDEX]}),
  spec('ft.aliasupdate', 3, DEFINES, '1.0.0', {
    summary: 'Adds an alias, or moves it to another index.',
    args: [ALIAS, INDEX],
  }),
  spec('ft.aliasdel', 2, DEFINES, '1.0.0', {summary: 'Removes an alias.', args: [ALIAS]}),
  spec('ft._list', 1, READ, '2.0.0', {summary: 'Lists the indexes.'}),
  spec('ft.info', 2, READ, '1.0.0', {
    complexity: 'O(N) where N is the number of documents',
    summary: 'Returns the definition, size and failures of an index.',
    args: [INDEX],
  }),
  spec('ft.tagvals', 3, READ, '1.0.0', {
    complexity: 'O(N) where N is the number of documents',
    summary: 'Lists the values of a TAG field.',
    args: [INDEX, text('field')],
  }),
  spec('ft.search', -3, READ, '1.0.0', {
    complexity: OF_MATCHES,
    summary: 'Finds documents by words, tags, numbers, places or vectors.',
    args: [
      INDEX,
      text('query'),
      optional('NOCONTENT'),
      optional('WITHSCORES'),
      optional(counted('RETURN', 'field')),
      optional(after('SORTBY', block('sortby', text('field'), optional(oneOf('order', 'ASC', 'DESC'))))),
      optional(counted('INKEYS', 'name')),
      optional(counted('INFIELDS', 'field')),
      optional(integer('slop', 'SLOP')),
      optional('INORDER'),
      optional(
        block(
          'highlight',
          'HIGHLIGHT',
          MARKED_FIELDS,
          optional(after('TAGS', block('tags', text('open'), text('close')))),
        ),
      ),
      optional(
        block(
          'summarize',
          'SUMMARIZE',
          MARKED_FIELDS,
          optional(integer('fragments', 'FRAGS')),
          optional(integer('words', 'LEN')),
          optional(text('separator', 'SEPARATOR')),
        ),
      ),
      ...QUERY_OPTIONS,
    ],
  }),
  spec('ft.aggregate', -3, READ, '1.1.0', {
    complexity: OF_MATCHES,
    summary: 'Groups, computes, filters and sorts the documents that a query finds.',
    args: [
      INDEX,
      text('query'),
      optional(counted('LOAD', 'field')),
      optional(counted('GROUPBY', 'property')),
      optional(
        repeated(
          after(
            'REDUCE',
            block('reduce', text('function'), integer('count'), many(text('argument')), optional(text('name', 'AS'))),
          ),
        ),
      ),
      optional(repeated(after('APPLY', block('apply', text('expression'), text('name', 'AS'))))),
      optional(text('condition', 'FILTER')),
      optional(counted('SORTBY', 'property')),
      optional('ADDSCORES'),
      optional(block('cursor', 'WITHCURSOR', COUNT, optional(integer('milliseconds', 'MAXIDLE')))),
      ...QUERY_OPTIONS,
    ],
  }),
  spec('ft.hybrid', -7, READ, '8.4.0', {
    complexity: OF_MATCHES,
    summary: 'Searches by words and by a vector, and combines the two rankings.',
    args: [
      INDEX,
      text('query', 'SEARCH'),
      optional(text('scorer', 'SCORER')),
      after('VSIM', block('vsim', text('field'), text('vector'))),
      optional(counted('KNN', 'option')),
      optional(counted('RANGE', 'option')),
      optional(text('filter', 'FILTER')),
      optional(
        after('COMBINE', block('combine', oneOf('method', 'RRF', 'LINEAR'), integer('count'), many(text('option')))),
      ),
      optional(counted('LOAD', 'field')),
      LIMIT,
      optional(counted('PARAMS', 'name-and-value')),
    ],
  }),
  spec('ft.explain', -3, READ, '1.0.0', {summary: 'Shows how a query is parsed.', args: EXPLAINED}),
  spec('ft.explaincli', -3, READ, '1.0.0', {summary: 'Shows how a query is parsed, line by line.', args: EXPLAINED}),
  spec('ft.profile', -5, READ, '2.2.0', {
    complexity: OF_MATCHES,
    summary: 'Runs a search or aggregation, and shows the work and matches of each master.',
    args: [
      INDEX,
      oneOf('type', 'SEARCH', 'AGGREGATE'),
      optional('LIMITED'),
      text('query', 'QUERY'),
      optional(many(text('option'))),
    ],
  }),
  spec('ft.synupdate', -4, [...DEFINES, 'denyoom'], '1.2.0', {
    summary: 'Adds words to a group of synonyms.',
    args: [INDEX, text('group'), many(text('word'))],
  }),
  spec('ft.syndump', 2, READ, '1.2.0', {summary: 'Lists the synonyms of an index with their groups.', args: [INDEX]}),
  spec('ft.cursor', -4, ['readonly', 'noscript', 'no_multi'], '1.1.0', {
    summary: 'Reads the next rows of an aggregation, or deletes its cursor.',
    args: [oneOf('action', 'READ', 'DEL'), INDEX, integer('cursor'), COUNT],
  }),
  internal('dbsearch', -4, ['admin', 'no_multi', 'skip_slowlog'], '7.2.4', {
    summary: 'Between nodes: searches the named buckets.',
    args: [INDEX, text('buckets'), many(text('argument'))],
  }),
  internal('kvindexes', 3, ['admin', 'no_multi'], '7.2.4', {
    summary: 'Installs the definitions of indexes for kv restore and kv migrate.',
    args: [oneOf('mode', 'ADD', 'SET', 'CHECK'), text('definitions')],
  }),
]
