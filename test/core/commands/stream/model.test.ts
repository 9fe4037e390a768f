/**
 * Streams against a plain model, their records against themselves, and snapshots of them that are written while they
 * change.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {BucketSnapshot} from '../../../../src/core/storage/keyspace/bucket-snapshot.ts'
import {canonicalSnapshot} from '../../../../src/core/storage/keyspace/canonical.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {seededRandom} from '../../../support/random.ts'
import {checkKeyspace, emptyBytes} from '../../keyspace-check.ts'
import {replay} from '../../records.ts'
import {TestEngine, bucketOf} from '../../support.ts'
import {KEYS, Streams} from './commands.ts'
import {rounds} from '../../../support/scale.ts'
import type {Random} from '../../../support/random.ts'

const RUNS = Number(process.env['KV_TEST_RUNS'] ?? rounds(2, 4))
const STEPS = 1500

function take(subject: TestEngine, streams: Streams, random: Random, name: string): void {
  const [command, reply] = streams.next(random)
  expect(subject.run(...command), `${name}: ${command.join(' ').slice(0, 80)}`).toEqual(reply)
}

/** In most runs even small streams take many steps. */
function makeSubject(seed: number): TestEngine {
  const subject = new TestEngine(seed)
  if (seed % 3 !== 0) subject.engine.firstStepBudget = seed % 7
  return subject
}

test('streams: random commands answer as the model does, and everything is given back', () => {
  for (let seed = 1; seed <= RUNS; seed++) {
    const subject = makeSubject(seed)
    const random = seededRandom(seed)
    const streams = new Streams(subject)
    for (let i = 0; i < STEPS; i++) take(subject, streams, random, `seed ${seed}, step ${i}`)
    subject.collect()
    checkKeyspace(subject.engine)
    subject.run('del', ...KEYS)
    subject.collect()
    expect(subject.engine.keyspace.memory.usedBytes).toBe(emptyBytes())
  }
})

test('streams: records replayed once or twice give the same state and the same seqs', () => {
  for (let seed = 1; seed <= RUNS; seed++) {
    const subject = makeSubject(seed)
    const random = seededRandom(seed)
    const writer = new RecordWriter()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) subject.engine.effects.listen(bucket, writer)
    const streams = new Streams(subject)
    for (let i = 0; i < STEPS; i++) take(subject, streams, random, `seed ${seed}, step ${i}`)
    subject.settle()
    const frames = Buffer.from(writer.frame())
    const copy = new TestEngine(2)
    const bucket = bucketOf(subject, KEYS[0]!)
    for (let times = 0; times < 2; times++) {
      replay(copy, frames)
      expect(copy.engine.effects.seq[bucket]).toBe(subject.engine.effects.seq[bucket])
      const images = [copy, subject].map(({engine}) => canonicalSnapshot(engine.keyspace, bucket))
      expect(images[0]!.equals(images[1]!), `seed ${seed}, replayed ${times + 1} times`).toBe(true)
    }
    copy.collect()
    checkKeyspace(copy.engine)
  }
})

test('streams: an image that is written while they change gives what they are in the end', {tags: ['release']}, () => {
  for (let seed = 1; seed <= RUNS; seed++) {
    const subject = new TestEngine(seed)
    const random = seededRandom(seed)
    const streams = new Streams(subject)
    for (let i = 0; i < STEPS; i++) take(subject, streams, random, `seed ${seed}, step ${i}`)
    const bucket = bucketOf(subject, KEYS[0]!)
    const writer = new RecordWriter()
    const snapshot = new BucketSnapshot(subject.engine.effects, bucket, writer)
    for (let n = 0; snapshot.step(1 + random.below(60)) <= 0; n++) {
      if (n > 200) continue
      for (let i = 0; i < 5; i++) take(subject, streams, random, `seed ${seed}, in the image, step ${n}`)
    }
    const copy = new TestEngine(2)
    replay(copy, Buffer.from(writer.frame()))
    const images = [copy, subject].map(({engine}) => canonicalSnapshot(engine.keyspace, bucket))
    expect(images[0]!.equals(images[1]!), `seed ${seed}`).toBe(true)
  }
})
