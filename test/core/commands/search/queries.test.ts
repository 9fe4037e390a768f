/** The parts of the query and expression languages that the recorded answers do not reach. */
import {expect, test} from 'vitest'
import {Searcher} from './support.ts'
import type {Plain} from '../../support.ts'

const utf8 = (text: string): string => Buffer.from(text).toString('latin1')

function shop(): Searcher {
  const s = new Searcher('SCHEMA title TEXT WEIGHT 5 body TEXT tags TAG INDEXEMPTY price NUMERIC at GEO')
  s.line('HSET a price 1 at 8,47 title', 'old bike', 'body', 'red wide tall frame', 'tags', utf8('Città, me@x.org'))
  s.line('HSET b price 2 at 9,47 title', 'red car', 'body', utf8('ÉCLAIR\nbike'), 'tags', '')
  s.line('HSET c price 3 body', 'frame red')
  return s
}

test.each([
  ['red', '', 'b c a'],
  ['red frame', 'SCORER TFIDF.DOCNORM', 'c a'],
  ['red frame', 'SLOP 1', 'c'],
  ['red frame', 'INORDER', 'a'],
  ['bike', 'INFIELDS 1 body', 'b'],
  ['old | (car)=>{$weight: 3}', 'SCORER DISMAX', 'b a'],
  ['@price:[1 3] ~car', 'SCORER BM25 LIMIT 0 1', 'b'],
  ['@title|body:éclair', '', 'b'],
  ['@tags:{CITTÀ}', '', 'a'],
  ['@tags:{"me@x.org" | ""}', '', 'a b'],
  ['@tags:{$t} @price:[-$p ($p]', 'PARAMS 4 t me@x.org p 2', 'a'],
  ['@price != 2', 'INKEYS 2 b c', 'c'],
  ['*', 'FILTER price (1 inf GEOFILTER at 8 47 100 km', 'b'],
  ['@title:red bike', '', 'b'],
  ['@title:red bike', 'DIALECT 1', ''],
  ['-old bike', 'DIALECT 1', 'b c'],
  ['the', '', ''],
])('%s %s', (query, options, keys) => {
  expect((shop().keys(utf8(query), ...options.split(' ').filter(Boolean)) as string[]).join(' ')).toBe(keys)
})

test.each([
  ['1 + 2 * 3 ^ 2 - 7 % 4', '16'],
  ['1 / 3e5', '3.33333333333e-06'],
  ['format("%s%%-%s", @price, upper(@title))', '1%-OLD BIKE'],
  ['split(" a; b,", ",;")', ['a', 'b']],
  ['timefmt(1709210096, "%a %d %b %Y %r, day %j")', 'Thu 29 Feb 2024 12:34:56 PM, day 060'],
  ['parsetime("29 feb 2024 12:34:56", "%d %b %Y %T")', '1709210096'],
  ['month(1709210096)', '1706745600'],
  ['geodistance(@at, 8, 48)', '111226.3'],
])('APPLY %s', (expression, value) => {
  const [, row] = shop().line('FT.AGGREGATE idx old LOAD 3 price title at APPLY', expression, 'AS', 'x') as Plain[][]
  expect(row!.at(-1)).toEqual(value)
})

test('a list joins several groups, and a filter follows the reducers', () => {
  const stages =
    'AS w GROUPBY 1 @w REDUCE COUNT_DISTINCT 1 @price AS n REDUCE RANDOM_SAMPLE 2 @price 5 AS all FILTER @n>1 SORTBY 1 @w'
  const row = (word: string): unknown[] => ['w', word, 'n', '2', 'all', expect.arrayContaining(['1', '3'])]
  expect(shop().line('FT.AGGREGATE idx * LOAD 1 body APPLY', 'split(@body, " ")', ...stages.split(' '))).toEqual([
    2,
    row('frame'),
    row('red'),
  ])
})
