/** Clients that wait for members: whatever gives a key some serves them, in the order they came. */
import {expect, test} from 'vitest'
import {TestEngine} from '../../support.ts'
import {answer, waiting} from '../shared/waiting.ts'

test('waiting: members go to who came first, one each, and the rest stays', () => {
  const subject = new TestEngine()
  const low = waiting(subject, 'bzpopmin', 'q', 0)
  const high = waiting(subject, 'bzpopmax', 'other{q}', 'q', 0)
  const late = waiting(subject, 'bzpopmin', 'q', 0)
  expect(subject.run('zadd', 'q', 1, 'a', 2, 'b')).toBe(2)
  expect([low, high, late].map((client) => answer(subject, client))).toEqual([
    ['q', 'a', '1'],
    ['q', 'b', '2'],
    undefined,
  ])
  subject.run('zincrby', 'q', 7, 'c')
  subject.run('zadd', 'q', 8, 'd')
  expect(answer(subject, late)).toEqual(['q', 'c', '7'])
  expect(subject.run('zrange', 'q', 0, -1)).toEqual(['d'])
  expect(subject.engine.blocking.keyCount).toBe(0)
})

test('waiting: BZMPOP takes what there is up to its count, also of a key that is stored or renamed', () => {
  const subject = new TestEngine()
  subject.run('zadd', '{q}from', 1, 'a', 2, 'b', 3, 'c')
  const first = waiting(subject, 'bzmpop', 0, 2, '{q}1', '{q}2', 'max', 'count', 2)
  subject.run('zunionstore', '{q}2', 1, '{q}from')
  expect(answer(subject, first)).toEqual([
    '{q}2',
    [
      ['c', '3'],
      ['b', '2'],
    ],
  ])
  const second = waiting(subject, 'bzmpop', 0, 1, '{q}1', 'min', 'count', 9)
  subject.run('rename', '{q}2', '{q}1')
  expect(answer(subject, second)).toEqual(['{q}1', [['a', '1']]])
})

test('waiting: thousands of members for one client', () => {
  const subject = new TestEngine()
  const client = waiting(subject, 'bzmpop', 0, 1, 'q', 'min', 'count', 100_000)
  const members = Array.from({length: 5000}, (_, i) => [i, `m${i}`]).flat()
  subject.run('zadd', 'q', ...members)
  let reply = answer(subject, client)
  for (let turn = 0; reply === undefined && turn < 100; turn++) reply = answer(subject, client)
  expect((reply as [string, unknown[]])[1]).toHaveLength(5000)
  expect(subject.run('exists', 'q')).toBe(0)
})

test('waiting: a list is nothing for who waits for a sorted set', () => {
  const subject = new TestEngine()
  const client = waiting(subject, 'bzpopmin', 'q', 0)
  subject.run('rpush', 'q', 'a')
  expect(answer(subject, client)).toBe(undefined)
  subject.run('del', 'q')
  subject.run('zadd', 'q', 1, 'a')
  expect(answer(subject, client)).toEqual(['q', 'a', '1'])
})
