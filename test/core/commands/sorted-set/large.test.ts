/**
 * Sorted sets of many members: the tree stays whole while it grows, shrinks and is moved about, and nothing takes long
 * at once.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {TYPE_SORTED_SET, isLarge, typeOf} from '../../../../src/core/storage/keyspace/node.ts'
import {OP_PART_CUT} from '../../../../src/record/op.ts'
import {seededRandom} from '../../../support/random.ts'
import {emptyBytes} from '../../keyspace-check.ts'
import {TestEngine} from '../../support.ts'
import type {Plain} from '../../support.ts'

const MEMBERS = 30_000
const AT_ONCE = 1000

/** Members `m0` to `m<count - 1>`; `scoreOf` says their scores. */
function fill(subject: TestEngine, key: string, count: number, scoreOf: (i: number) => number): void {
  for (let from = 0; from < count; from += AT_ONCE) {
    const pairs = Array.from({length: Math.min(AT_ONCE, count - from)}, (_, i) => [scoreOf(from + i), `m${from + i}`])
    subject.run('zadd', key, ...pairs.flat())
  }
}

function all(subject: TestEngine, key: string): Plain[] {
  return subject.run('zrange', key, 0, -1, 'WITHSCORES') as Plain[]
}

function inOrder(scores: ReadonlyMap<string, number>): Plain[] {
  const pairs = [...scores].sort(([a, x], [b, y]) => (x === y ? (a < b ? -1 : 1) : x - y))
  return pairs.flatMap(([member, score]) => [member, String(score)])
}

function expectEmpty(subject: TestEngine): void {
  subject.collect()
  expect(subject.engine.keyspace.memory.usedBytes).toBe(emptyBytes())
}

test.each([
  ['rising', (i: number) => i],
  ['falling', (i: number) => -i],
  ['scattered', (i: number) => (i * 7919) % 30_011],
  ['equal', () => 5],
])('sorted sets: with %s scores every rank leads to its member and back', (_name, scoreOf) => {
  const subject = new TestEngine()
  fill(subject, 'z', MEMBERS, scoreOf)
  const scores = new Map(Array.from({length: MEMBERS}, (_, i) => [`m${i}`, scoreOf(i)] as const))
  const expected = inOrder(scores)
  expect(all(subject, 'z')).toEqual(expected)
  for (let rank = 0; rank < MEMBERS; rank += 997) {
    const member = expected[2 * rank] as string
    expect(subject.run('zrank', 'z', member)).toBe(rank)
    expect(subject.run('zrange', 'z', rank, rank)).toEqual([member])
    expect(subject.run('zrevrank', 'z', member)).toBe(MEMBERS - 1 - rank)
  }
  subject.run('del', 'z')
  expectEmpty(subject)
})

test('sorted sets: members that come, go and change at random leave the order and no memory behind', () => {
  const subject = new TestEngine()
  const random = seededRandom(7)
  const scores = new Map<string, number>()
  for (const [adding, rounds] of [
    [0.9, 60_000],
    [0.1, 60_000],
    [0.6, 20_000],
  ] as const) {
    for (let i = 0; i < rounds; i++) {
      const member = `m${random.below(50_000)}`
      if (random.chance(adding)) {
        const score = random.below(2000)
        scores.set(member, score)
        subject.run('zadd', 'z', score, member)
      } else {
        expect(subject.run('zrem', 'z', member)).toBe(scores.delete(member) ? 1 : 0)
      }
    }
    expect(all(subject, 'z')).toEqual(inOrder(scores))
  }
  while (subject.run('zpopmin', 'z', 500) !== null && subject.run('exists', 'z') === 1);
  expectEmpty(subject)
})

test('sorted sets: defragmentation moves members, and the tree finds them', () => {
  const subject = new TestEngine()
  const name = 'x'.repeat(400)
  for (let i = 0; i < 120_000; i++) subject.run('zadd', `z${i % 3}`, i % 1000, `${name}${i}`)
  const kept = (i: number): boolean => i % 10 === 0
  for (let i = 0; i < 120_000; i++) if (!kept(i)) subject.run('zrem', `z${i % 3}`, `${name}${i}`)
  const before = [0, 1, 2].map((n) => all(subject, `z${n}`))
  const {defrag, keyspace} = subject.engine
  for (defrag.plan(); defrag.isBusy;) defrag.work(2000)
  expect(defrag.movedNodes).toBeGreaterThan(1000)
  expect([0, 1, 2].map((n) => all(subject, `z${n}`))).toEqual(before)
  for (let i = 0; i < 120_000; i += 10) expect(subject.run('zrem', `z${i % 3}`, `${name}${i}`)).toBe(1)
  expect(keyspace.keyCount).toBe(0)
  expectEmpty(subject)
})

test('sorted sets: a large part that goes leaves the rest with its expiry, and its client is told how many', () => {
  const subject = new TestEngine()
  fill(subject, 'z', 10_000, (i) => i)
  subject.run('pexpire', 'z', 50_000)
  expect(subject.run('zremrangebyrank', 'z', 100, -101)).toBe(9800)
  expect(subject.run('zcard', 'z')).toBe(200)
  expect(subject.run('zrange', 'z', 99, 100)).toEqual(['m99', 'm9900'])
  expect(subject.run('pttl', 'z')).toBe(50_000)
  expect(subject.run('zremrangebyscore', 'z', '-inf', 'inf')).toBe(200)
  expectEmpty(subject)
})

test('sorted sets: many members are taken out at once, in order, and the rest stays', () => {
  const subject = new TestEngine()
  fill(subject, 'z', 10_000, (i) => i)
  const lowest = subject.run('zpopmin', 'z', 3000) as Plain[]
  expect(lowest).toEqual(Array.from({length: 3000}, (_, i) => [`m${i}`, String(i)]).flat())
  const highest = subject.run('zmpop', 1, 'z', 'MAX', 'COUNT', 4000) as [string, Plain[]]
  expect(highest).toEqual(['z', Array.from({length: 4000}, (_, i) => [`m${9999 - i}`, String(9999 - i)])])
  expect(subject.run('zcard', 'z')).toBe(3000)
  expect(subject.run('zrange', 'z', 0, 0)).toEqual(['m3000'])
  expect(subject.run('zpopmax', 'z', 1_000_000)).toHaveLength(6000)
  expect(subject.run('exists', 'z')).toBe(0)
  expectEmpty(subject)
})

test('sorted sets: random members of a large one are different if they must be', () => {
  const subject = new TestEngine()
  fill(subject, 'z', 5000, (i) => i)
  for (const count of [10, 1000, 3000, 5000, 9000]) {
    const members = subject.run('zrandmember', 'z', count) as string[]
    expect(new Set(members).size).toBe(Math.min(count, 5000))
    expect(members).toHaveLength(Math.min(count, 5000))
  }
  expect(subject.run('zrandmember', 'z', -9000)).toHaveLength(9000)
})

test('sorted sets: an intersection of very many looks at few members at a time', () => {
  const subject = new TestEngine()
  const keys = Array.from({length: 400}, (_, i) => `{t}${i}`)
  for (const key of keys) fill(subject, key, 100, (i) => i)
  subject.engine.firstStepBudget = 1
  const {parking} = subject.engine
  subject.client.send('zinter', keys.length, ...keys, 'WITHSCORES')
  let steps = 0
  for (; parking.hasJobs; steps++) parking.work(1)
  expect(steps).toBeGreaterThan(90)
  const reply = subject.run('zinter', keys.length, ...keys, 'WITHSCORES') as Plain[]
  expect(reply.slice(0, 4)).toEqual(['m0', '0', 'm1', '400'])
  expect(reply).toHaveLength(200)
})

test('sorted sets: one that is given up in the middle of being made leaves nothing', () => {
  const subject = new TestEngine()
  fill(subject, '{t}a', 20_000, (i) => i)
  const {usedBytes} = subject.engine.keyspace.memory
  subject.engine.firstStepBudget = 10
  const bucket = subject.engine.keyspace.nextBucket(0)
  subject.client.send('zunionstore', '{t}b', 1, '{t}a')
  for (let i = 0; i < 20; i++) subject.engine.parking.work(500)
  expect(subject.engine.keyspace.memory.usedBytes).toBeGreaterThan(usedBytes)
  subject.engine.parking.abandon(bucket)
  subject.engine.parking.work(500)
  subject.collect()
  expect(subject.engine.keyspace.memory.usedBytes).toBe(usedBytes)
  expect(subject.run('exists', '{t}b')).toBe(0)
})

test.each([
  ['zremrangebyscore', 'z', 3000, 5499],
  ['zpopmax', 'z', 2500],
])('sorted sets: %s of a small share records only what goes; given up, it puts all back', (...words) => {
  const subject = new TestEngine()
  const {effects, parking, keyspace} = subject.engine
  fill(subject, 'z', 10_000, (i) => i)
  const bucket = keyspace.nextBucket(0)
  const all = (): Plain[] => subject.run('zrange', 'z', 0, -1, 'WITHSCORES') as Plain[]
  const [before, seq] = [all(), effects.seq[bucket]!]
  subject.connect().send(...words)
  parking.work(3000)
  parking.abandon(bucket)
  expect(all()).toEqual(before)
  subject.run(...words)
  expect(effects.seq[bucket]).toBe(seq + 2500)
  expect(all()).toEqual(before.toSpliced(words[0] === 'zpopmax' ? 15_000 : 6000, 5000))
})

test('sorted sets: a client that leaves in the middle of a union leaves nothing', () => {
  const subject = new TestEngine()
  fill(subject, '{t}a', 20_000, (i) => i)
  const {memory} = subject.engine.keyspace
  const {usedBytes} = memory
  subject.engine.firstStepBudget = 10
  subject.client.send('zunion', 1, '{t}a')
  subject.engine.parking.work(5000)
  expect(memory.usedBytes).toBeGreaterThan(usedBytes)
  subject.engine.parking.forget(subject.client.session)
  subject.collect()
  expect(memory.usedBytes).toBe(usedBytes)
})

test('sorted sets: on a copy, what has expired is in no union', () => {
  const subject = new TestEngine()
  subject.run('zadd', '{t}a', 1, 'a')
  subject.run('zadd', '{t}b', 1, 'b')
  subject.run('pexpire', '{t}a', 10)
  subject.engine.effects.mayExpire = () => false
  subject.sleep(20)
  expect(subject.run('zunion', 2, '{t}a', '{t}b')).toEqual(['b'])
  expect(subject.run('zinter', 2, '{t}a', '{t}a')).toEqual([])
})

test.each([300, 5])('sorted sets: a record that cuts a range of %i members takes those between two names', (count) => {
  const subject = new TestEngine()
  fill(subject, 'z', count, (i) => -i)
  const {effects, keyspace} = subject.engine
  const bucket = keyspace.nextBucket(0)
  const key = Buffer.from('z')
  const cut = (from: string, to: string): void => {
    const node = keyspace.find(bucket, keyspace.hash(key, 0, 1), key, 0, 1)
    keyspace.aim(effects.own, bucket, node)
    effects.own.op = OP_PART_CUT
    effects.own.type = 3
    effects.own.setPart(Buffer.from(from), 0, from.length)
    effects.own.setValue(Buffer.from(to), 0, to.length)
    effects.apply(effects.own)
  }
  cut('m1', 'm3')
  const left = Array.from({length: count}, (_, i) => `m${i}`).filter((name) => name < 'm1' || name >= 'm3')
  expect((subject.run('zrange', 'z', 0, -1) as string[]).sort()).toEqual(left.sort())
  cut('', '')
  expect(subject.run('exists', 'z')).toBe(0)
  expectEmpty(subject)
})

test('sorted sets: a record with a score that is none makes a member all the same', () => {
  const subject = new TestEngine()
  subject.run('zadd', 'z', 1, 'a')
  const {keyspace, effects} = subject.engine
  const node = keyspace.find(keyspace.nextBucket(0), keyspace.hash(Buffer.from('z'), 0, 1), Buffer.from('z'), 0, 1)
  expect(typeOf(keyspace.memory, node)).toBe(TYPE_SORTED_SET)
  expect(isLarge(keyspace.memory, node)).toBe(false)
  for (const value of [Buffer.from('short'), Buffer.from('000000000000f87f', 'hex')]) {
    keyspace.aim(effects.own, keyspace.nextBucket(0), node)
    keyspace.types.of(node).read(node, Object.assign(effects.own, {part: Buffer.from('a'), partOff: 0, partLen: 1}))
    effects.own.setPart(Buffer.from('b'), 0, 1)
    effects.own.setValue(value, 0, value.length)
    effects.apply(effects.own)
    expect(subject.run('zscore', 'z', 'b')).toBe('0')
    subject.run('zrem', 'z', 'b')
  }
})
