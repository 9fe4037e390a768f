/**
 * A long command parks its keys: the rest of their bucket is served meanwhile, and all ends as if each command had run
 * alone.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {Prng} from '../../../../src/base/prng.ts'
import {DONE, PARKED, WAITING} from '../../../../src/core/execution/context.ts'
import {canonicalSnapshot} from '../../../../src/core/storage/keyspace/canonical.ts'
import {Replica} from '../../../../src/core/cluster/replication/replica.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {checkKeyspace} from '../../keyspace-check.ts'
import {TestEngine, bucketOf, type Argument} from '../../support.ts'
import {seeds} from '../../../support/scale.ts'

const ELEMENTS = Array.from({length: 3000}, (_, i) => `e${i}`)

function makeEngine(): TestEngine {
  const subject = new TestEngine()
  subject.engine.firstStepBudget = 50
  subject.workBudget = 100
  return subject
}

function withList(): TestEngine {
  const subject = makeEngine()
  subject.run('rpush', '{t}list', ...ELEMENTS)
  subject.run('set', '{t}other', 'v', 'PX', 1000)
  return subject
}

test('while a large key is read, its neighbours are read, written and expire; it stays as it is', () => {
  const subject = withList()
  subject.run('pexpire', '{t}list', 1000)
  expect(subject.connect().send('lrange', '{t}list', 0, -1).verdict).toBe(WAITING)
  expect(subject.client.send('set', '{t}new', 'v')).toEqual({verdict: DONE, reply: 'OK'})
  expect(subject.connect().send('del', '{t}new', '{t}list').verdict).toBe(PARKED)
  for (const [key, verdict] of [
    ['{t}none', DONE],
    ['{t}list', PARKED],
  ] as const) {
    const client = subject.connect()
    client.run('multi')
    client.run('lpop', key)
    expect(client.send('exec').verdict).toBe(verdict)
  }
  subject.sleep(5000)
  subject.engine.expiry.work(subject.now, 100_000)
  expect(subject.engine.effects.expiredKeys).toBe(1)
  expect(subject.engine.keyspace.keyCount).toBe(2)
})

test('while the records of a large value are written, its neighbours are read, and nothing else changes', () => {
  const subject = withList()
  const bucket = bucketOf(subject, '{t}')
  subject.engine.effects.listen(bucket, new RecordWriter())
  expect(subject.connect().send('copy', '{t}list', '{t}copy').verdict).toBe(WAITING)
  expect(subject.engine.effects.ticketOf[bucket]).toBe(0)
  expect(subject.client.send('get', '{t}other')).toEqual({verdict: DONE, reply: 'v'})
  expect(subject.connect().send('exists', '{t}copy').verdict).toBe(PARKED)
  expect(subject.connect().send('set', '{t}other', 'w').verdict).toBe(PARKED)
  subject.sleep(5000)
  expect(subject.client.send('get', '{t}other')).toEqual({verdict: DONE, reply: null})
  expect(subject.engine.effects.expiredKeys).toBe(0)
})

test('a blocked client is not served while the one before it pops many elements', () => {
  const subject = makeEngine()
  const [many, one] = [subject.connect(), subject.connect()]
  many.send('blmpop', 0, 1, '{t}list', 'LEFT', 'COUNT', 2999)
  one.send('blmove', '{t}list', '{t}taken', 'LEFT', 'LEFT', 0)
  subject.run('rpush', '{t}list', ...ELEMENTS)
  subject.settle()
  expect(subject.run('lrange', '{t}taken', 0, -1)).toEqual(['e2999'])
})

test('SORT BY waits for every job of its bucket, and parks all keys there', () => {
  const subject = withList()
  subject.run('rpush', '{t}few', 1)
  subject.connect().send('lrange', '{t}list', 0, -1)
  expect(subject.connect().send('sort_ro', '{t}few', 'BY', '{t}*').verdict).toBe(PARKED)
  subject.settle()
  expect(subject.connect().send('sort_ro', '{t}list', 'BY', '{t}*').verdict).toBe(WAITING)
  expect(subject.connect().send('set', '{t}e1', 5).verdict).toBe(PARKED)
})

function draw(random: Prng): Argument[] {
  const key = (type: string): string => `{t}${type}${random.next32() % 4}`
  const commands = [
    ['rpush', key('l'), ...ELEMENTS.map((_, i) => i % 2)],
    ['sadd', key('s'), ...ELEMENTS],
    ['lrem', key('l'), 0, 1],
    ['lpop', key('l'), 2500],
    ['lmove', key('l'), key('l'), 'LEFT', 'RIGHT'],
    ['lrange', key('l'), 0, -1],
    ['copy', key('l'), key('l'), 'REPLACE'],
    ['sunion', key('s'), key('s')],
    ['sunionstore', key('s'), key('s'), key('s')],
    ['zunionstore', key('z'), 2, key('s'), key('z')],
    ['zpopmin', key('z'), 2000],
    ['zpopmax', key('z'), 600],
    ['srem', key('s'), `e${random.next32() % 3000}`],
    ['incr', key('n')],
  ]
  return commands[random.next32() % commands.length]!
}

test.each(seeds(1, 2))(
  'seed %i: jobs side by side in one bucket end as one after the other, in its copy too',
  {tags: ['release']},
  (seed) => {
    const random = new Prng(seed)
    const [subject, serial, copy] = [makeEngine(), new TestEngine(), new TestEngine()]
    const bucket = bucketOf(subject, '{t}')
    const writer = new RecordWriter()
    subject.engine.effects.listen(bucket, writer)
    let overlaps = 0
    for (let i = 0; i < 300; i++) {
      const words = draw(random)
      const hadJobs = subject.engine.parking.hasJobs
      const {verdict} = subject.connect().send(...words)
      if (verdict !== PARKED) serial.run(...words)
      if (verdict === WAITING && hadJobs) overlaps++
      subject.engine.work(random.next32() % 4 === 0 ? 10_000 : 300)
    }
    subject.settle()
    expect(overlaps).toBeGreaterThan(5)
    const replica = new Replica(copy.engine.effects, {parking: copy.engine.parking, fenced: () => undefined})
    replica.begin(bucket)
    expect(replica.records(0, Buffer.concat(writer.frames()))).toEqual([])
    for (const {engine} of [serial, copy]) {
      expect(
        canonicalSnapshot(engine.keyspace, bucket).equals(canonicalSnapshot(subject.engine.keyspace, bucket)),
      ).toBe(true)
    }
    subject.run('flushall')
    subject.settle()
    checkKeyspace(subject.engine)
  },
)
