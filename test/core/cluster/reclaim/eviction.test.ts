/**
 * Making room: who goes, that memory stays below its limit, and that nothing is applied when nobody can go.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {seededRandom} from '../../../support/random.ts'
import {checkKeyspace} from '../../keyspace-check.ts'
import {TestEngine, bucketOf, error} from '../../support.ts'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {ROLE_FOREIGN} from '../../../../src/core/cluster/replication/roles.ts'
import {everyNth, rounds} from '../../../support/scale.ts'
import {noise} from '../../../support/sample-values.ts'
import type {MaxMemoryPolicy} from '../../../../src/core/cluster/reclaim/policy.ts'

const OOM = error("OOM command not allowed when used memory > 'maxmemory'.")
const VALUE = noise(100)
/** The largest block that a command of these tests takes, and a table that doubles. */
const SLACK_BYTES = 64 * 1024
const WRITES = rounds(6_000, 30_000)

/** An engine that may use so much more than nothing. */
function makeEngine(policy: MaxMemoryPolicy, roomBytes: number): TestEngine {
  const subject = new TestEngine()
  const {engine} = subject
  engine.eviction.policy = policy
  engine.eviction.maxBytes = engine.keyspace.memory.usedBytes + roomBytes
  return subject
}

function usedOver(subject: TestEngine): number {
  return subject.engine.keyspace.memory.usedBytes - subject.engine.eviction.maxBytes
}

function exists(subject: TestEngine, prefix: string, count: number): number {
  let found = 0
  for (let i = 0; i < count; i++) if (subject.run('exists', `${prefix}${i}`) === 1) found++
  return found
}

test('noeviction: a write over the limit is refused before anything is applied; reads and deletes go on', () => {
  const subject = makeEngine('noeviction', 300_000)
  const {engine} = subject
  let count = 0
  while (subject.run('set', `k${count}`, VALUE) === 'OK') count++
  expect(count).toBeGreaterThan(1000)
  const changes = engine.effects.changes
  for (const words of [
    ['set', 'k0', 'x'],
    ['hset', 'm', 'f', 'v'],
    ['append', 'k0', 'x'],
    ['copy', '{t}a', '{t}b'],
    ['incr', 'n'],
    ['mset', 'k0', 'x'],
    ['restore', 'r', '0', 'x'],
  ]) {
    expect(subject.run(...words)).toEqual(OOM)
  }
  expect(engine.effects.changes).toBe(changes)
  expect(subject.run('get', 'k0')).toBe(VALUE)
  expect(subject.run('pexpire', 'k0', 100_000)).toBe(1)
  expect(subject.run('del', 'k0', 'k0')).toBe(1)
  expect(subject.run('set', 'k0', VALUE)).toBe('OK')
})

test('noeviction: a transaction that needs room is refused whole', () => {
  const subject = makeEngine('noeviction', 100_000)
  subject.run('multi')
  subject.run('incr', '{t}n')
  subject.run('set', '{t}k', VALUE)
  const other = subject.connect()
  for (let i = 0; other.run('set', `k${i}`, VALUE) === 'OK'; i++);
  expect(subject.run('exec')).toEqual(
    error("EXECABORT Transaction discarded because of: OOM command not allowed when used memory > 'maxmemory'."),
  )
  expect(subject.run('exists', '{t}n')).toBe(0)
  subject.run('multi')
  expect(subject.run('set', '{t}k', VALUE)).toEqual(OOM)
  expect(subject.run('exec')).toEqual(error('EXECABORT Transaction discarded because of previous errors.'))
})

test.each(everyNth(4, ['allkeys-lru', 'volatile-lru', 'volatile-ttl', 'allkeys-random', 'volatile-random'] as const))(
  '%s: memory stays below its limit whatever is written',
  (policy) => {
    const subject = makeEngine(policy, 1_000_000)
    const [random, long] = [seededRandom(5), noise(5000)]
    for (let i = 0; i < WRITES; i++) {
      const key = `k${random.below(20_000)}`
      const size = random.pick([1, 10, 100, 1000, 5000])
      if (random.chance(0.2)) {
        subject.run('hset', `m${random.below(100)}`, `f${random.below(100)}`, 'v'.repeat(size % 70))
        subject.run('pexpire', `m${random.below(100)}`, 10_000_000)
      } else subject.run('set', key, long.slice(0, size), 'PX', random.below(10_000_000) + 100_000)
      if (i % 1000 === 0) subject.advance(10)
      expect(usedOver(subject)).toBeLessThan(SLACK_BYTES)
    }
    expect(subject.engine.effects.evictedKeys).toBeGreaterThan(WRITES / 6)
    subject.collect()
    checkKeyspace(subject.engine)
  },
)

test('allkeys-lru: keys that are used stay, keys that are not go', () => {
  const subject = makeEngine('allkeys-lru', 600_000)
  for (let i = 0; i < 1000; i++) subject.run('set', `hot${i}`, VALUE)
  for (let i = 0; i < 8000; i++) {
    if (i % 100 === 0) {
      subject.advance(2000)
      for (let j = 0; j < 1000; j++) subject.run('get', `hot${j}`)
    }
    subject.run('set', `cold${i}`, VALUE)
  }
  expect(exists(subject, 'hot', 1000)).toBeGreaterThan(980)
  expect(exists(subject, 'cold', 1000)).toBeLessThan(50)
})

test('a script in a transaction is not refused because an earlier command of it has filled the memory', () => {
  const subject = makeEngine('allkeys-lru', 100_000)
  subject.run('multi')
  subject.run('setrange', '{t}large', 200_000, 'x')
  subject.run('eval', "return redis.call('set', KEYS[1], 'v')", 1, '{t}k')
  expect(subject.run('exec')).toEqual([200_001, 'OK'])
})

test('volatile-lru: of keys with the same expiry, those that are used stay', () => {
  const subject = makeEngine('volatile-lru', 300_000)
  const hot = Array.from({length: 200}, (_, i) => `{hot}${i}`)
  for (const key of hot) subject.run('set', key, VALUE, 'EX', 3600)
  for (let i = 0; i < 4000; i++) {
    if (i % 200 === 0) subject.advance(1000)
    if (i % 200 === 0) subject.run('touch', ...hot)
    subject.run('set', `cold${i}`, VALUE, 'EX', 3600)
  }
  expect(subject.run('exists', ...hot)).toBe(hot.length)
})

test('volatile policies: only keys with an expiry go; without any the write is refused', () => {
  for (const policy of ['volatile-lru', 'volatile-ttl', 'volatile-random'] as const) {
    const subject = makeEngine(policy, 600_000)
    for (let i = 0; i < 1500; i++) subject.run('set', `keep${i}`, VALUE)
    for (let i = 0; i < 10_000; i++) subject.run('set', `go${i}`, VALUE, 'PX', 1_000_000 + i)
    expect(exists(subject, 'keep', 1500)).toBe(1500)
    expect(subject.engine.effects.evictedKeys).toBeGreaterThan(5000)
    let refused = 0
    for (let i = 0; i < 10_000; i++) if (subject.run('set', `more${i}`, VALUE) !== 'OK') refused++
    expect(refused).toBeGreaterThan(5000)
    expect(subject.engine.keyspace.expiringCount).toBe(0)
    expect(exists(subject, 'keep', 1500)).toBe(1500)
  }
})

test('volatile-ttl: those that would expire first go first', () => {
  const subject = makeEngine('volatile-ttl', 600_000)
  for (let i = 0; i < 3000; i++) subject.run('set', `k${i}`, VALUE, 'PX', (i + 1) * 2000)
  const before = exists(subject, 'k', 3000)
  expect(before).toBe(3000)
  for (let i = 0; i < 2000; i++) subject.run('set', `n${i}`, VALUE)
  const gone = 3000 - exists(subject, 'k', 3000)
  expect(gone).toBeGreaterThan(500)
  let early = 0
  for (let i = 0; i < gone; i++) if (subject.run('exists', `k${i}`) === 0) early++
  expect(early).toBeGreaterThan(gone * 0.95)
})

test('volatile policies: many expiring fields do not hide the keys that can go', {tags: ['release']}, () => {
  const subject = makeEngine('volatile-lru', 3_000_000)
  for (let i = 0; i < 3000; i++) {
    subject.run('hset', 'map', `f${i}`, VALUE)
    subject.run('hpexpire', 'map', 5_000_000 + i, 'FIELDS', 1, `f${i}`)
  }
  for (let i = 0; i < 30_000; i++) expect(subject.run('set', `k${i}`, VALUE, 'PX', 6_000_000)).toBe('OK')
  expect(subject.run('hlen', 'map')).toBe(3000)
})

test(
  'eviction: a large map that goes, and a limit that is lowered, do not hold up a command',
  {tags: ['release']},
  () => {
    const subject = makeEngine('allkeys-lru', 100_000_000)
    const {engine} = subject
    for (let i = 0; i < 50_000; i += 1000) {
      const pairs = Array.from({length: 1000}, (_, j) => [`f${i + j}`, VALUE]).flat()
      subject.run('hset', 'map', ...pairs)
    }
    subject.advance(5000)
    for (let i = 0; i < 20_000; i++) subject.run('set', `k${i}`, VALUE)
    const nodes = engine.keyspace.keyCount
    engine.eviction.maxBytes = engine.keyspace.memory.usedBytes - 8_000_000
    expect(subject.run('set', 'one', 'more')).toBe('OK')
    expect(nodes - engine.keyspace.keyCount).toBeLessThan(400)
    expect(usedOver(subject)).toBeGreaterThan(0)
    subject.settle()
    expect(usedOver(subject)).toBeLessThanOrEqual(0)
  },
)

test('without a limit: writes are refused before page numbers run out, and go on when some are free again', () => {
  const subject = new TestEngine()
  const {memory} = subject.engine.keyspace
  // As if there were room for 4 pages beyond the reserve.
  memory.pagesMax = 4096 + 8
  const huge = 'v'.repeat(600_000)
  let count = 0
  while (subject.run('set', `k${count}`, huge) === 'OK') count++
  expect(count).toBeGreaterThan(1)
  expect(subject.run('set', 'k0', huge)).toEqual(OOM)
  expect(subject.run('get', 'k0')).toBe(huge)
  for (let i = 0; i < 3; i++) subject.run('del', `k${i}`)
  expect(subject.run('set', 'again', huge)).toBe('OK')
})

test('eviction: keys of a parked bucket stay', () => {
  const subject = makeEngine('allkeys-lru', 400_000)
  const {engine} = subject
  for (let i = 0; i < 100; i++) subject.run('set', `{parked}${i}`, VALUE)
  engine.parking.park(bucketOf(subject, '{parked}'))
  for (let i = 0; i < 5000; i++) subject.run('set', `k${i}`, VALUE)
  expect(engine.keyspace.bucketCount(bucketOf(subject, '{parked}'))).toBe(100)
  engine.parking.unpark(bucketOf(subject, '{parked}'))
})

/** Gives these buckets to another node: what they hold here are copies. */
function giveAway(subject: TestEngine, isGiven: (bucket: number) => boolean): void {
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    if (isGiven(bucket)) subject.engine.roles.set(bucket, ROLE_FOREIGN, 0)
  }
}

test.each(['allkeys-lru', 'volatile-lru', 'volatile-ttl'] as const)(
  '%s: copies of other nodes stay, and however many they are, no write is refused while an own key can go',
  {tags: ['release']},
  (policy) => {
    const subject = makeEngine(policy, 6_000_000)
    const {engine} = subject
    // Copies expire first, so that they stand in front of all own keys.
    const home = bucketOf(subject, '{home}')
    for (let i = 0; i < 300; i++) subject.run('set', `{home}${i}`, VALUE, 'PX', 8_000_000)
    let copies = 0
    for (; usedOver(subject) < 0; copies++) subject.run('set', `copy${copies}`, VALUE, 'PX', 5_000_000)
    giveAway(subject, (bucket) => bucket !== home)
    const evicted = engine.effects.evictedKeys
    for (let i = 0; i < 3000; i++) {
      expect(subject.run('set', `{home}new${i}`, VALUE, 'PX', 8_000_000)).toBe('OK')
      expect(usedOver(subject)).toBeLessThan(SLACK_BYTES)
    }
    expect(engine.effects.evictedKeys - evicted).toBeGreaterThan(2900)
    expect(engine.keyspace.keyCount - engine.keyspace.bucketCount(home)).toBeGreaterThan(copies - 10)
  },
)
