/** Inputs for which a search could give a wrong answer without an error. */
import {expect, test, vi} from 'vitest'
import {SEARCH_DOCUMENT_BYTES_MAX} from '../../../../src/constants.ts'
import {VectorStore} from '../../../../src/search/vector/vector-store.ts'
import {Searcher, failing, floats} from './support.ts'
import type {Plain} from '../../support.ts'

const utf8 = (text: string): string => Buffer.from(text).toString('latin1')

test.each([
  ['@mail:{$v}', String.raw`mia\@x\.org`, ['a']],
  ['-@mail:{$v}', String.raw`mia\@x\.org`, ['b']],
  ['@mail:{$v}', 'mia@x.org', ['a']],
  ['@mail:{$v*}', String.raw`mia\@`, ['a']],
  ['@mail:{$v $v}', 'no', ['b']],
  ['@mail:{no $v}', 'no', ['b']],
  ["@mail:{w'$v'}", String.raw`mia\*`, []],
  ['$v', String.raw`e\-mail`, ['a']],
  ['%$v%', String.raw`e\-meil`, ['a']],
  ['@n:[-$v $v]', '+inf', ['a']],
])('%s with the parameter %s', (query, value, keys) => {
  const s = new Searcher('SCHEMA mail TAG t TEXT n NUMERIC')
  s.line('HSET a mail mia@x.org n 1 t', String.raw`e\-mail`)
  s.line('HSET b mail', 'no no')
  expect(s.keys(query, 'PARAMS', 2, 'v', value)).toEqual(keys)
})

test.each([
  ["w'z?rich'", ['plain', 'umlaut']],
  ["w'z??rich'", []],
  ["w'*ü*'", ['umlaut']],
  ["w'東?都'", ['kanji']],
  ["@g:{w'?京?'}", ['kanji']],
  ['%𠮷田%', ['rare']],
  ["w'?野田'", ['rare']],
  ['ΟΔΟΣ*', ['greek', 'longer']],
  ['οδος', ['greek']],
  ['éé*', ['broken']],
])('%s knows letters of several bytes', (query, keys) => {
  const s = new Searcher('SCHEMA t TEXT g TAG')
  const texts = {plain: 'Zurich', umlaut: 'Zürich', kanji: '東京都', rare: '𠮷野田', greek: 'ΟΔΟΣ', longer: 'ΟΔΟΣΗΜΑ'}
  for (const [key, text] of Object.entries(texts)) s.line(`HSET ${key} t`, utf8(text), 'g', utf8(text))
  s.line('HSET broken t', `${utf8('ÉÉ')}\xff`)
  expect((s.keys(utf8(query)) as string[]).sort()).toEqual(keys)
})

function orders(): Searcher {
  const s = new Searcher('ON JSON SCHEMA $state AS state TAG $.total AS total NUMERIC $.items[*] AS item TAG')
  s.line('JSON.SET a $ {"state":"paid","total":40,"items":["x","y"]}')
  s.line('JSON.SET b $ {"state":"paid","total":2}')
  s.line(String.raw`JSON.SET c $ {"state":"op\u0065n","total":9}`)
  return s
}

test.each([
  ['GROUPBY 0 REDUCE SUM 1 @total AS sum', [['sum', '51']]],
  ['FILTER @state=="open"', [['state', '["open"]', 'total', '[9]']]],
  ['SORTBY 1 @total LIMIT 1 1', [['state', '["open"]', 'total', '[9]']]],
  ['FILTER @total<5 APPLY @total+1 AS total FILTER @total==3', [['state', '["paid"]', 'total', '3']]],
  ['GROUPBY 1 @state REDUCE MAX 1 @total AS most FILTER @state=="paid"', [['state', '["paid"]', 'most', '40']]],
  ['GROUPBY 0 REDUCE FIRST_VALUE 4 @total BY @total DESC AS top APPLY @top/2 AS half', [['top', '[40]', 'half', '20']]],
])('dialect 3 shows arrays, and computes with their first values: %s', (stages, rows) => {
  expect((orders().line(`FT.AGGREGATE idx * LOAD 2 @state @total ${stages} DIALECT 3`) as Plain[]).slice(1)).toEqual(
    rows,
  )
})

test('the path $name in a schema means $.name', () => {
  expect(orders().keys('@state:{open}')).toEqual(['c'])
})

test('the default dialect and scorer apply to a query that names none', () => {
  const s = new Searcher('SCHEMA state TAG owner TAG t TEXT')
  for (const owner of ['ada', 'bob'])
    for (const state of ['open', 'gone']) s.line(`HSET ${owner}:${state} state ${state} owner ${owner} t lamp`)
  const find = (options = ''): Plain =>
    s.line('FT.SEARCH idx', '-@state:{gone} @owner:{ada}', ...`NOCONTENT ${options}`.trim().split(' '))
  const scores = (options = ''): Plain => s.line(`FT.SEARCH idx lamp NOCONTENT WITHSCORES ${options}`.trim())
  const usual = [find(), scores()]
  expect(s.line('CONFIG SET search-default-dialect 2 search-default-scorer bm25std')).toBe('OK')
  expect([find(), scores()]).toEqual([[1, 'ada:open'], scores('SCORER BM25STD')])
  expect([find('DIALECT 1'), scores('SCORER TFIDF')]).toEqual(usual)
  expect(scores()).not.toEqual(usual[1])
  expect(s.line('CONFIG SET search-default-dialect 5')).toEqual(failing(/between 1 and 4/))
})

test('a JSON document with 100,000 values is indexed, also if it changes meanwhile', () => {
  const s = new Searcher('ON JSON SCHEMA $.town AS town TAG $.stock[*].sku AS sku TAG')
  const stock = Array.from({length: 100_000}, (_, i) => ({sku: `p${i % 5000}`, left: i}))
  expect(s.keys('*')).toEqual([])
  s.line('JSON.SET shop $', JSON.stringify({town: 'Thun', stock}))
  s.engine.search.indexes.work(10_000)
  s.line('JSON.SET shop $.stock[99999].sku "last"')
  expect(s.keys('@town:{Thun} @sku:{last} @sku:{p4998}')).toEqual(['shop'])
})

test('searches fail while a valid document is too large for the index', () => {
  const s = new Searcher('SCHEMA t TEXT')
  s.line('HSET small t lamp')
  s.line('HSET large t', 'x'.repeat(SEARCH_DOCUMENT_BYTES_MAX + 1))
  for (const reply of [s.keys('lamp'), s.line('FT.AGGREGATE idx *')])
    expect(reply).toEqual(failing(/lacks the key large: .* at most 8 MB/))
  expect(s.info('hash_indexing_failures')).toBe(1)
  s.line('DEL large')
  expect(s.keys('lamp')).toEqual(['small'])
})

test('searches fail if the system had no memory for a vector, until its key is written again', () => {
  const s = new Searcher('SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2')
  using full = vi.spyOn(VectorStore.prototype, 'add').mockImplementation(() => {
    throw new RangeError('no addresses')
  })
  s.line('HSET k v', floats([1, 2]))
  expect(s.keys('*')).toEqual(failing(/lacks the key k: .*no addresses/))
  full.mockRestore()
  s.line('HSET k v', floats([1, 2]))
  expect(s.keys('*')).toEqual(['k'])
})

test.each(['FT.SEARCH idx * RETURN', 'FT.AGGREGATE idx * LOAD'])('%s with many paths ends at its timeout', (start) => {
  const s = new Searcher('ON JSON SCHEMA $.title AS title TAG')
  const items = Array.from({length: 1000}, (_, i) => ({sku: `s${i}`, count: 1}))
  s.line('JSON.SET order $', JSON.stringify({title: 'x', items}))
  const paths = Array.from({length: 1000}, (_, i) => `$..f${i}`)
  let stepCount = 0
  const reply = s.interleaved([...start.split(' '), paths.length, ...paths, 'TIMEOUT', 50], () => stepCount++)
  expect(reply).toEqual(failing(/^Timeout limit/))
  expect(stepCount).toBeGreaterThan(10)
})

test('SKIPINITIALSCAN is refused, but a stored index that has it is restored', () => {
  const s = new Searcher('SCHEMA t TEXT')
  for (const line of ['FT.CREATE x SKIPINITIALSCAN SCHEMA t TEXT', 'FT.ALTER idx SKIPINITIALSCAN SCHEMA ADD u TEXT'])
    expect(s.line(line)).toEqual(failing(/not support SKIPINITIALSCAN/))
  const stored = {id: '', name: 'old', aliases: [], tag: 0, args: ['SKIPINITIALSCAN', 'SCHEMA', 't', 'TEXT']}
  expect([s.line('KVINDEXES ADD', JSON.stringify([stored])), s.line('FT.SEARCH old *')]).toEqual(['OK', [0]])
})

test('a Turkish capital is found by its small letter', () => {
  const s = new Searcher('SCHEMA t TEXT')
  s.line('HSET a t', utf8('İzmir'))
  expect(s.keys('izmir')).toEqual(['a'])
})

test('a vector that is too long to compute with makes searches fail, and one that is no number is left out', () => {
  const s = new Searcher('SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2')
  s.line('HSET a v', floats([Number.NaN]))
  expect(s.keys('*')).toEqual([])
  s.line('HSET huge v', floats([1e20]))
  expect(s.keys('*')).toEqual(failing(/huge/))
})

test('a second FILTER is refused, and a cursor ends with its index', () => {
  const s = new Searcher('SCHEMA n NUMERIC')
  expect(s.line('FT.CREATE two FILTER @n>0 FILTER @n<9 SCHEMA n NUMERIC')).toEqual(failing(/FILTER/))
  for (const key of 'abc') s.line(`HSET ${key} n 1`)
  const [, id] = s.line('FT.AGGREGATE idx * LOAD 1 n WITHCURSOR COUNT 1') as [Plain, number]
  for (const line of ['FT.DROPINDEX idx', 'FT.CREATE idx SCHEMA n NUMERIC']) s.line(line)
  expect(s.line('FT.CURSOR READ idx', id)).toEqual(failing(/Cursor not found/))
})
