/** Many consumers wait for one stream: what that costs, and how it is counted. */
import {expect, test, vi} from 'vitest'
import {BlockedRequests} from '../../../../src/core/blocked-requests.ts'
import {TestEngine} from '../../support.ts'
import {answer, waiting} from '../waiting.ts'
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
