/** Many consumers wait for one stream: what that costs, and how it is counted. */
import {expect, test, vi} from 'vitest'
import {BlockedRequests} from '../../../../src/core/execution/running/blocked-requests.ts'
import {TestEngine} from '../../support.ts'
import {answer, waiting} from '../shared/waiting.ts'
import type {Client} from '../../support.ts'

function consumers(subject: TestEngine, group: string, count: number): Client[] {
  subject.run('XGROUP', 'CREATE', 's', group, '$', 'MKSTREAM')
  return Array.from({length: count}, (_, i) =>
    waiting(subject, 'XREADGROUP', 'GROUP', group, i, 'BLOCK', 0, 'STREAMS', 's', '>'),
  )
}

test('a change of the stream is tried on one idle consumer of each group, not on all', () => {
  const subject = new TestEngine()
  const retry = vi.spyOn(BlockedRequests.prototype, 'retry')
  const groups = [consumers(subject, 'g', 50), consumers(subject, 'h', 50)]
  expect(retry.mock.calls.length).toBeLessThan(200)
  const reader = waiting(subject, 'XREAD', 'BLOCK', 0, 'STREAMS', 's', '$')
  retry.mockClear()
  subject.run('XADD', 's', 1, 'f', 'v')
  expect(retry.mock.calls.length).toBeLessThan(10)
  retry.mockRestore()
  for (const client of [reader, ...groups.map(([first]) => first!)]) {
    expect(answer(subject, client)).toEqual([['s', [['1-0', ['f', 'v']]]]])
  }
  expect(subject.engine.blocking.count).toBe(98)
})

test('consumers that lose their stream count as failed calls', () => {
  const subject = new TestEngine()
  consumers(subject, 'g', 3)
  expect(subject.engine.blocking.groupKeyCount).toBe(1)
  subject.run('DEL', 's')
  expect(subject.engine.blocking.groupKeyCount).toBe(0)
  expect(subject.engine.table.byName.get('xreadgroup')).toMatchObject({calls: 3, failedCalls: 3})
})

test('the consumers of a stream that is deleted are told in steps, and an element does not wait for them', () => {
  const subject = new TestEngine()
  const {engine, host} = subject
  const readers = consumers(subject, 'g', 1000)
  const taker = waiting(subject, 'blpop', 'q', 0)
  subject.run('del', 's')
  subject.run('rpush', 'q', 'job')
  expect(engine.work(1000)).toBe(true)
  expect(host.answers.size).toBeLessThan(300)
  expect(engine.blocking.count).toBeGreaterThan(700)
  expect(host.answers.has(taker.session)).toBe(true)
  engine.disconnect(readers.pop()!.session)
  subject.settle()
  expect(host.answers.size).toBe(1000)
  expect(JSON.stringify(answer(subject, readers.at(-1)!))).toContain('NOGROUP')
})

test('readers whose time is over at once are told in steps', () => {
  const subject = new TestEngine()
  for (let i = 0; i < 1000; i++) waiting(subject, 'XREAD', 'BLOCK', 50, 'STREAMS', 's', '$')
  subject.engine.tick(subject.now + 100)
  expect(subject.engine.work(1000)).toBe(true)
  expect(subject.host.answers.size).toBeLessThan(300)
  subject.settle()
  expect(subject.host.answers.size).toBe(1000)
})
