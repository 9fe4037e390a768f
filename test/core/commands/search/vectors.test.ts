/** FLAT is exact in every type and metric, and HNSW keeps its recall through filters, updates and sweeps. */
import {readFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {Prng} from '../../../../src/base/prng.ts'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {FrozenKeys} from '../../../../src/core/storage/search/frozen-keys.ts'
import {Meter, finish} from '../../../../src/json/meter.ts'
import {IndexView} from '../../../../src/search/index/index-view.ts'
import {SearchTask} from '../../../../src/search/tasks/search-task.ts'
import {KERNEL_FILE, kernelFile} from '../../../docs/kernel-code.ts'
import {REPO_ROOT} from '../../../support/paths.ts'
import {Searcher, floats} from './support.ts'
import {USUAL_DEFAULTS} from '../../../../src/search/match/query-request.ts'
import {settingOf} from '../../../../src/core/commands/search/tasks.ts'
import type {Plain} from '../../support.ts'

const field = (algorithm: string, dimensions: number, metric: string, type = 'FLOAT32'): string =>
  `v VECTOR ${algorithm} 6 TYPE ${type} DIM ${dimensions} DISTANCE_METRIC ${metric}`
const dot = (a: number[], b: number[]): number => a.reduce((sum, x, i) => sum + x * b[i]!, 0)
const DISTANCES = {
  L2: (a: number[], b: number[]) => dot(a, a) + dot(b, b) - 2 * dot(a, b),
  IP: (a: number[], b: number[]) => 1 - dot(a, b),
  COSINE: (a: number[], b: number[]) => 1 - dot(a, b) / Math.sqrt(dot(a, a) * dot(b, b)),
}

test.each(Object.entries(DISTANCES))(
  'FLAT with %s is exact beside a dominant dimension and unequal lengths',
  (metric, distance) => {
    const random = new Prng(1)
    const s = new Searcher(`SCHEMA ${field('FLAT', 100, metric)}`)
    const draw = (scale = 1 + random.below(3)): number[] =>
      Array.from({length: 100}, (_, i) => scale * (random.below(200) - (i === 5 ? 900 : 100)))
    const all = Array.from({length: 400}, (_, i) => ({key: `k${i}`, vector: draw()}))
    for (const {key, vector} of all) s.line(`HSET ${key} v`, floats(vector))
    for (let round = 0; round < 10; round++) {
      const query = draw()
      const wanted = all.map(({key, vector}) => ({key, far: distance(vector, query)})).sort((a, b) => a.far - b.far)
      expect(s.keys('*=>[KNN 20 @v $q]', 'PARAMS', 2, 'q', floats(query))).toEqual(
        wanted.slice(0, 20).map(({key}) => key),
      )
    }
  },
)

test.each([
  ['FLOAT64', '000000000000f03f00000000000000c0', '[0.1,-2]', '0.81'],
  ['FLOAT16', '003c00c0', '[2049,-2]', '4190209'],
  ['BFLOAT16', '803f00c0', '[259,-2]', '67081'],
  ['INT8', '01fe', '[4,-6]', '25'],
  ['UINT8', '01fe', '[4,250]', '25'],
])('a JSON vector is rounded to %s', (type, query, vector, distance) => {
  const s = new Searcher(`ON JSON SCHEMA $[*] AS ${field('FLAT', 2, 'L2', type)}`)
  s.line(`JSON.SET k $ [${vector},${vector}]`)
  const reply = s.line(
    'FT.SEARCH idx',
    '*=>[KNN 2 @v $q AS d]',
    'PARAMS',
    2,
    'q',
    Buffer.from(query, 'hex'),
    'RETURN',
    1,
    'd',
  )
  expect(reply).toEqual([1, 'k', ['d', distance]])
})

test('HNSW keeps its recall with a filter, as a replica, and when every row is replaced', () => {
  const COUNT = 4_000
  const random = new Prng(2)
  const s = new Searcher()
  const {client} = s.subject
  const draw = (): Buffer => floats(Array.from({length: 64}, (_, i) => (random.below(200) - 100) / (1 + i)))
  const options = 'TYPE FLOAT32 DIM 64 DISTANCE_METRIC COSINE M 8 EF_CONSTRUCTION 40'
  client.run(...`FT.CREATE idx SCHEMA n NUMERIC v VECTOR HNSW 10 ${options}`.split(' '))
  const upkeep = s.engine.search.indexes.all[0]!
  const fill = (): void => {
    for (let i = 0; i < COUNT; i++)
      if (client.run('HSET', `k${i}`, 'n', i % 4, 'v', draw()) !== null && i % 100 === 99) s.subject.settle()
  }
  const recall = (find: (clause: string, query: Buffer) => readonly unknown[]): number => {
    const {rows} = upkeep.index.vectors[1]!.shards[0]!
    let found = 0
    for (let round = 0; round < 30; round++) {
      const query = draw()
      const exact = find('[KNN 10 @v $q HYBRID_POLICY ADHOC_BF]', query)
      const {measured} = rows
      const walked = find('[KNN 10 @v $q EF_RUNTIME 30]', query)
      expect([walked.length, rows.measured - measured < COUNT / 2]).toEqual([10, true])
      found += walked.filter((key) => exact.includes(key)).length
    }
    return found / 300
  }
  const withFilter = (filter: string) => (clause: string, query: Buffer) =>
    (client.run('FT.SEARCH', 'idx', `${filter}=>${clause}`, 'NOCONTENT', 'PARAMS', 2, 'q', query) as Plain[]).slice(1)
  const ofFewBuckets = (clause: string, query: Buffer): unknown[] => {
    const meter = new Meter()
    const mask = new Uint8Array(BUCKET_COUNT).fill(1, 0, BUCKET_COUNT / 5)
    const view = new IndexView(upkeep.index, new FrozenKeys(upkeep.keys, mask, 0, meter), meter)
    const {rows} = finish(
      new SearchTask(
        settingOf(upkeep, USUAL_DEFAULTS),
        [`*=>${clause}`, 'PARAMS', '2', 'q', query.toString('latin1')],
        meter,
      ).collect(view),
    )
    view.close()
    return rows.map(([, key]) => key)
  }
  for (let lap = 0; lap < 2; lap++) {
    fill()
    for (const find of [withFilter('*'), withFilter('@n:[1 3]'), ofFewBuckets])
      expect(recall(find)).toBeGreaterThan(0.95)
  }
  expect(upkeep.index.vectors[1]!.shards[0]!.rows.count).toBeLessThan(1.3 * COUNT)

  const vector = draw()
  client.run('HSET', 'new', 'v', vector)
  client.run('HSET', 'k1', 'n', 9)
  expect(withFilter('*')('[KNN 1 @v $q]', vector)).toEqual(['new'])
  expect(upkeep.index.unlinkedCount).toBe(1)
})

test('HNSW finds the nearest among near-duplicates', () => {
  const random = new Prng(3)
  const s = new Searcher('SCHEMA v VECTOR HNSW 8 TYPE FLOAT32 DIM 64 DISTANCE_METRIC COSINE EF_CONSTRUCTION 100')
  const near = (centre: number): Buffer =>
    floats(Array.from({length: 64}, (_, i) => Math.sin(i * centre) + random.below(100) / 20_000))
  for (let i = 0; i < 1_500; i++) s.line(`HSET k${i} v`, near(1 + (i % 20)))
  s.subject.settle()
  let found = 0
  for (let centre = 1; centre <= 10; centre++) {
    const query = near(centre)
    const [walked, exact] = ['', 'HYBRID_POLICY ADHOC_BF'].map(
      (how) => s.keys(`*=>[KNN 10 @v $q ${how}]`, 'PARAMS', 2, 'q', query) as string[],
    )
    found += walked!.filter((key) => exact!.includes(key)).length
  }
  expect(found).toBeGreaterThan(80)
})

test('the committed kernel is what its source compiles to', () => {
  expect(readFileSync(REPO_ROOT + KERNEL_FILE, 'utf8')).toBe(kernelFile())
})

test.each(['FLAT', 'HNSW'])('a field of %s has no kernel of its own until it is large', (algorithm) => {
  const random = new Prng(1)
  const s = new Searcher(`SCHEMA ${field(algorithm, 16_384, 'L2')}`)
  const vectors = Array.from({length: 300}, () => floats(Array.from({length: 16_384}, () => random.below(100))))
  const [upkeep] = s.engine.search.indexes.all
  expect(s.keys('*')).toEqual([])
  for (const count of [20, 300]) {
    for (let i = 0; i < count; i++) s.line(`HSET k${i} v`, vectors[i]!)
    for (const i of [0, count - 1]) expect(s.keys('*=>[KNN 1 @v $q]', 'PARAMS', 2, 'q', vectors[i]!)).toEqual([`k${i}`])
    expect(upkeep!.index.vectors[0]!.shards[0]!.rows.words.buffer instanceof SharedArrayBuffer).toBe(count === 300)
  }
})
