/**
 * Commands on large sets take many turns: what becomes of them if their node loses the bucket, or their client leaves.
 *
 * @module-tag scaled
 */
import {describe, expect, test} from 'vitest'
import {everyNth} from '../../../support/scale.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {WAITING} from '../../../../src/core/execution/context.ts'
import {checkKeyspace, contents} from '../../keyspace-check.ts'
import {TestEngine, bucketOf} from '../../support.ts'

const MEMBERS = 3000

const reads = [
  ['smembers', '{t}a'],
  ['srandmember', '{t}a', '-3000'],
  ['srandmember', '{t}a', '2000'],
  ['sunion', '{t}a', '{t}b'],
  ['sinter', '{t}a', '{t}b'],
  ['sdiff', '{t}a', '{t}b'],
]
const writes = [
  ['spop', '{t}a', '2500'],
  ['spop', '{t}a', '3000'],
  ['sunionstore', '{t}b', '{t}a', '{t}b'],
  ['sinterstore', '{t}c', '{t}a', '{t}b'],
  ['sdiffstore', '{t}a', '{t}a', '{t}b'],
]

/** Two sets that share a third of their members. */
function started(): TestEngine {
  const subject = new TestEngine()
  const members = Array.from({length: MEMBERS}, (_, i) => i)
  subject.run('sadd', '{t}a', ...members.map((i) => `m${i}`))
  subject.run('sadd', '{t}b', ...members.map((i) => `m${i + 2000}`))
  subject.engine.firstStepBudget = 50
  subject.workBudget = 100
  return subject
}

describe.each(everyNth(4, [...reads, ...writes]))('%s %s', (...words) => {
  test('given up in the middle, it has done nothing', () => {
    for (const work of [100, 2000, 4500]) {
      const subject = started()
      const {engine} = subject
      const bucket = bucketOf(subject, '{t}')
      const writer = new RecordWriter()
      engine.effects.listen(bucket, writer)
      const before = {keys: contents(engine), seq: engine.effects.seq[bucket]}
      expect(subject.client.send(...words).verdict).toBe(WAITING)
      engine.parking.work(work)
      if (!engine.parking.hasJob(bucket)) continue
      engine.parking.abandon(bucket)
      subject.settle()
      subject.collect()
      expect({keys: contents(engine), seq: engine.effects.seq[bucket]}).toEqual(before)
      expect(writer.pendingBytes).toBe(0)
      checkKeyspace(engine)
    }
  })

  test('its client gone, it leaves nothing behind', () => {
    const subject = started()
    const {engine} = subject
    const client = subject.connect()
    expect(client.send(...words).verdict).toBe(WAITING)
    engine.parking.work(200)
    engine.disconnect(client.session)
    subject.settle()
    subject.collect()
    expect(engine.parking.hasJobs).toBe(false)
    checkKeyspace(engine)
  })
})
