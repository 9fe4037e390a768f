/** FLUSHDB on the cluster port empties database 0 and the port's own keys, and never another database. */
import {expect, test} from 'vitest'
import {TestEngine, type Plain} from '../../support.ts'

const stored = (kv: TestEngine): Plain[] => (kv.run('KEYS', '*') as string[]).sort()
const refused = (words: string): unknown => ({error: expect.stringContaining(words)})

function engineWith(kind: 'ordinary' | 'spread' | 'swapped'): TestEngine {
  const kv = new TestEngine()
  if (kind === 'spread') kv.spreadUntil('done')
  if (kind === 'swapped') kv.connectTo(0).run('SWAPDB', 0, 3)
  for (const database of [0, 1, 3]) kv.connectTo(database).run('SET', 'job', database)
  for (const key of ['plain', 'near{1}', '{7}:cart', '{70}:cart']) kv.run('SET', key, 'v')
  return kv
}

test.each([
  ['ordinary', ['{1}job', '{3}job']],
  ['spread', ['{1}job', '{3}job']],
  ['swapped', ['{0}job', '{1}job']],
] as const)('if database 0 is %s, only the other databases keep their keys', (kind, left) => {
  const [plain, queued] = [engineWith(kind), engineWith(kind)]
  expect(plain.run('FLUSHDB')).toBe('OK')
  for (const request of ['MULTI', 'FLUSHDB']) queued.run(request)
  expect(queued.run('EXEC')).toEqual(['OK'])
  expect([stored(plain), stored(queued)]).toEqual([left, left])
  expect([0, 1, 3].map((database) => plain.connectTo(database).run('GET', 'job'))).toEqual([null, '1', '3'])
  expect([plain.run('FLUSHALL'), stored(plain)]).toEqual(['OK', []])
})

test('a script cannot send it', () => {
  const kv = engineWith('ordinary')
  expect(kv.run('EVAL', "return redis.call('FLUSHDB')", 0)).toEqual(refused('not allowed from script'))
  expect(stored(kv)).toHaveLength(7)
})

test('another database keeps its indexes and its watches', () => {
  const kv = engineWith('ordinary')
  const [zero, one] = [kv.connectTo(0), kv.connectTo(1)]
  for (const client of [zero, one]) client.run('FT.CREATE', 'idx', 'SCHEMA', 't', 'TEXT')
  for (const client of [zero, one]) client.run('WATCH', 'job')
  kv.run('FLUSHDB')
  expect([zero, one].map((client) => [client.run('MULTI'), client.run('EXEC'), client.run('FT._LIST')])).toEqual([
    ['OK', null, []],
    ['OK', [], ['idx']],
  ])
})

test.each([
  ['a transaction', 'MULTI; SELECT 7; SET a 1; EXEC'],
  ['MOVE', 'MOVE job 7'],
  ['COPY', 'COPY job job DB 7'],
  ['SWAPDB in a transaction', 'MULTI; SWAPDB 1 7; EXEC'],
  ['a script', "EVAL redis.call('SELECT',7)redis.call('SET','a',1) 0"],
])('FLUSHDB is refused if cluster clients have a tag that %s has also written to', (_, requests) => {
  const kv = engineWith('ordinary')
  const client = kv.connectTo(1)
  for (const request of requests.split('; ')) client.run(...request.split(' '))
  const before = stored(kv)
  expect(kv.run('FLUSHDB')).toEqual(refused('may belong to database'))
  expect(stored(kv)).toEqual(before)
})

test("a write by its stored name does not make a database the cluster port's", () => {
  const kv = engineWith('ordinary')
  kv.run('SET', '{1}other', 'v')
  expect(kv.run('FLUSHDB')).toEqual(refused('{1} may belong to database 1'))
})

test('it is refused if the keys of the cluster port are those of another spread database', () => {
  const kv = engineWith('spread')
  kv.connectTo(0).run('SWAPDB', 0, 9)
  expect(kv.run('FLUSHDB')).toEqual(refused('spread database 9'))
  expect(stored(kv)).toHaveLength(7)
})
