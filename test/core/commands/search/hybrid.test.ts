import {expect, test} from 'vitest'
import {Searcher, failing, floats} from './support.ts'
import type {Plain} from '../../support.ts'

/** By words the order is c, b. By vector it is a, b, c, d. */
function shop(metric = 'L2'): Searcher {
  const s = new Searcher(`SCHEMA t TEXT g TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC ${metric}`)
  for (const [i, text] of ['desk', 'lamp red old', 'lamp', 'chair'].entries())
    s.line(`HSET ${'abcd'[i]!} g ${i % 2 === 0 ? 'even' : 'odd'} t`, text, 'v', floats([1 - i, 0]))
  return s
}

function hybrid(line: string, s = shop()): Plain {
  const reply = s.line(`FT.HYBRID idx SEARCH ${line} PARAMS 2 q`, floats([1, 0]))
  if (!Array.isArray(reply)) return reply
  expect(reply).toEqual([
    'total_results',
    expect.any(Number),
    'results',
    expect.any(Array),
    'warnings',
    [],
    'execution_time',
    expect.any(String),
  ])
  return `${reply[1] as number}: ${(reply[3] as string[][]).map((row) => row.join(' ')).join(', ')}`
}

test.each([
  [
    'lamp VSIM @v $q COMBINE RRF 2 CONSTANT 1',
    '4: __key c __score 0.75, __key b __score 0.666666666667, __key a __score 0.5, __key d __score 0.2',
  ],
  ['lamp VSIM @v $q COMBINE RRF 2 WINDOW 1 LOAD 1 @__key', '2: __key a, __key c'],
  ['lamp VSIM @v $q KNN 2 K 1 FILTER @g:{odd} LOAD 1 @__key LIMIT 0 1', '2: __key b'],
  ['none VSIM @v $q RANGE 2 RADIUS 1 YIELD_SCORE_AS near LOAD 1 @t', '2: t desk near 1, t lamp red old near 0.5'],
  [
    'lamp SCORER DISMAX YIELD_SCORE_AS w VSIM @v $q KNN 2 K 2 COMBINE LINEAR 6 ALPHA 2 BETA 1 YIELD_SCORE_AS sum LOAD 1 @__key',
    '3: __key b w 1 sum 2.5, __key c w 1 sum 2, __key a sum 1',
  ],
  [
    'lamp VSIM @v $q FILTER 3 * POLICY ADHOC LOAD 1 @g GROUPBY 1 @g REDUCE COUNT 0 AS n SORTBY 2 @g DESC',
    '2: g odd n 2, g even n 2',
  ],
  ['lamp VSIM @v $q LOAD 1 @__key APPLY upper(@__key) AS k FILTER @k<"C" SORTBY 1 @k', '2: __key a k A, __key b k B'],
])('FT.HYBRID idx SEARCH %s', (line, wanted) => {
  expect(hybrid(line)).toBe(wanted)
})

test.each(['COSINE', 'IP'])('a nearer vector has the higher score with %s', (metric) => {
  const line = 'none VSIM @v $q FILTER @g:{even} COMBINE LINEAR 4 ALPHA 0 BETA 1'
  expect(hybrid(line, shop(metric))).toBe('2: __key a __score 1, __key c __score 0')
})

test.each([
  ['lamp', /Unknown argument `PARAMS`/],
  ['lamp VSIM @t $q', /VECTOR field/],
  ['lamp VSIM @v $other', /No such parameter/],
  ['lamp VSIM @v short', /query vector/],
  ['lamp VSIM @v $q KNN 2 EF_RUNTIME 5', /Missing required argument K/],
  ['lamp VSIM @v $q COMBINE LINEAR 2 ALPHA 1', /Missing value for BETA/],
  ['lamp VSIM @v $q YIELD_SCORE_AS t', /already exists/],
  ['lamp VSIM @v $q WITHCURSOR', /not support WITHCURSOR/],
])('FT.HYBRID idx SEARCH %s is refused', (line, error) => {
  expect(hybrid(line)).toEqual(failing(error))
})

test('BM25STD.NORM and .TANH scale the scores of BM25STD', () => {
  const s = shop()
  const scores = (options: string): number[] =>
    (s.line(`FT.SEARCH idx lamp NOCONTENT WITHSCORES SCORER ${options}`) as string[])
      .slice(1)
      .map(Number)
      .filter(Boolean)
  const [best, second] = scores('BM25STD') as [number, number]
  expect(scores('BM25STD.NORM')).toEqual([1, second / best])
  expect(scores('BM25STD.NORM LIMIT 1 1')).toEqual([second / best])
  expect(scores('BM25STD.TANH')).toEqual([Math.tanh(best / 4), Math.tanh(second / 4)])
  expect(scores('BM25STD.TANH BM25STD_TANH_FACTOR 1')[0]).toBe(Math.tanh(best))
})
