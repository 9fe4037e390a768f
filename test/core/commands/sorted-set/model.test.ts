/**
 * Sorted sets against a plain model, and their records against themselves.
 *
 * @module-tag scaled
 */
import * as fc from 'fast-check'
import {expect, test} from 'vitest'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {canonicalSnapshot} from '../../../../src/core/storage/keyspace/canonical.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {checkIndexes, emptyBytes} from '../../keyspace-check.ts'
import {replay} from '../../records.ts'
import {TestEngine, bucketOf} from '../../support.ts'
import {commands} from './commands.ts'
import {PlainSortedSets} from './plain.ts'
import {rounds} from '../../../support/scale.ts'
import type {Plain} from '../../support.ts'

const RUNS = Number(process.env['KV_TEST_RUNS'] ?? rounds(12, 25))
const BUCKET = bucketOf(new TestEngine(), '{t}')

function take(subject: TestEngine, model: PlainSortedSets, words: readonly string[]): void {
  const [name, ...args] = words as [string, ...string[]]
  const got = name === 'transfer' ? transfer(subject, args) : subject.run(...words)
  expect({words, reply: got}).toEqual({words, reply: model.run(name, args)})
}

function transfer(subject: TestEngine, [from, to]: string[]): Plain {
  const payload = subject.run('dump', from!)
  return payload === null ? null : subject.run('restore', to!, 0, payload as string, 'REPLACE')
}

/** In most runs even small sets take many steps. */
function makeSubject(seed: number): TestEngine {
  const subject = new TestEngine(seed)
  if (seed % 4 === 0) return subject
  subject.engine.firstStepBudget = Math.abs(seed) % 5
  subject.workBudget = 1 + (Math.abs(seed) % 300)
  return subject
}

function contents(subject: TestEngine): Record<string, Record<string, number>> {
  const all: Record<string, Record<string, number>> = {}
  for (const key of subject.run('keys', '*') as string[]) {
    const flat = subject.run('zrange', key, 0, -1, 'WITHSCORES') as string[]
    all[key] = {}
    for (let i = 0; i < flat.length; i += 2) all[key][flat[i]!] = Number(flat[i + 1])
  }
  return all
}

test('sorted sets: random commands answer and end as the model does, and everything is given back', async () => {
  await fc.assert(
    fc.property(commands, fc.integer(), (list, seed) => {
      const subject = makeSubject(seed)
      const model = new PlainSortedSets()
      for (const words of list) take(subject, model, words)
      checkIndexes(subject.engine)
      expect(contents(subject)).toEqual(model.contents())
      for (const key of model.keys.keys()) subject.run('del', key)
      subject.collect()
      expect(subject.engine.keyspace.memory.usedBytes).toBe(emptyBytes())
    }),
    {numRuns: RUNS},
  )
})

test('sorted sets: records replayed once or twice give the same state and the same seqs', async () => {
  await fc.assert(
    fc.property(commands, fc.integer(), (list, seed) => {
      const subject = makeSubject(seed)
      const writer = new RecordWriter()
      for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) subject.engine.effects.listen(bucket, writer)
      const model = new PlainSortedSets()
      for (const words of list) take(subject, model, words)
      subject.settle()
      const frames = Buffer.from(writer.frame())
      const copy = new TestEngine(2)
      for (let times = 0; times < 2; times++) {
        replay(copy, frames)
        expect(copy.engine.effects.seq[BUCKET]).toBe(subject.engine.effects.seq[BUCKET])
        const images = [copy, subject].map(({engine}) => canonicalSnapshot(engine.keyspace, BUCKET))
        expect(images[0]!.equals(images[1]!)).toBe(true)
        expect(contents(copy)).toEqual(model.contents())
      }
    }),
    {numRuns: RUNS},
  )
})
