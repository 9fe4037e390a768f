/** Transactions that take many turns: what others see meanwhile, and what stays when something comes between. */
import {beforeEach, describe, expect, test} from 'vitest'
import {DONE, PARKED} from '../../../../src/core/execution/context.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {contents} from '../../keyspace-check.ts'
import {groupSizes, replay} from '../../records.ts'
import {TestEngine, bucketOf, type Argument, type Plain} from '../../support.ts'
import {HeldEngine, LOOP, failure} from './held-engine.ts'

const increments = (count: number): Argument[][] => Array.from({length: count}, () => ['INCR', '{t}n'])
const members = (count: number): number[] => Array.from({length: count}, (_, i) => [i, i]).flat()

let subject: HeldEngine
beforeEach(() => {
  subject = new HeldEngine()
})

describe('while a long transaction runs', () => {
  test('other buckets are served, and its records leave at its end as one group', () => {
    const client = subject.beginTransaction(increments(500))
    subject.work()
    expect(subject.run('SET', 'other', 1)).toBe('OK')
    expect([subject.writer.pendingBytes, subject.engine.effects.settledSeq(subject.bucket)]).toEqual([0, 0])
    expect(client.answer()).toEqual(Array.from({length: 500}, (_, i) => i + 1))
    expect(subject.groups()).toEqual([500])
    expect(client.run('GET', '{t}n')).toBe('500')
  })

  test.each([['GET {t}x'], ['SET {t}x 1'], ['SCAN 0'], ['KEYS *'], ['DBSIZE'], ['RANDOMKEY'], ['FLUSHALL']])(
    '%s waits',
    (line) => {
      const client = subject.beginTransaction(increments(500))
      const other = subject.connect()
      expect(other.send(...line.split(' ')).verdict).toBe(PARKED)
      client.answer()
      expect(subject.host.woken).toEqual([other.session])
    },
  )

  test('a KEYS that began earlier does not see half of it', () => {
    for (let i = 0; i < 200; i++) subject.run('SET', `k${i}`, 1)
    const reader = subject.begin('KEYS', '{t}*')
    subject.beginTransaction([['SET', '{t}a', 1], ...increments(2000), ['SET', '{t}b', 1]])
    expect((reader.answer() as string[]).sort()).toEqual(['{t}a', '{t}b', '{t}n'])
  })

  test('records of other buckets that share its listener leave without it', () => {
    subject.engine.effects.listen(bucketOf(subject, 'other'), subject.writer)
    subject.run('SET', 'other', 1)
    const client = subject.beginTransaction(increments(100))
    subject.run('SET', 'other', 2)
    expect(subject.groups()).toEqual([1, 1])
    client.answer()
    expect(subject.groups()).toEqual([100])
  })

  test('its clock stands still, and nobody else expires its keys', () => {
    subject.run('SET', '{t}soon', 1, 'PX', 50)
    const client = subject.beginTransaction([...increments(500), ['GET', '{t}soon']])
    subject.pass(1000)
    expect((client.answer() as Plain[]).at(-1)).toBe('1')
    subject.advance(5000)
    expect(subject.run('DBSIZE')).toBe(1)
  })

  test('it removes an expired key before it writes there', () => {
    subject.run('RPUSH', '{t}old', 'a')
    subject.run('PEXPIRE', '{t}old', 1)
    subject.run('DEBUG', 'SET-ACTIVE-EXPIRE', 0)
    subject.sleep(5)
    const client = subject.beginTransaction([...increments(50), ['SADD', '{t}old', 'b']])
    expect((client.answer() as Plain[]).at(-1)).toBe(1)
    const copy = new TestEngine()
    replay(copy, subject.writer.frame())
    expect(contents(copy.engine)).toEqual(contents(subject.engine))
  })

  test('its temporary keys evict nothing', () => {
    subject.run('SET', 'other', 1)
    subject.run('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru')
    subject.run('CONFIG', 'SET', 'maxmemory', subject.engine.keyspace.memory.usedBytes + 100_000)
    const grow = ['SETRANGE', '{t}big', 1e6, 'x']
    const client = subject.beginTransaction([...increments(50), grow, ...increments(500), ['DEL', '{t}big']])
    while (subject.engine.parking.hasJobs) subject.pass(100)
    expect([client.answer(), subject.run('GET', 'other')]).toEqual([expect.any(Array), '1'])
    expect(subject.engine.eviction.uncountedBytes).toBe(0)
  })

  test('a client that waits for a list gets only what is left at the end', () => {
    const waiter = subject.begin('BLPOP', '{t}list', 0)
    subject.beginTransaction([['RPUSH', '{t}list', 'a', 'b'], ...increments(500), ['LPOP', '{t}list']])
    subject.settle()
    expect(waiter.answer()).toEqual(['{t}list', 'b'])
  })
})

test('long commands in it take steps, beside a job of the same bucket', () => {
  for (const key of ['{t}a', '{t}b']) subject.run('ZADD', key, ...members(3000))
  const job = subject.begin('ZUNIONSTORE', '{t}c', 1, '{t}b')
  const client = subject.beginTransaction([
    ['ZUNIONSTORE', '{t}d', 2, '{t}a', '{t}a'],
    ['ZRANGE', '{t}d', 0, -1],
    ['COPY', '{t}d', '{t}e'],
  ])
  subject.work()
  expect(subject.host.answers.size).toBe(0)
  expect([client.answer(), job.answer()]).toEqual([[3000, Array.from({length: 3000}, (_, i) => `${i}`), 1], 3000])
  const copy = new TestEngine()
  replay(copy, subject.writer.frame())
  expect(contents(copy.engine)).toEqual(contents(subject.engine))
})

test('one with FLUSHALL holds every bucket', () => {
  subject.run('SET', 'other', 1)
  const client = subject.beginTransaction([...increments(50), ['FLUSHALL'], ...increments(50)])
  expect(subject.connect().send('GET', 'other').verdict).toBe(PARKED)
  client.answer()
  expect(subject.run('KEYS', '*')).toEqual(['{t}n'])
})

test('one over two databases holds both, and is one group', () => {
  const writer = new RecordWriter()
  for (const index of [0, 1]) subject.engine.effects.listen(subject.engine.databases.of(index).bucket, writer)
  const [client, reader] = [subject.connect(), subject.connect()]
  client.session.database = 0
  subject.beginTransaction([...increments(50), ['SELECT', 1], ...increments(70)], client)
  const verdicts = [0, 1, 2].map((index) => ((reader.session.database = index), reader.send('GET', 'k').verdict))
  expect(verdicts).toEqual([PARKED, PARKED, DONE])
  expect((client.answer() as Plain[]).at(-1)).toBe(70)
  expect(groupSizes(writer.frame())).toEqual([120])
})

test('SWAPDB meanwhile does not lead it into another bucket', () => {
  const client = subject.connect()
  client.session.database = 0
  subject.beginTransaction(increments(500), client)
  const other = subject.connect()
  other.session.database = 2
  expect(other.run('SWAPDB', 0, 1)).toBe('OK')
  expect((client.answer() as Plain[]).at(-1)).toBe(500)
  expect([client.run('DBSIZE'), client.run('SELECT', 1), client.run('GET', '{t}n')]).toEqual([0, 'OK', '500'])
})

describe('when something comes between', () => {
  test('it ends although its client has left', () => {
    subject.engine.disconnect(subject.beginTransaction(increments(500)).session)
    subject.settle()
    expect([subject.run('GET', '{t}n'), subject.groups()]).toEqual(['500', [500]])
  })

  test('it ends at once if the bucket is lost, and its client is cut off', () => {
    const client = subject.beginTransaction([...increments(500), ['EVAL', LOOP, 1, '{t}'], ...increments(1)])
    subject.engine.parking.abandon(subject.bucket)
    expect([subject.groups(), subject.engine.effects.seq[subject.bucket]]).toEqual([[501], 501])
    subject.settle()
    expect([subject.closed, subject.host.answers.size]).toEqual([[client.session], 0])
  })

  test('one that only reads is sent on', () => {
    const client = subject.beginTransaction(Array.from({length: 500}, () => ['GET', '{t}n']))
    subject.engine.parking.abandon(subject.bucket)
    subject.settle()
    expect([subject.sentOn, client.session.inTransaction]).toEqual([[client.session], false])
  })

  test('a script in it is killed alone', () => {
    const script = `redis.call('set', KEYS[1], 'half')${LOOP}`
    const client = subject.beginTransaction([['INCR', '{t}n'], ['EVAL', script, 1, '{t}n'], ...increments(1)])
    subject.work()
    subject.pass(5000)
    expect(subject.run('SCRIPT', 'KILL')).toBe('OK')
    expect([client.answer(), subject.groups()]).toEqual([[1, failure('killed by user'), 2], [2]])
  })
})
