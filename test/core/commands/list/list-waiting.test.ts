/** Clients that wait for elements: who gets what, in which order, and how a wait ends. */
import {expect, test} from 'vitest'
import {WAITING} from '../../../../src/core/execution/context.ts'
import {ROLE_FOREIGN, ROLE_HANDING, ROLE_SERVING} from '../../../../src/core/cluster/replication/roles.ts'
import {TestEngine, bucketOf} from '../../support.ts'
import {answer, waiting} from '../shared/waiting.ts'

test('waiting: elements go to who came first, one each, and the rest stays', () => {
  const subject = new TestEngine()
  const clients = [1, 2, 3].map(() => waiting(subject, 'blpop', 'q', 0))
  expect(subject.engine.blocking.count).toBe(3)
  expect(subject.run('rpush', 'q', 'a', 'b')).toBe(2)
  expect(subject.run('llen', 'q')).toBe(0)
  expect(clients.map((client) => answer(subject, client))).toEqual([['q', 'a'], ['q', 'b'], undefined])
  subject.run('rpush', 'q', 'c', 'd')
  expect(answer(subject, clients[2]!)).toEqual(['q', 'c'])
  expect(subject.run('lrange', 'q', 0, -1)).toEqual(['d'])
  expect(subject.engine.blocking.keyCount).toBe(0)
  expect(subject.engine.effects.watches.isActive).toBe(false)
})

test('waiting: a transaction is over before who waits is served', () => {
  const subject = new TestEngine()
  const client = waiting(subject, 'brpop', 'q', 0)
  subject.run('multi')
  subject.run('rpush', 'q', 'a', 'b')
  subject.run('lpop', 'q')
  subject.run('blpop', '{q}none', 0)
  expect(subject.run('exec')).toEqual([2, 'a', null])
  expect(answer(subject, client)).toEqual(['q', 'b'])
})

test('waiting: a key that is made by COPY or RENAME has its elements, one that becomes a string has none', () => {
  const subject = new TestEngine()
  const first = waiting(subject, 'blpop', '{q}1', 0)
  const second = waiting(subject, 'blmove', '{q}1', '{q}3', 'left', 'right', 0)
  subject.run('set', '{q}1', 'x')
  expect(answer(subject, first)).toBe(undefined)
  subject.run('del', '{q}1')
  subject.run('rpush', '{q}2', 'a')
  subject.run('copy', '{q}2', '{q}1')
  expect(answer(subject, first)).toEqual(['{q}1', 'a'])
  const third = waiting(subject, 'blmpop', 0, 2, '{q}4', '{q}3', 'left', 'count', 9)
  subject.run('rename', '{q}2', '{q}1')
  expect(answer(subject, second)).toBe('a')
  expect(answer(subject, third)).toEqual(['{q}3', ['a']])
})

test('waiting: it ends with its time, by CLIENT UNBLOCK, or with its client, and costs no element', () => {
  const subject = new TestEngine()
  const late = waiting(subject, 'blpop', 'q', '0.25')
  const told = waiting(subject, 'blpop', 'q', 0)
  const refused = waiting(subject, 'blpop', 'q', 0)
  const gone = waiting(subject, 'blpop', 'q', 0)
  subject.advance(200)
  expect(answer(subject, late)).toBe(undefined)
  subject.advance(100)
  expect(answer(subject, late)).toBe(null)
  expect(subject.engine.blocking.unblock(told.session, false)).toBe(true)
  expect(subject.engine.blocking.unblock(refused.session, true)).toBe(true)
  expect(subject.engine.blocking.unblock(refused.session, true)).toBe(false)
  expect(answer(subject, told)).toBe(null)
  expect(answer(subject, refused)).toEqual({error: 'UNBLOCKED client unblocked via CLIENT UNBLOCK'})
  subject.engine.disconnect(gone.session)
  subject.run('rpush', 'q', 'a')
  expect(subject.run('lrange', 'q', 0, -1)).toEqual(['a'])
})

test.each([
  ['before', false],
  ['after', true],
])('waiting: CLIENT UNBLOCK just %s the bucket leaves ends the wait', (_, isAfter) => {
  const subject = new TestEngine()
  const {roles, blocking} = subject.engine
  const client = waiting(subject, 'blpop', 'q', 0)
  if (!isAfter) expect(blocking.unblock(client.session, false)).toBe(true)
  roles.set(bucketOf(subject, 'q'), ROLE_FOREIGN, 0)
  blocking.handBack(client.session)
  if (isAfter) expect(blocking.unblock(client.session, false)).toBe(true)
  expect(blocking.unblock(client.session, false)).toBe(false)
  expect(answer(subject, client)).toBe(null)
})

test('waiting: nobody waits on a node that has the bucket no more', () => {
  const subject = new TestEngine()
  const {roles} = subject.engine
  const bucket = bucketOf(subject, 'q')
  const client = waiting(subject, 'blpop', 'q', 0)
  const other = waiting(subject, 'blpop', 'other', 0)
  roles.set(bucket, ROLE_HANDING, 0)
  expect(answer(subject, client)).toBe(undefined)
  roles.set(bucket, ROLE_SERVING, 0)
  subject.run('rpush', 'q', 'a')
  expect(answer(subject, client)).toEqual(['q', 'a'])
  expect(client.send('blpop', 'q', 0).verdict).toBe(WAITING)
  roles.set(bucket, ROLE_FOREIGN, 0)
  expect(answer(subject, client)).toEqual({error: 'CLUSTERDOWN The cluster is down'})
  expect(answer(subject, other)).toBe(undefined)
  expect(subject.engine.blocking.count).toBe(1)
})

test('waiting: thousands who wait for a key that comes and goes cost little', () => {
  const subject = new TestEngine()
  const clients = Array.from({length: 5000}, () => waiting(subject, 'blpop', 'q', 0))
  for (let i = 0; i < 200; i++) {
    subject.run('set', 'q', 'x')
    subject.run('del', 'q')
  }
  subject.run('rpush', 'q', ...clients.map((_, i) => i))
  expect(answer(subject, clients[0]!)).toEqual(['q', '0'])
  expect(answer(subject, clients[4999]!)).toEqual(['q', '4999'])
  expect(subject.run('exists', 'q')).toBe(0)
})
