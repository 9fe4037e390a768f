/**
 * Commands that build a value in steps are cancelled before their first step, and at later ones.
 *
 * @module-tag scaled
 */
import {deepEqual} from 'node:assert/strict'
import {expect, test} from 'vitest'
import {WAITING} from '../../../../src/core/execution/context.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {everyNth} from '../../../support/scale.ts'
import {contents} from '../../keyspace-check.ts'
import {TestEngine, bucketOf} from '../../support.ts'

const NUMBERS = Array.from({length: 600}, (_, i) => i)

function filled(): TestEngine {
  const subject = new TestEngine()
  subject.run('sadd', '{t}set', ...NUMBERS.map((i) => `member-${i}`.padEnd(20, 'x')))
  subject.run('zadd', '{t}zset', ...NUMBERS.flatMap((i) => [i, i]))
  subject.run('rpush', '{t}list', ...NUMBERS.flatMap((i) => [i, 'same', 'same']))
  subject.run('setbit', '{t}bits', 2_000_000, 1)
  return subject
}

const LINES = [
  'copy {t}set {t}zset replace',
  'rename {t}set {t}zset',
  'sunionstore {t}zset {t}set',
  'zunionstore {t}set 1 {t}zset',
  'zunion 1 {t}zset',
  'zpopmin {t}zset 550',
  'lrem {t}list 0 same',
  'sort {t}set alpha store {t}list',
  'bitop not {t}set {t}bits',
]

test.each(everyNth(3, LINES))('a cancelled %s leaves no change, record or memory behind', (line) => {
  const subject = filled()
  const {engine} = subject
  const bucket = bucketOf(subject, '{t}')
  const writer = new RecordWriter()
  engine.effects.listen(bucket, writer)
  engine.firstStepBudget = 0
  const state = (): object => ({
    seq: engine.effects.seq[bucket],
    usedBytes: engine.keyspace.memory.usedBytes,
    recordBytes: writer.pendingBytes,
  })
  const [before, keys] = [state(), contents(engine)]
  for (let steps = 0; ; steps++) {
    expect(subject.client.send(...line.split(' ')).verdict).toBe(WAITING)
    for (let i = 0; i < steps; i++) engine.parking.work(500)
    if (!engine.parking.hasJob(bucket)) return expect(steps).toBeGreaterThan(1)
    engine.parking.abandon(bucket)
    subject.client.answer()
    subject.collect()
    expect(state()).toEqual(before)
    deepEqual(contents(engine), keys)
  }
})
