/** The limits and policies of single databases, BLESS, and both of them beside compression. */
import {describe, expect, test} from 'vitest'
import {noise, sessionText} from '../../../support/sample-values.ts'
import {checkKeyspace, emptyBytes} from '../../keyspace-check.ts'
import {TestEngine, type Client, type Plain} from '../../support.ts'

const MB = 1024 * 1024
const VALUE = noise(1_000)
const OOM = {error: expect.stringMatching(/^OOM/)}

function databases(limits: string, ...settings: (string | number)[]): {t: TestEngine; cache: Client; queue: Client} {
  const t = new TestEngine()
  expect(t.run('CONFIG', 'SET', 'database-limits', limits, ...settings)).toBe('OK')
  const [cache, queue] = [t.connectTo(0), t.connectTo(1)]
  queue.run('RPUSH', 'jobs', ...Array.from({length: 100}, (_, i) => `job-${i}`))
  return {t, cache, queue}
}

function fill(client: Client, count: number, valueOf = (_: number) => VALUE): Plain[] {
  return Array.from({length: count}, (_, i) => client.run('SET', `k${i}`, valueOf(i)))
}

const bytesOf = ({engine}: TestEngine, tag: number): number => engine.eviction.rules.useOf(tag).bytes

describe.each(['ordinary', 'spread'])('a cache in the %s database 0', (kind) => {
  const open = (...args: Parameters<typeof databases>): ReturnType<typeof databases> => {
    const all = databases(...args)
    if (kind === 'spread') all.t.spreadUntil('done')
    return all
  }

  test('evicts its own keys at its own limit, and leaves the other databases alone', () => {
    const {t, cache, queue} = open(`0:${MB}:allkeys-lru`)
    expect(new Set(fill(cache, 3_000))).toEqual(new Set(['OK']))
    expect(bytesOf(t, 0) / MB).toBeCloseTo(1, 1)
    expect(new Set(fill(queue, 2_000))).toEqual(new Set(['OK']))
    expect([queue.run('LLEN', 'jobs'), queue.run('DBSIZE')]).toEqual([100, 2_001])
    const line = /kv_db0:keys=(\d+),bytes=\d+,queues=0,requests=3000,evictions=(\d+),/
    const [, kept, evicted] = line.exec(t.run('INFO', 'databases') as string)!
    expect(Number(kept) + Number(evicted)).toBe(3_000)
    checkKeyspace(t.engine)
  })

  test.each([
    ['0:0:allkeys-lru', 'noeviction'],
    ['1:0:noeviction', 'allkeys-lfu'],
    ['0:0:allkeys-lru 1:0:volatile-lfu', 'allkeys-random'],
  ])('makes the room when the node is full, with "%s" under %s', (limits, policy) => {
    const {t, cache, queue} = open(limits, 'maxmemory', emptyBytes() + MB, 'maxmemory-policy', policy)
    expect(new Set([...fill(cache, 3_000), ...fill(queue, 500)])).toEqual(new Set(['OK']))
    expect([queue.run('LLEN', 'jobs'), queue.run('DBSIZE')]).toEqual([100, 501])
    expect(fill(queue, 1_500).at(-1)).toEqual(OOM)
    expect(t.engine.eviction.rules.useOf(0).keys).toBe(0)
  })
})

test('a full database without eviction refuses only its own writes, also in transactions and scripts', () => {
  const {cache, queue} = databases(`0:${MB}:`)
  expect(fill(cache, 1_200).at(-1)).toEqual(OOM)
  expect(cache.run('EVAL', "return redis.call('SET', 'x', 1)", 0)).toEqual({error: expect.stringContaining('OOM')})
  expect([cache.run('MULTI'), cache.run('SET', 'x', 1), cache.run('DISCARD')]).toEqual(['OK', OOM, 'OK'])
  expect([cache.run('GET', 'k0'), queue.run('RPUSH', 'jobs', 'more')]).toEqual([VALUE, 101])
  expect([cache.run('FLUSHDB'), cache.run('SET', 'x', 1)]).toEqual(['OK', 'OK'])
})

test('a large value and a search index count, and a lowered limit is reached in the background', () => {
  const {t, cache} = databases('')
  cache.run('FT.CREATE', 'i', 'SCHEMA', 't', 'TEXT')
  for (let i = 0; i < 3_000; i++) cache.run('HSET', `k${i}`, 't', `word${i} other${i}`, 'v', VALUE)
  t.advance(100)
  expect(bytesOf(t, 0) + bytesOf(t, 1)).toBe(t.engine.keyspace.memory.usedBytes - emptyBytes())
  t.run('CONFIG', 'SET', 'database-limits', `0:${MB}:allkeys-random`)
  t.advance(100)
  expect(bytesOf(t, 0) / MB).toBeCloseTo(1, 1)
})

test('the settings follow SWAPDB', () => {
  const {cache, queue} = databases(`0:${MB}:`)
  cache.run('SWAPDB', 0, 1)
  expect([fill(cache, 1_200).at(-1), fill(queue, 1_200).at(-1)]).toEqual(['OK', OOM])
})

test.each(['x', '0:1', '0:1:lru', '1024:1:'])('the malformed setting %s is refused', (value) => {
  expect(new TestEngine().run('CONFIG', 'SET', 'database-limits', value)).toEqual({
    error: expect.stringContaining('kv database set'),
  })
})

test('values are compressed before a database evicts or refuses', () => {
  const {t, cache} = databases(`0:${MB}:`)
  const stored = fill(cache, 9_000, sessionText).filter((reply) => reply === 'OK').length
  expect(stored).toBeGreaterThan((2 * MB) / 360)
  expect(bytesOf(t, 0)).toBeLessThan(MB)
})

describe('BLESS', () => {
  const isBlessed = (client: Client, key: string): boolean => (client.run('BLESS', 'GET', key) as Plain[]).length === 1

  test('protects keys under every policy, and writes are refused when only such keys are left', () => {
    const {cache} = databases(`0:${MB}:allkeys-random`)
    cache.run('SET', 'kept', 'v')
    expect([cache.run('BLESS', 'SET', 'kept', 'NO-EVICT'), cache.run('BLESS', 'SET', 'kept', 'NO-EVICT')]).toEqual([
      1, 0,
    ])
    fill(cache, 5_000)
    expect(cache.run('BLESS', 'SCAN', 0, 'NO-EVICT', 'COUNT', 4_000)).toEqual(['0', ['kept']])
    expect(cache.run('APPEND', 'kept', noise(2 * MB))).toBe(2 * MB + 1)
    for (let i = 0; i < 10; i++) cache.run('SET', 'more', VALUE)
    expect([cache.run('SET', 'more', VALUE), cache.run('KEYS', '*')]).toEqual([OOM, ['kept']])
  })

  test('stays with a new value, follows RENAME, COPY and MOVE, and ends with the key', () => {
    const {cache, queue} = databases('')
    cache.run('SET', 'a', 1)
    cache.run('BLESS', 'SET', 'a', 'NO-EVICT')
    cache.run('SADD', 'set', ...Array.from({length: 500}, (_, i) => `m${i}`))
    for (const line of [
      'SET a 2',
      'SUNIONSTORE a set',
      'SORT set ALPHA LIMIT 0 1 STORE a',
      'RENAME a b',
      'COPY b c',
      'MOVE c 1',
    ])
      expect(cache.run(...line.split(' '))).not.toHaveProperty('error')
    expect([isBlessed(cache, 'b'), isBlessed(queue, 'c'), isBlessed(cache, 'set')]).toEqual([true, true, false])
    for (const line of ['SET a 1', 'DEL b', 'SET b 1', 'SET c 1']) cache.run(...line.split(' '))
    expect(cache.run('BLESS', 'SCAN', 0, 'NO-EVICT')).toEqual(['0', []])
    expect(cache.run('BLESS', 'GET', 'missing')).toEqual({error: 'ERR no such key'})
  })
})
