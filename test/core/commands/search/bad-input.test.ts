/**
 * Bad definitions, documents and queries get a clear error or a counted failure. An exception would fail these tests.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {Prng} from '../../../../src/base/prng.ts'
import {SEARCH_FUNCTIONS} from '../../../../src/search/aggregate/functions.ts'
import {SCORERS} from '../../../../src/search/match/scorers.ts'
import {seeds} from '../../../support/scale.ts'
import {Searcher, failing, floats} from './support.ts'
import type {Argument} from '../../support.ts'

const SCHEMA =
  'SCHEMA t TEXT SORTABLE g TAG SORTABLE n NUMERIC SORTABLE p GEO v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC IP'

test.each([
  ['v', floats([1])],
  ['v', floats([1, Number.NaN])],
  ['v', floats([1, Infinity])],
  ['n', '0x10'],
  ['p', '200,0'],
])('a bad value of %s keeps its document out until it is fixed (%#)', (field, value) => {
  const s = new Searcher(SCHEMA)
  s.line('HSET k g a', field, value)
  expect([s.keys('*'), s.info('hash_indexing_failures'), s.line('HLEN k')]).toEqual([[], 1, 2])
  s.line('HDEL k', field)
  expect([s.keys('*'), s.info('hash_indexing_failures')]).toEqual([['k'], 0])
})

test('requests past a limit, and features that kv lacks, are refused by name', () => {
  const s = new Searcher(SCHEMA)
  const cases: [string, RegExp, ...Argument[]][] = [
    [`FT.SEARCH idx ${'('.repeat(1000)}x${')'.repeat(1000)}`, /^Syntax error.*128 levels/],
    [`FT.AGGREGATE idx * APPLY ${'2^'.repeat(1000)}2`, /128 levels/],
    [`FT.SEARCH idx ${'x'.repeat(300_000)}`, /at most 256 KB/],
    ['FT.SEARCH idx', /^Syntax error/, `@g:{${' '.repeat(200_000)}}`],
    ['FT.SEARCH idx * LIMIT 0 99999999999', /^LIMIT exceeds/],
    ['FT.SEARCH idx', /blob size \(4\).* 2 FLOAT32 numbers/, '*=>[KNN 1 @v $q]', 'PARAMS', 2, 'q', floats([1])],
    ['FT.SEARCH idx', /element 1 is NaN/, '*=>[KNN 1 @v $q]', 'PARAMS', 2, 'q', floats([1, Number.NaN])],
    ['FT.SEARCH idx * WITHPAYLOADS', /not support WITHPAYLOADS/],
    ['FT.CREATE x LANGUAGE klingon SCHEMA t TEXT', /^No such language `klingon`. kv has arabic, /],
    ['FT.CREATE x SCHEMA t TEXT PHONETIC dm:en', /not support PHONETIC/],
    ['FT.CREATE x SCHEMA s GEOSHAPE', /not support GEOSHAPE/],
    ['FT.CREATE x ON JSON SCHEMA $[ TEXT', /Invalid JSONPath/],
    ['FT.DICTADD x y', /spelling/],
    ['DBSEARCH x 0 ft.search *', /only for the nodes/],
  ]
  for (const [line, error, ...more] of cases) expect(s.line(line, ...more), line.slice(0, 60)).toEqual(failing(error))
})

const QUERY = String.raw`( ) ( ) | - ~ * % " ' \ : { } [ ] => $q $x @t: @g:{a} @g:{ @n:[ @n>= @p:[1,1,9,km] @v:[VECTOR_RANGE,1,$q] =>[KNN,2,@v,$q] =>{$weight:2} =>{$slop:0} w' ismissing(@t) dog dogs do* the 1 -inf é`
const EXPRESSION = `( ) ) ) , , + - ^ % < == && ! 1 1e308 -inf null "%s%Y" '1,1' @t @g @n $q ${[...SEARCH_FUNCTIONS.keys()].join('( ')}(`
const OPTIONS =
  '0 1 1 2 * @n @t @g n x AS BY DESC MAX LOAD GROUPBY REDUCE SUM TOLIST FIRST_VALUE RANDOM_SAMPLE SORTBY LIMIT APPLY FILTER RETURN INKEYS WITHCURSOR ADDSCORES'

test.each(seeds(1, 8))('random queries, expressions and options never throw, seed %i', (seed) => {
  const random = new Prng(seed)
  const s = new Searcher(SCHEMA)
  const some = (text: string): string[] =>
    Array.from(
      {length: 1 + random.below(1 + random.below(8))},
      () => text.split(' ')[random.below(text.split(' ').length)]!,
    )
  const shared = (): Argument[] => [
    'PARAMS',
    2,
    'q',
    floats([1, 2]),
    'DIALECT',
    1 + random.below(3),
    'SCORER',
    some(Object.keys(SCORERS).join(' '))[0]!,
  ]
  s.line('HSET a t dogs,dog g a,b n 1 p 1,1 v', floats([1, 1]))
  s.line('HSET b other 1')
  let answered = 0
  for (let round = 0; round < 1_000; round++) {
    const call = `${some([...SEARCH_FUNCTIONS.keys()].join(' '))[0]!}(${some(`@t @n 1e308 -1 "%s%c" '1,1' split(@g)`).slice(-2).join()})`
    const replies = [
      s.line('FT.SEARCH idx', some(QUERY).join(random.below(2) ? ' ' : ''), 'WITHSCORES', ...shared()),
      s.line(
        'FT.AGGREGATE idx * APPLY',
        random.below(2) ? call : some(EXPRESSION).join(''),
        'AS',
        'x',
        'GROUPBY',
        1,
        '@x',
        ...shared(),
      ),
      s.line(`${random.below(2) ? 'FT.AGGREGATE' : 'FT.SEARCH'} idx *`, ...some(OPTIONS)),
    ]
    answered += replies.filter(Array.isArray).length
  }
  expect(answered).toBeGreaterThan(200)
})
