/**
 * Sets against a plain model, and their records against themselves.
 *
 * @module-tag scaled
 */
import * as fc from 'fast-check'
import {expect, test} from 'vitest'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {canonicalSnapshot} from '../../../../src/core/storage/keyspace/canonical.ts'
import {checkKeyspace, contents, emptyBytes} from '../../keyspace-check.ts'
import {replay} from '../../records.ts'
import {TestEngine} from '../../support.ts'
import {SetModel} from './set-model.ts'
import {rounds, seeds} from '../../../support/scale.ts'
import type {Plain} from '../../support.ts'

const RUNS = Number(process.env['KV_TEST_RUNS'] ?? rounds(8, 30))
const SEEDS = seeds(1, 3)

const key = fc.constantFrom('{t}a', '{t}b', '{t}c', '{t}d')
const member = fc.constantFrom(
  ...['0', '1', '-1', '7', '007', '-0', '300', '-40000', '70000', '3000000000', '-9007199254740993'],
  ...['9223372036854775807', '-9223372036854775808', '9223372036854775808', '', 'a', 'b', '\xff\x00', 'M'.repeat(70)],
)
const members = fc.array(member, {minLength: 1, maxLength: 5})
/** Enough for every way to keep a set, and for tables that grow and shrink. */
const many = fc
  .tuple(fc.integer({min: -700, max: 700}), fc.integer({min: 1, max: 900}), fc.constantFrom('', '', 'm'))
  .map(([from, count, prefix]) => Array.from({length: count}, (_, i) => `${prefix}${from + i}`))
const count = fc.constantFrom('0', '1', '3', '200', '2500')

function words(name: string, ...parts: (fc.Arbitrary<string> | fc.Arbitrary<string[]>)[]): fc.Arbitrary<string[]> {
  return fc.tuple(...(parts as fc.Arbitrary<string | string[]>[])).map((list) => [name, ...list.flat()])
}

const keys = fc.array(key, {minLength: 1, maxLength: 3})
const command = fc.oneof(
  ...['sadd', 'srem', 'smismember'].map((name) => words(name, key, members)),
  ...['sadd', 'sadd', 'sadd', 'srem'].map((name) => words(name, key, many)),
  ...['scard', 'smembers', 'spop', 'srandmember', 'del', 'type'].map((name) => words(name, key)),
  ...['spop', 'srandmember'].map((name) => words(name, key, count)),
  words('srandmember', key, fc.constantFrom('-1', '-5', '-1500')),
  words('sismember', key, member),
  words('smove', key, key, member),
  ...['sunion', 'sinter', 'sdiff'].map((name) => words(name, keys)),
  ...['sunionstore', 'sinterstore', 'sdiffstore'].map((name) => words(name, key, keys)),
  words('sintercard', fc.constant('2'), key, key, fc.constant('LIMIT'), fc.constantFrom('0', '1', '100')),
  words('set', key, fc.constant('v')),
  ...['rename', 'transfer'].map((name) => words(name, key, key)),
  words('copy', key, key, fc.constant('REPLACE')),
)
const commands = fc.array(command, {maxLength: 60, size: 'max'})

test.each(SEEDS)(
  'random commands answer and end as the model does, and everything is given back (seed %i)',
  async (firstSeed) => {
    await fc.assert(
      fc.property(commands, fc.integer(), (list, seed) => {
        const subject = started(seed)
        const model = new SetModel()
        for (const step of list) model.check(step, run(subject, step))
        subject.collect()
        expect(contents(subject.engine)).toEqual(model.contents())
        checkKeyspace(subject.engine)
        for (const name of model.keys.keys()) subject.run('del', name)
        subject.collect()
        checkKeyspace(subject.engine)
        expect(subject.engine.keyspace.memory.usedBytes).toBe(emptyBytes())
      }),
      {numRuns: RUNS, seed: firstSeed},
    )
  },
)

test.each(SEEDS)('records replayed once or twice give the same sets and the same seqs (seed %i)', async (firstSeed) => {
  await fc.assert(
    fc.property(commands, fc.integer(), (list, seed) => {
      const subject = started(seed)
      const writer = new RecordWriter()
      for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) subject.engine.effects.listen(bucket, writer)
      for (const step of list) run(subject, step)
      const frames = Buffer.from(writer.frame())
      const copy = new TestEngine(2)
      for (let time = 0; time < 2; time++) {
        replay(copy, frames)
        expect(stateOf(copy)).toEqual(stateOf(subject))
      }
      copy.collect()
      checkKeyspace(copy.engine)
    }),
    {numRuns: RUNS, seed: firstSeed},
  )
})

/** In most runs even small sets take many steps. */
function started(seed: number): TestEngine {
  const subject = new TestEngine(seed)
  if (seed % 4 === 0) return subject
  subject.engine.firstStepBudget = Math.abs(seed) % 5
  subject.workBudget = 1 + (Math.abs(seed) % 300)
  return subject
}

function run(subject: TestEngine, step: readonly string[]): Plain {
  const [name, from, to] = step
  if (name !== 'transfer') return subject.run(...step)
  const payload = subject.run('dump', from!)
  return payload === null ? null : subject.run('restore', to!, '0', payload as string, 'REPLACE')
}

function stateOf({engine}: TestEngine): unknown {
  const {keyspace, effects} = engine
  const bucket = keyspace.nextBucket(0)
  return {
    seqs: effects.seq.filter((seq) => seq > 0),
    snapshot: bucket < 0 ? '' : canonicalSnapshot(keyspace, bucket).toString('latin1'),
  }
}
