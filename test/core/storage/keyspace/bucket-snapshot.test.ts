/**
 * The snapshot of a bucket: clients go on changing it, its replicas get every record meanwhile, and no step is long.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {BucketSnapshot} from '../../../../src/core/storage/keyspace/bucket-snapshot.ts'
import {canonicalSnapshot} from '../../../../src/core/storage/keyspace/canonical.ts'
import {seededRandom} from '../../../support/random.ts'
import {TestEngine, bucketOf} from '../../support.ts'
import {replay} from '../../records.ts'
import {rounds} from '../../../support/scale.ts'
import type {Random} from '../../../support/random.ts'

const LONG_BYTES = 300_000

function bucketState({engine}: TestEngine, bucket: number): string {
  return JSON.stringify([canonicalSnapshot(engine.keyspace, bucket), engine.effects.seq[bucket]])
}

/** What these frames make of an empty keyspace. */
function stateOf(frames: readonly Buffer[], bucket: number): string {
  const copy = new TestEngine(2)
  replay(copy, Buffer.concat(frames))
  return bucketState(copy, bucket)
}

/** Some change of the keys of a bucket: short and long values, fields, expiry. */
function change(subject: TestEngine, random: Random): void {
  const key = `{t}${random.below(12)}`
  const long = 'v'.repeat(LONG_BYTES + random.below(1000))
  const hash = `{t}map${random.below(2)}`
  const words = random.pick<readonly (string | number)[]>([
    ['set', key, random.below(1000)],
    ['set', key, 'x'.repeat(300), 'PX', 1_000_000],
    ['del', key],
    ['pexpire', key, 2_000_000],
    ['hset', hash, `f${random.below(300)}`, 'v'.repeat(random.below(100))],
    ['hdel', hash, `f${random.below(300)}`],
    ...(random.chance(0.1) ? [['set', key, long]] : []),
    ...(random.chance(0.1) ? [['hset', hash, 'long', long]] : []),
  ])
  subject.run(...words)
}

test('image: whatever happens to the bucket meanwhile, it and the records of the replicas give the same state', () => {
  for (let seed = 1; seed <= rounds(2, 5); seed++) {
    const random = seededRandom(seed)
    const subject = new TestEngine(seed)
    const {effects} = subject.engine
    const bucket = bucketOf(subject, '{t}')
    const replicas = new RecordWriter()
    effects.listen(bucket, replicas)
    for (let i = 0; i < 300; i++) change(subject, random)
    subject.run('set', '{t}long', 'v'.repeat(LONG_BYTES))
    subject.run('hset', '{t}lone', 'long', 'v'.repeat(LONG_BYTES))
    subject.run('pexpire', '{t}lone', 3_000_000)
    const writer = new RecordWriter()
    const snapshot = new BucketSnapshot(effects, bucket, writer)
    const sent: Buffer[] = []
    const saved: Buffer[] = []
    while (snapshot.step(20) <= 0) {
      for (let i = random.below(4); i > 0; i--) change(subject, random)
      if (random.chance(0.5)) saved.push(...writer.frames())
      // As at the end of a turn.
      effects.passAllOn()
      if (random.chance(0.5)) sent.push(...replicas.frames())
    }
    saved.push(...writer.frames())
    const then = bucketState(subject, bucket)
    expect(stateOf(saved, bucket), `seed ${seed}`).toBe(then)
    for (let i = 0; i < 10; i++) change(subject, random)
    sent.push(...replicas.frames())
    expect(stateOf(sent, bucket), `seed ${seed}`).toBe(bucketState(subject, bucket))
    expect(writer.pendingBytes).toBe(0)
  }
})

test('image: a large value is written in pieces, and begun again when it changes', () => {
  const subject = new TestEngine()
  const bucket = bucketOf(subject, '{t}')
  const bytes = 4_000_000
  subject.run('set', '{t}string', 'a'.repeat(bytes))
  subject.run('hset', '{t}map', 'field', 'b'.repeat(bytes))
  const writer = new RecordWriter()
  const snapshot = new BucketSnapshot(subject.engine.effects, bucket, writer)
  let steps = 0
  while (snapshot.step(500) <= 0) {
    steps++
    if (steps === 3) subject.run('setrange', '{t}string', 5, 'changed')
    if (steps === 6) subject.run('setrange', '{t}string', bytes - 9, 'changed')
  }
  expect(steps).toBeGreaterThan((2 * bytes) / 1024 / 600)
  expect(stateOf(writer.frames(), bucket)).toBe(bucketState(subject, bucket))
})

test('image: a large value that never rests says so, and ends when it does', () => {
  const subject = new TestEngine()
  const bucket = bucketOf(subject, '{t}')
  subject.run('set', '{t}string', 'a'.repeat(2_000_000))
  const writer = new RecordWriter()
  const snapshot = new BucketSnapshot(subject.engine.effects, bucket, writer)
  for (let i = 0; !snapshot.needsRest; i++) {
    expect(i).toBeLessThan(20)
    expect(snapshot.step(300)).toBe(0)
    subject.run('setrange', '{t}string', i, 'x')
  }
  expect(snapshot.step(300)).toBe(0)
  expect(snapshot.needsRest).toBe(true)
  while (snapshot.step(300) <= 0);
  expect(snapshot.needsRest).toBe(false)
  expect(stateOf(writer.frames(), bucket)).toBe(bucketState(subject, bucket))
})
