/** A fence keeps out every way to reach its keys, and all other keys work as ever. */
import {describe, expect, test} from 'vitest'
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {SPREAD_TAG} from '../../../../src/base/spread.ts'
import {DATABASE_PATIENCE_MS} from '../../../../src/constants.ts'
import {PARKED, WAITING} from '../../../../src/core/execution/context.ts'
import {ERR_SPREADING} from '../../../../src/protocol/spread-rules.ts'
import {checkIndexes, contents} from '../../keyspace-check.ts'
import {TestEngine, error, type Client, type Plain} from '../../support.ts'

const TOKEN = '1'.repeat(16)
const TRY_AGAIN = {error: expect.stringMatching(/^TRYAGAIN /)}

/** The replies to commands that are separated by semicolons. */
function run(client: Client, lines: string): Plain[] {
  return lines.split('; ').map((line) => client.run(...line.split(' ')))
}

function restore(kv: TestEngine, database: number, tag: number): Plain {
  const into = {database, tag}
  const wanted = {token: TOKEN, revision: 0, source: '', name: '', into, startedAt: 0, isWriting: true}
  return kv.run('KVRESTORE', 'SET', 0, JSON.stringify(wanted))
}

function migrate(kv: TestEngine): Plain {
  const source = {source: '', databases: 0, buckets: String(tagBucket(1)), master: null}
  const migration = {...source, token: TOKEN, phase: 'following', follower: 'f', dir: '', fenced: []}
  return kv.run('KVFOLLOW', 'SET', '', JSON.stringify(migration))
}

function restoreSpread(kv: TestEngine): void {
  kv.spreadUntil('done')
  restore(kv, 0, SPREAD_TAG)
}

/** Writers no longer wait for this conversion. */
function convertSlowly(kv: TestEngine): void {
  kv.spreadUntil('copying')
  kv.sleep(DATABASE_PATIENCE_MS)
}

/** `fenced` and `free` are prefixes of stored keys in one bucket. */
const RESTORES = [
  {name: 'a restore of the spread database', raise: restoreSpread, fenced: 'x{1}', free: '{1}'},
  {name: 'a restore of database 1', raise: (kv: TestEngine) => restore(kv, 1, 1), fenced: '{1}', free: 'x{1}'},
]
const FENCES = [
  ...RESTORES,
  {name: 'a migration', raise: migrate, fenced: '{1}', free: '{2}'},
  {name: 'a conversion, for old names', raise: convertSlowly, fenced: '{0}', free: '{1}'},
  {name: 'a conversion, for new names', raise: convertSlowly, fenced: 'x{1}', free: '{1}'},
]

describe.each(FENCES)('on the cluster port during $name', ({raise, fenced, free}) => {
  test('no command, transaction or script changes a fenced key', () => {
    const kv = new TestEngine()
    run(kv.client, `SET ${fenced}a 1; SET ${free}a 1`)
    const early = [`INCR ${fenced}a`, 'FLUSHALL'].map((line) => {
      const client = kv.connect()
      run(client, `MULTI; ${line}`)
      return client
    })
    const before = contents(kv.engine)
    raise(kv)
    for (const line of [`INCR ${fenced}a`, `BLPOP ${fenced}b 0`, 'FLUSHDB', 'FLUSHALL', `KVLOAD ${fenced} KEEP x`])
      expect(run(kv.client, line), line).toEqual([TRY_AGAIN])
    for (const client of early) expect(client.run('EXEC')).toEqual(TRY_AGAIN)
    expect(kv.run('RENAME', `${free}a`, `${fenced}a`)).toHaveProperty('error')
    const write = `for i = 1, 2e4 do end redis.pcall('incr', '${fenced}a')`
    for (const firstRunMs of [1000, 0]) {
      kv.engine.scripting.runner.firstRunMs = firstRunMs
      expect(kv.run('EVAL', write, 0)).toEqual(TRY_AGAIN)
      expect(kv.run('EVAL', `redis.call('incr', KEYS[1]) ${write}`, 1, `${free}a`)).toEqual(TRY_AGAIN)
    }
    expect(contents(kv.engine)).toEqual(before)
  })

  test('other keys take writes, also when they have expired, and their blocked clients are served', () => {
    const kv = new TestEngine()
    const [key, worker] = [`${free}a`, kv.connect()]
    worker.send('BLPOP', `${free}jobs`, 0)
    raise(kv)
    kv.run('SET', key, 9, 'PX', 10)
    kv.sleep(20)
    expect(run(kv.client, `INCR ${key}; MULTI; INCR ${key}; EXEC`)).toEqual([1, 'OK', 'QUEUED', [2]])
    expect(kv.run('EVAL', "return redis.call('incr', KEYS[1])", 1, key)).toBe(3)
    kv.run('RPUSH', `${free}jobs`, 'job')
    kv.settle()
    expect(worker.answer()).toEqual([`${free}jobs`, 'job'])
  })

  test('a long transaction that began before the fence replaces an expired key', () => {
    const kv = new TestEngine()
    const client = kv.connect()
    kv.engine.firstStepBudget = 1
    run(client, `SET ${fenced}a 9 PX 10; MULTI; ${`INCR ${fenced}b; `.repeat(9)}INCR ${fenced}a; INCR ${fenced}a`)
    kv.sleep(20)
    expect(client.send('EXEC').verdict).toBe(WAITING)
    raise(kv)
    expect((client.answer() as Plain[]).slice(-2)).toEqual([1, 2])
    checkIndexes(kv.engine)
  })
})

describe.each(RESTORES)('during $name', ({raise, fenced, free}) => {
  test('only the other keys and fields of a bucket expire', () => {
    const kv = new TestEngine()
    for (const prefix of [fenced, free])
      run(kv.client, `SET ${prefix}a 1 PX 10; HSET ${prefix}h f 1; HPEXPIRE ${prefix}h 10 FIELDS 1 f`)
    raise(kv)
    kv.advance(2000)
    expect(Object.keys(contents(kv.engine)).sort()).toEqual([`${fenced}a`, `${fenced}h`])
  })

  test.each(['allkeys-lru', 'volatile-ttl'])('%s evicts only the other keys, however few they are', (policy) => {
    const kv = new TestEngine()
    const value = 'v'.repeat(1000)
    for (let i = 0; i < 1000; i++) kv.run('SET', `${fenced}${i}`, 1, 'EX', 10)
    kv.run('CONFIG', 'SET', 'maxmemory-policy', policy)
    raise(kv)
    kv.engine.eviction.maxBytes = kv.engine.keyspace.memory.usedBytes + 5 * value.length
    for (let i = 0; i < 50; i++) expect(kv.run('SET', `${free}${i}`, value, 'EX', 100)).toBe('OK')
    expect(kv.engine.effects.evictedKeys).toBeGreaterThan(40)
    expect(Object.keys(contents(kv.engine)).filter((key) => key.startsWith(fenced))).toHaveLength(1000)
  })

  test('other databases give a lock to one client, and move, swap and flush their keys', () => {
    const kv = new TestEngine()
    const client = kv.connectTo(2)
    raise(kv)
    run(client, 'SELECT 3; SET lock old PX 10; SELECT 2; SET lock old PX 10')
    kv.sleep(20)
    expect(run(client, 'SET lock a NX; SET lock b NX; MOVE lock 3; SWAPDB 2 3')).toEqual(['OK', null, 1, 'OK'])
    expect(run(client, 'MULTI; COPY lock lock DB 3; GET lock; FLUSHDB; EXEC').at(-1)).toEqual([1, 'a', 'OK'])
    expect(run(client, 'SWAPDB 0 1; FLUSHALL')).toEqual([TRY_AGAIN, TRY_AGAIN])
  })
})

describe('during a conversion', () => {
  test('a write to a new name waits for its end, and an old name is refused until the old keys are gone', () => {
    const kv = new TestEngine()
    const [plain, queued] = [kv.connect(), kv.connect()]
    kv.spreadUntil('copying')
    run(queued, 'MULTI; INCR a')
    expect([plain.send('INCR', 'a').verdict, queued.send('EXEC').verdict]).toEqual([PARKED, PARKED])
    expect(run(kv.client, 'INCR {0}a; GET {0}a; GET a')).toEqual([error(ERR_SPREADING), null, null])
    kv.spreadUntil('cleaning')
    kv.advance(100)
    expect(kv.host.woken).toEqual([plain.session, queued.session])
    expect([plain.run('INCR', 'a'), queued.run('EXEC'), kv.run('INCR', '{0}a')]).toEqual([1, [2], error(ERR_SPREADING)])
  })

  test('a blocked client takes nothing from a copy', () => {
    const kv = new TestEngine()
    const worker = kv.connect()
    worker.send('BLPOP', 'jobs', 0)
    kv.run('RPUSH', '{0}jobs', 'job')
    kv.spreadUntil('copying')
    kv.run('KVSPREADPUT', 'jobs', 0, kv.run('DUMP', '{0}jobs') as string)
    expect(kv.run('LLEN', 'jobs')).toBe(1)
    kv.spreadUntil('cleaning')
    kv.advance(100)
    expect(worker.answer()).toEqual(['jobs', 'job'])
  })

  test('a blocked consumer gets no error when its stream is moved', () => {
    const kv = new TestEngine()
    const worker = kv.connectTo(0)
    run(worker, 'XGROUP CREATE s g $ MKSTREAM')
    worker.send(...'XREADGROUP GROUP g c BLOCK 0 STREAMS s >'.split(' '))
    kv.spreadUntil('moving')
    expect([kv.run('KVSPREADKEYS', '{0}s', 'DROP'), kv.engine.blocking.count]).toEqual(['OK', 1])
  })

  test('no other database reaches into it, and no restore or migration begins', () => {
    const kv = new TestEngine()
    const client = kv.connectTo(1)
    client.run('SET', 'a', 1)
    convertSlowly(kv)
    expect(run(client, 'FLUSHALL; SWAPDB 0 1')).toEqual([TRY_AGAIN, TRY_AGAIN])
    for (const line of ['MOVE a 0', 'COPY a a DB 0', 'SWAPDB 0 1', 'FLUSHALL']) {
      expect(run(client, `MULTI; ${line}; EXEC`).at(-1), line).toHaveProperty('error')
      expect(client.run('EVAL', 'redis.call(unpack(ARGV))', 0, ...line.split(' ')), line).toHaveProperty('error')
    }
    expect(Object.keys(contents(kv.engine))).toEqual(['{1}a'])
    for (const reply of [restore(kv, 2, 2), migrate(kv)])
      expect(reply).toEqual({error: expect.stringContaining('being spread')})
  })
})

test('a write that runs during a pause replaces an expired key or field', () => {
  const kv = new TestEngine()
  const client = kv.connectTo(1)
  run(kv.client, 'SET {1}a 9 PX 10; SET {2}a 9 PX 10; HSET {1}h f 9; HPEXPIRE {1}h 10 FIELDS 1 f')
  kv.sleep(20)
  const replies = run(client, 'MULTI; CLIENT PAUSE 100 WRITE; GET a; INCR a; INCR a; MOVE a 2; HINCRBY h f 1; EXEC')
  expect(replies.at(-1)).toEqual(['OK', null, 1, 2, 1, 1])
  checkIndexes(kv.engine)
})
