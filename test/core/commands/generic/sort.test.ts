/** SORT in many steps, against sorted arrays. */
import {expect, test} from 'vitest'
import {PARKED, WAITING} from '../../../../src/core/execution/context.ts'
import {RecordedEngine} from '../shared/recorded.ts'

/** Each number below 2,003 once, in no order. */
const ELEMENTS = Array.from({length: 2003}, (_, i) => String((i * 761) % 2003))
const ASCENDING = ELEMENTS.map((_, i) => String(i))

test.each([
  ['RPUSH', ELEMENTS],
  ['SADD', ELEMENTS],
  ['ZADD', ELEMENTS.flatMap((element, i) => [i, element])],
])('what %s made is sorted, and stored in its own place', (name, args) => {
  const subject = new RecordedEngine()
  subject.run(name, '{t}', ...args)
  subject.run('EXPIRE', '{t}', 100)
  subject.run('MSET', ...ELEMENTS.flatMap((element) => [`{t}w${element}`, `-${element}`]))
  expect(subject.run('SORT', '{t}', 'ALPHA')).toEqual([...ELEMENTS].sort())
  expect(subject.run('SORT_RO', '{t}', 'BY', '{t}w*', 'DESC', 'LIMIT', 5, 900)).toEqual(ASCENDING.slice(5, 905))
  subject.expectNoTraceOf(['SORT', '{t}', 'STORE', '{t}'], () => subject.engine.effects.isBusy(subject.bucket))
  expect(subject.run('SORT', '{t}', 'LIMIT', 0, 3, 'STORE', '{t}w1')).toBe(3)
  expect(subject.run('SORT', '{t}', 'STORE', '{t}')).toBe(ELEMENTS.length)
  expect(subject.run('LRANGE', '{t}', 0, -1)).toEqual(ASCENDING)
  expect(subject.run('TTL', '{t}')).toBe(-1)
  subject.expectSound()
})

test('patterns do not find keys and fields whose time has come', () => {
  const subject = new RecordedEngine()
  subject.run('RPUSH', '{t}', 1)
  subject.run('SET', '{t}s1', 'string', 'PX', 10)
  subject.run('HSETEX', '{t}m1', 'PX', 10, 'FIELDS', 1, 'f', 'field')
  const sort = ['SORT', '{t}', 'GET', '{t}s*', 'GET', '{t}m*->f']
  expect(subject.run(...sort)).toEqual(['string', 'field'])
  subject.sleep(10)
  expect(subject.run(...sort)).toEqual([null, null])
})

test('the destination is parked while the job runs', () => {
  const subject = new RecordedEngine()
  subject.run('RPUSH', '{t}', ...ELEMENTS)
  expect(subject.client.send('SORT', '{t}', 'DESC', 'STORE', '{t}to', 'ALPHA').verdict).toBe(WAITING)
  expect(subject.connect().send('LLEN', '{t}to').verdict).toBe(PARKED)
})

test('a result beyond the limit is refused before it is built', () => {
  const subject = new RecordedEngine()
  for (let i = 0; i < 10; i++) subject.run('RPUSH', '{t}', ...ELEMENTS)
  const gets = Array.from({length: 5000}, () => ['GET', '#']).flat()
  expect(subject.run('SORT', '{t}', 'BY', 'none', ...gets, 'STORE', '{t}to')).toEqual({
    error: expect.stringContaining('too large'),
  })
  expect(subject.run('EXISTS', '{t}to')).toBe(0)
})
