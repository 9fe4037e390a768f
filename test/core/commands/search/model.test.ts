/**
 * Random queries equal the answers of a model that reads every document. Writers go on between the steps of each query,
 * which must see the documents as they were at its start.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {Prng} from '../../../../src/base/prng.ts'
import {editDistance} from '../../../../src/base/suggest.ts'
import {indexProblem} from '../../../../src/verify/sim/checks/compare-indexes.ts'
import {seeds} from '../../../support/scale.ts'
import {Searcher, floats} from './support.ts'

const WORDS = ['red', 'reed', 'rose', 'blue', 'glue', 'green']
const FIELDS = {
  t: 'TEXT NOSTEM',
  g: 'TAG INDEXMISSING',
  n: 'NUMERIC',
  v: 'VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2',
}

interface Document {
  readonly t: string
  readonly g?: string
  readonly n: number
  readonly v: readonly [number, number]
}
type Condition = readonly [text: string, holds: (document: Document) => boolean]

const distanceOf = ({v: [x, y]}: Document): number => x * x + y * y

function conditionOf(random: Prng, depth: number): Condition {
  const [a, b] = [WORDS[random.below(6)]!, WORDS[random.below(6)]!]
  const n = random.below(20)
  if (depth > 0 && random.below(4) > 0) {
    const [[left, inLeft], [right, inRight]] = [conditionOf(random, depth - 1), conditionOf(random, depth - 1)]
    const joined: Condition[] = [
      [`(${left}) (${right})`, (one) => inLeft(one) && inRight(one)],
      [`(${left})|(${right})`, (one) => inLeft(one) || inRight(one)],
      [`(${left}) ~(${right})`, inLeft],
      [`-(${left})`, (one) => !inLeft(one)],
    ]
    return joined[random.below(joined.length)]!
  }
  const inText =
    (pattern: string): Condition[1] =>
    ({t}) =>
      new RegExp(pattern).test(` ${t} `)
  const leaves: Condition[] = [
    [a, inText(` ${a} `)],
    [`"${a} ${b}"`, inText(` ${a} ${b} `)],
    [`(${a} ${b})=>{$slop:1;$inorder:true}`, inText(` ${a} (\\w+ )?${b} `)],
    [`${a.slice(0, 1 + (n % 3))}*`, inText(` ${a.slice(0, 1 + (n % 3))}`)],
    [`*${a.slice(-2)}`, inText(`${a.slice(-2)} `)],
    ["w'?l*e'", inText(' .l\\w*e ')],
    [`%${a}%`, ({t}) => t.split(' ').some((word) => editDistance(a, word) <= 1)],
    [`@g:{${a}|${b}}`, ({g}) => g === a || g === b],
    ['ismissing(@g)', ({g}) => g === undefined],
    [`@n:[(${n} ${n + 5}]`, (one) => one.n > n && one.n <= n + 5],
    [`@n<${n}`, (one) => one.n < n],
    [`@v:[VECTOR_RANGE ${5 * n} $q]`, (one) => distanceOf(one) <= 5 * n],
  ]
  return leaves[random.below(leaves.length)]!
}

test.each(seeds(2, 8))('random queries beside writers equal the model, seed %i', (seed) => {
  const random = new Prng(seed)
  const isJson = seed % 2 === 0
  const s = new Searcher(undefined, seed)
  const model = new Map<string, Document>()
  Object.assign(s.engine.search.indexes, {segmentRows: 5 + random.below(60), shardRows: 50})
  const change = (): void => {
    const [key, other, kind] = [`k${random.below(200)}`, `k${random.below(200)}`, random.below(10)]
    const old = model.get(key)
    if (old && kind < 2) {
      s.line(kind === 0 ? `DEL ${key}` : `SET ${key} text`)
      model.delete(key)
    } else if (old && kind < 4 && key !== other) {
      s.line(kind === 2 ? `RENAME ${key} ${other}` : `COPY ${key} ${other} REPLACE`)
      model.set(other, old)
      if (kind === 2) model.delete(key)
    } else if (old && kind < 7) {
      s.line(isJson ? `JSON.NUMINCRBY ${key} $.n 1` : `HINCRBY ${key} n 1`)
      model.set(key, {...old, n: old.n + 1})
    } else {
      const t = Array.from({length: 1 + random.below(20)}, () => WORDS[random.below(6)]).join(' ')
      const g = WORDS[random.below(8)]
      const document: Document = {t, n: random.below(20), v: [random.below(10), random.below(10)], ...(g && {g})}
      if (!old || !isJson) s.line(`DEL ${key}`)
      if (isJson) s.line(`JSON.SET ${key} $`, JSON.stringify(document))
      else s.line(`HSET ${key}`, ...Object.entries({...document, v: floats(document.v)}).flat())
      model.set(key, document)
    }
  }
  for (let i = 0; i < 300; i++) change()
  const schema = Object.entries(FIELDS).map(([name, type]) => `${isJson ? `$.${name} AS ` : ''}${name} ${type}`)
  s.line(`FT.CREATE idx ON ${isJson ? 'JSON' : 'HASH'} SCHEMA ${schema.join(' ')}`)
  let steps = 0
  for (let round = 0; round < 100; round++) {
    const [text, holds] = conditionOf(random, 3)
    const k = random.below(3) === 0 ? 1 + random.below(30) : Infinity
    const by = (value: (one: Document) => number) => (a: [string, Document], b: [string, Document]) =>
      value(a[1]) - value(b[1]) || (a[0] < b[0] ? -1 : 1)
    const found = [...model]
      .filter(([, one]) => holds(one))
      .sort(by(k < Infinity ? distanceOf : ({n}) => n))
      .slice(0, k)
    const query = k < Infinity ? [`(${text})=>[KNN ${k} @v $q]`] : [text, 'SORTBY', 'n']
    const options = ['RETURN', 2, 'n', 't', 'LIMIT', 2, 100, 'PARAMS', 2, 'q', floats([0, 0]), 'DIALECT', 2]
    const reply = s.interleaved(['FT.SEARCH', 'idx', ...query, ...options], () => [
      steps++,
      change(),
      change(),
      change(),
    ])
    expect(reply, query.join(' ')).toEqual([
      found.length,
      ...found.slice(2, 102).flatMap(([key, {n, t}]) => [key, ['n', `${n}`, 't', t]]),
    ])
  }
  expect(steps).toBeGreaterThan(100)
  expect(indexProblem(s.engine)).toBeNull()
})
