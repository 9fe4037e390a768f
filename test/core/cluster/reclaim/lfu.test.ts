/** The LFU policies: what counts as a use, what a counter survives, and which keys are evicted. */
import {beforeEach, expect, test} from 'vitest'
import {TestEngine, error, type Argument} from '../../support.ts'

const MINUTE_MS = 60_000
const LONG = 'x'.repeat(100)

let subject: TestEngine

const frequency = (key = 'k'): number => subject.run('object', 'freq', key) as number

function use(key: string, times: number): void {
  for (let i = 0; i < times; i++) subject.run('touch', key)
}

/** With a factor of 0 every use counts. */
beforeEach(() => {
  subject = new TestEngine()
  subject.run('config', 'set', 'maxmemory-policy', 'allkeys-lfu', 'lfu-log-factor', 0)
})

test('a new key starts at 5, and only uses of its value count', () => {
  subject.run('set', 'k', 'v')
  for (const command of ['exists', 'type', 'ttl']) subject.run(command, 'k')
  expect([frequency(), frequency('none')]).toEqual([5, null])
  subject.run('get', 'k')
  subject.run('set', 'k', 'w')
  subject.run('client', 'no-touch', 'on')
  subject.run('get', 'k')
  expect(frequency()).toBe(7)
  subject.run('client', 'no-touch', 'off')
  use('k', 300)
  expect(frequency()).toBe(255)
  subject.run('del', 'k')
  subject.run('set', 'k', 'v')
  expect(frequency()).toBe(5)
})

test('with the default factor the counter grows as in the table of redis.conf', () => {
  subject.run('config', 'set', 'lfu-log-factor', 10)
  subject.run('set', 'k', 'v')
  use('k', 100)
  expect(Math.abs(frequency() - 10)).toBeLessThanOrEqual(3)
  use('k', 900)
  expect(Math.abs(frequency() - 18)).toBeLessThanOrEqual(5)
})

test('the counter falls by one for each idle lfu-decay-time, but not when the clock is set back', () => {
  subject.run('restore', 'k', 0, dump(), 'FREQ', 100)
  subject.sleep(-5 * MINUTE_MS)
  expect(frequency()).toBe(100)
  subject.sleep(15 * MINUTE_MS)
  expect(frequency()).toBe(90)
  subject.run('config', 'set', 'lfu-decay-time', 5)
  expect(frequency()).toBe(98)
  subject.run('config', 'set', 'lfu-decay-time', 0)
  expect(frequency()).toBe(100)
  subject.run('config', 'set', 'lfu-decay-time', 1)
  use('k', 1)
  expect(frequency()).toBe(91)
  subject.sleep(500 * MINUTE_MS)
  expect(frequency()).toBe(0)
})

function dump(): string {
  subject.run('set', 'dumped', 'v')
  return subject.run('dump', 'dumped') as string
}

test('RESTORE takes what the policy tracks, and OBJECT refuses the other', () => {
  subject.run('restore', 'k', 0, dump(), 'FREQ', 77)
  expect(frequency()).toBe(77)
  expect(subject.run('object', 'idletime', 'k')).toEqual(
    error(expect.stringMatching(/^ERR An LFU maxmemory policy is selected/) as string),
  )
  subject.run('restore', 'k', 0, dump(), 'REPLACE', 'IDLETIME', 1000)
  expect(frequency()).toBe(5)
  subject.run('config', 'set', 'maxmemory-policy', 'allkeys-lru')
  subject.run('restore', 'k', 0, dump(), 'REPLACE', 'FREQ', 77)
  expect(subject.run('object', 'idletime', 'k')).toBe(0)
  expect(subject.run('object', 'freq', 'k')).toEqual(
    error(expect.stringMatching(/^ERR An LFU maxmemory policy is not selected/) as string),
  )
})

const many = (part: (i: number) => Argument[]): Argument[] => Array.from({length: 300}, (_, i) => part(i)).flat()

/** A command that makes `k`, and writes that give it a new node. */
const WRITES: Record<string, Argument[][]> = {
  string: [
    ['set', 'k', 1],
    ['incrby', 'k', 1e12],
    ['set', 'k', LONG],
    ['append', 'k', LONG.repeat(5)],
    ['setrange', 'k', 5000, 'x'],
    ['expire', 'k', 100],
    ['persist', 'k'],
    ['bitop', 'not', 'k', 'k'],
    ['set', 'k', LONG.repeat(1000)],
    ['eval', "redis.call('set', KEYS[1], 'short')", 1, 'k'],
    ['eval', "redis.call('rename', KEYS[1], '{k}2') redis.call('rename', '{k}2', KEYS[1])", 1, 'k'],
  ],
  hash: [
    ['hset', 'k', 'f', 1],
    ['hset', 'k', 'g', 'some more bytes'],
    ['hset', 'k', ...many((i) => [i, LONG])],
    ['expire', 'k', 100],
  ],
  list: [
    ['rpush', 'k', 1],
    ['rpush', 'k', LONG],
    ['rpush', 'k', ...many(() => [LONG])],
    ['ltrim', 'k', 0, 0],
    ['sort', 'k', 'store', 'k'],
  ],
  set: [
    ['sadd', 'k', 1],
    ['sadd', 'k', 'a'],
    ['sadd', 'k', ...many((i) => [i])],
    ['sunionstore', 'k', 'k'],
  ],
  'sorted set': [
    ['zadd', 'k', 1, 'a'],
    ['zadd', 'k', 2, 'b'],
    ['zadd', 'k', ...many((i) => [i, i])],
    ['zunionstore', 'k', 1, 'k'],
  ],
  stream: [
    ['xadd', 'k', '*', 'f', 1],
    ['xadd', 'k', '*', ...many((i) => [i, LONG])],
    ['xgroup', 'create', 'k', 'g', 0],
  ],
}

test.each(Object.entries(WRITES))('a %s keeps its counter when it is written', (_type, [first, ...writes]) => {
  subject.run(...first!)
  use('k', 50)
  for (const write of writes) {
    const before = frequency()
    expect(JSON.stringify(subject.run(...write))).not.toContain('"error"')
    expect(frequency(), String(write[0])).toBeGreaterThan(before)
  }
})

test.each(['allkeys-lfu', 'volatile-lfu'])('%s: keys that were used often outlast a scan of new keys', (policy) => {
  const limit = subject.engine.keyspace.memory.usedBytes + 300_000
  subject.run('config', 'set', 'maxmemory-policy', policy, 'maxmemory', limit, 'lfu-log-factor', 10)
  const hot = Array.from({length: 200}, (_, i) => `{hot}${i}`)
  for (const key of hot) subject.run('set', key, LONG, 'EX', 1000)
  subject.run('mget', ...hot)
  subject.sleep(5000)
  for (let i = 0; i < 5000; i++) subject.run('set', `cold${i}`, LONG, 'EX', 1000)
  expect(subject.engine.effects.evictedKeys).toBeGreaterThan(2500)
  expect(subject.run('exists', ...hot)).toBe(hot.length)
})

test('the two settings take only whole numbers from 0', () => {
  for (const name of ['lfu-log-factor', 'lfu-decay-time']) {
    const failed = `ERR CONFIG SET failed (possibly related to argument '${name}') - argument`
    expect(subject.run('config', 'set', name, -1)).toEqual(
      error(`${failed} must be between 0 and 2147483647 inclusive`),
    )
    expect(subject.run('config', 'set', name, 'x')).toEqual(error(`${failed} couldn't be parsed into an integer`))
  }
})
