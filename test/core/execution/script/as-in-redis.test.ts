import {expect, test} from 'vitest'
import {START_MS, TestEngine} from '../../support.ts'

test('TIME advances inside a script, and expiry does not', () => {
  const t = new TestEngine()
  let now = START_MS
  t.host.unixMs = () => (now += 1_000)
  t.run('SET', 'a', 1, 'PX', 500)
  const script = "local first = redis.call('TIME')[1] return {redis.call('TIME')[1] - first, redis.call('GET', 'a')}"
  expect(t.run('EVAL', script, 1, 'a')).toEqual([1, '1'])
})

test('a script gets a set that is sorted by a constant in the order of its members', () => {
  const t = new TestEngine()
  t.run('SADD', 'a', 'pear', 'apple', 'quince', 'fig')
  const sorted = t.run('EVAL', "return redis.call('SORT', 'a', 'BY', 'nosort')", 1, 'a')
  expect(sorted).toEqual(['apple', 'fig', 'pear', 'quince'])
})
