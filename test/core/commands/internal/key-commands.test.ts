/** CLUSTER KEYSTATS and CLUSTER HOTKEYS on one engine. */
import {expect, test} from 'vitest'
import {PREFIXES_MAX} from '../../../../src/core/storage/keyspace/key-tally.ts'
import {error, TestEngine} from '../../support.ts'
import type {HotKeyReport, KeyQuery, KeyReport} from '../../../../src/base/monitoring/key-report.ts'

function query(some: Partial<KeyQuery> = {}): string {
  return JSON.stringify({prefix: '', db: null, separators: ':', depth: 1, top: 3, ...some})
}

function stats(subject: TestEngine, some?: Partial<KeyQuery>): KeyReport {
  return JSON.parse(subject.run('CLUSTER', 'KEYSTATS', '0-16383', query(some)) as string) as KeyReport
}

test.each<[string, Partial<KeyQuery>, string]>([
  ['user:42:cart:7', {}, 'user:*'],
  ['user:42:cart:7', {depth: 2}, 'user:*'],
  ['user:42:cart:7', {depth: 9}, 'user:*:cart:*'],
  ['user:42:cart:7', {prefix: 'user:', depth: 2}, 'user:*:cart:*'],
  ['v2:0b9e4c1a-77:x:y', {depth: 3}, 'v2:*:x:*'],
  ['session_9', {}, '*'],
  ['session_9', {separators: ':_'}, 'session_*'],
  ['{3}job:1', {}, '{3}job:*'],
])('%s with %j has the prefix %s', (key, some, prefix) => {
  const subject = new TestEngine()
  subject.run('SET', key, 'v')
  expect(stats(subject, some).prefixes.map((sum) => sum.prefix)).toEqual([prefix])
})

test('the sums add up to the memory that the keys took, by database, type and TTL', () => {
  const subject = new TestEngine()
  const {memory} = subject.engine.keyspace
  const emptyBytes = memory.usedBytes
  const zero = subject.connectTo(0)
  for (let i = 0; i < 2_000; i++) zero.run('SET', `cache:${i}`, 'v'.repeat(100), 'EX', 100)
  for (let i = 0; i < 500; i++) subject.run('HSET', `user:${i}`, 'name', 'ann')
  subject.connectTo(1).run('SADD', 'tags', ...Array.from({length: 1_000}, (_, i) => `member ${i}`))
  const {prefixes, types, largest} = stats(subject)
  expect(prefixes.toSorted((a, b) => b.keys - a.keys)).toMatchObject([
    {db: 0, prefix: 'cache:*', keys: 2_000, keysWithoutTtl: 0, bytesWithoutTtl: 0},
    {db: null, prefix: 'user:*', keys: 500, keysWithoutTtl: 500},
    {db: 1, prefix: '*', keys: 1},
  ])
  expect(Object.fromEntries(types.map(({type, keys}) => [type, keys]))).toEqual({string: 2_000, hash: 500, set: 1})
  expect(types.reduce((sum, {bytes}) => sum + bytes, 0) / (memory.usedBytes - emptyBytes)).toBeCloseTo(1, 1)
  expect(largest).toMatchObject([{db: 1, key: 'tags', type: 'set', elements: 1_000, hasTtl: false}, {db: 0}, {db: 0}])
  expect(stats(subject, {db: 0, prefix: 'cache:19'}).types).toMatchObject([{keys: 111}])
})

test('prefixes beyond the limit are summed up together, and other clients are served during the scan', () => {
  const subject = new TestEngine()
  const zero = subject.connectTo(0)
  for (let i = 0; i < 3_000; i++) zero.run('SET', `p${i}:x`, 'v')
  const asker = subject.connect()
  expect(asker.send('CLUSTER', 'KEYSTATS', '0-16383', query()).reply).toBeUndefined()
  expect(subject.connect().send('GET', '{0}p1:x').reply).toBe('v')
  const {prefixes} = JSON.parse(asker.answer() as string) as KeyReport
  expect(prefixes).toHaveLength(PREFIXES_MAX + 1)
  expect(prefixes.find(({prefix}) => prefix === null)).toMatchObject({keys: 3_000 - PREFIXES_MAX})
})

test('a hot key is found among many cold ones, under the default policy', () => {
  const subject = new TestEngine()
  const asker = subject.connect()
  asker.send('CLUSTER', 'HOTKEYS', 1_000, query())
  for (let i = 0; i < 10_000; i++) subject.run('GET', i % 10 === 0 ? '{2}hot' : `cold:${i}`)
  subject.advance(1_000)
  subject.advance(100)
  const {keys, requests} = JSON.parse(asker.answer() as string) as HotKeyReport
  expect(keys[0]).toMatchObject({db: 2, key: 'hot'})
  expect(Math.abs(keys[0]!.requests - 1_000)).toBeLessThan(150)
  expect(Math.abs(requests - 10_000)).toBeLessThan(500)
  expect(subject.engine.stats.hotKeys.isOn).toBe(false)
})

test('bad arguments are refused', () => {
  const subject = new TestEngine()
  for (const bad of ['{', 'null', query({top: 1e9}), query({depth: 0})])
    expect(subject.run('CLUSTER', 'KEYSTATS', '0', bad)).toEqual(error('ERR the query is malformed or too long'))
  expect(subject.run('CLUSTER', 'KEYSTATS', '9-1', query())).toEqual(error('ERR buckets are ranges such as 0-99,200'))
  expect(subject.run('CLUSTER', 'HOTKEYS', 0, query())).toEqual(error('ERR a count lasts 1 to 60000 ms'))
  expect(subject.run('CLUSTER', 'REPORT', 'failover', 'made up')).toEqual(
    error('ERR a client may report only these kinds: backup'),
  )
})
