/** A file's count of keys sizes the index, and a wrong count costs nothing afterwards. */
import {expect, test} from 'vitest'
import {keyBucket} from '../../src/base/crc16.ts'
import {KeyspaceSink} from '../../src/redis-files/keyspace-sink.ts'
import {TestEngine} from '../core/support.ts'

const BUCKET = keyBucket(Buffer.from('a'), 0, 1)

test.each([
  [30_000, 30_000],
  [30_000, 500],
  [30_000, 1],
  [30_000, 0],
  [5, 3_000],
  [-1, 3],
])('%i keys are expected, and %i come', (expected, count) => {
  const subject = new TestEngine()
  const {keyspace, effects} = subject.engine
  const emptyBytes = keyspace.memory.stats().usedBytes
  const sink = new KeyspaceSink(effects)
  const slots = (): number => keyspace.dict.slots(keyspace.table(BUCKET))
  const keys = Array.from({length: count}, (_, i) => `{a}${i}`)

  sink.expect(BUCKET, expected)
  expect(slots()).toBeGreaterThanOrEqual(expected / 10)
  for (const key of keys) subject.run('SET', key, 'v')
  sink.trim()

  expect(slots()).toBeLessThanOrEqual(Math.ceil(count / 4))
  expect(keys.filter((key) => subject.run('DEL', key) !== 1)).toEqual([])
  keyspace.collect(Number.MAX_SAFE_INTEGER)
  expect(keyspace.memory.stats().usedBytes).toBe(emptyBytes)
})
