/** What the checker says of queues: right histories that look odd, and each kind of wrong one. */
import {describe, expect, test} from 'vitest'
import {Prng} from '../../../src/base/prng.ts'
import {QueueChecker} from '../../../src/verify/checker/online-queues.ts'
import {faultOf, failed} from './online.ts'
import {fuzzQueues} from './queue-fuzz.ts'
import type {Finding, Operation} from '../../../src/verify/checker/history.ts'
import type {Line} from './online.ts'

const queue = (...lines: readonly Line[]): string => faultOf('queue', ...lines)
const inOrder = {isInOrder: true}

describe('right', () => {
  test('a job is taken while its push is under way', () => {
    expect(queue(['push', 'v1', 1, 6], ['take', 'v1', 2, 5], ['take', null, 7, 8])).toBe('')
  })

  test('a push whose answer was lost is there, or not', () => {
    expect(queue(['push', 'v1', 1, Infinity], ['take', null, 2, 3], ['take', 'v1', 4, 5])).toBe('')
    expect(queue(['push', 'v1', 1, Infinity], ['read', [], 2, 3])).toBe('')
  })

  test('a take whose answer was lost has taken one job, and may be late', () => {
    const pushes: Line[] = [
      ['push', 'v1', 1, 2],
      ['push', 'v2', 3, 4],
    ]
    expect(queue(...pushes, ['take', null, 5, Infinity], ['read', ['v1', 'v2'], 6, 7], ['read', ['v1'], 8, 9])).toBe('')
  })

  test('an element that a lost reply had moved appears in the list of its worker', () => {
    expect(queue(['push', 'v1', 1, 2], ['take', null, 3, Infinity], ['read', [], 4, 5], ['keep', 'v1', 6, 7])).toBe('')
    expect(queue(['push', 'v1', 1, 2], ['take', null, 3, Infinity], ['keep', 'v1', 6, 7])).toBe('')
  })

  test('pushes that overlap come in any order', () => {
    const pushes: Line[] = [
      ['push', 'v1', 1, 4, inOrder],
      ['push', 'v2', 2, 3, inOrder],
    ]
    expect(queue(...pushes, ['read', ['v2', 'v1'], 5, 6], ['take', 'v2', 7, 8], ['take', 'v1', 9, 10])).toBe('')
  })
})

describe('wrong', () => {
  test('a job is lost', () => {
    expect(queue(['push', 'v1', 1, 2], ['take', null, 3, 4])).toBe('v1 was not there: nobody has taken it')
    expect(queue(['push', 'v1', 1, 2], ['push', 'v2', 3, 4], ['read', ['v2'], 5, 6])).toContain('v1 was not there')
  })

  test('a lost answer excuses one job', () => {
    const pushes: Line[] = [
      ['push', 'v1', 1, 2],
      ['push', 'v2', 3, 4],
    ]
    expect(queue(...pushes, ['take', null, 5, Infinity], ['read', [], 6, 7])).toContain('v2 was not there')
  })

  test('a lost answer excuses no job that was gone before, or that came when its client was gone', () => {
    expect(queue(['push', 'v1', 1, 2], ['read', [], 3, 4], ['take', null, 5, Infinity])).toContain('v1 was not there')
    const left: Line = ['take', null, 1, Infinity, {goneAt: 2}]
    expect(queue(left, ['push', 'v1', 3, 4], ['read', [], 5, 6])).toContain('v1 was not there')
  })

  test('a job is taken twice', () => {
    expect(queue(['push', 'v1', 1, 2], ['take', 'v1', 3, 4], ['take', 'v1', 5, 6])).toBe('v1 was taken twice')
    expect(queue(['push', 'v1', 1, 2], ['take', 'v1', 3, 4], ['keep', 'v1', 5, 6])).toContain('another had taken it')
    expect(
      queue(['push', 'v1', 1, 2], ['take', null, 3, Infinity], ['read', [], 4, 5], ['take', 'v1', 6, 7]),
    ).toContain('taken only later')
  })

  test('a job comes back', () => {
    expect(queue(['push', 'v1', 1, 2], ['take', 'v1', 3, 4], ['read', ['v1'], 5, 6])).toContain('there again')
  })

  test('a job is there that nobody pushed, or whose push failed', () => {
    expect(queue(['take', 'v1', 1, 2])).toContain('nobody had pushed')
    expect(queue(['push', 'v1', 1, 2, failed], ['take', 'v1', 3, 4])).toContain('push had failed')
    expect(queue(['take', 'v1', 1, 2], ['push', 'v1', 3, 4])).toContain('before its push began')
  })

  test('the order is another one', () => {
    const pushes: Line[] = [
      ['push', 'v1', 1, 2, inOrder],
      ['push', 'v2', 3, 4, inOrder],
    ]
    expect(queue(...pushes, ['take', 'v2', 5, 6], ['take', 'v1', 7, 8])).toContain('v1 was passed over')
    expect(queue(...pushes, ['read', ['v2', 'v1'], 5, 6])).toContain('v1 comes after v2')
  })

  test('a job is gone from the list to which it had been moved', () => {
    expect(queue(['push', 'v1', 1, 2], ['take', 'v1', 3, 4], ['miss', 'v1', 5, 6])).toContain('had been moved')
  })
})

test('no right history is called wrong, and hardly a wrong one passes: tried against every order', () => {
  const {good, bad, missed, falseAlarms} = fuzzQueues(20_000, 7)
  expect(falseAlarms).toEqual([])
  expect(good).toBeGreaterThan(10_000)
  expect(bad).toBeGreaterThan(500)
  expect(missed).toBeLessThan(0.03 * bad)
})

test('a long queue is judged in linear time, and forgotten', {tags: ['release']}, () => {
  const findings: Finding[] = []
  const checker = new QueueChecker((finding) => findings.push(finding))
  const random = new Prng(1)
  let at = 0
  let taken = 0
  let pushed = 0
  const take = (kind: Operation['kind'], value: string | null): void => {
    const operation = {rule: 'queue', key: 'q', kind, value, start: ++at, end: ++at, hasFailed: false} as const
    checker.take({...operation, isInOrder: true})
  }
  const began = performance.now()
  for (let i = 0; i < 300_000; i++) {
    if (i < 50_000 || random.below(2) === 0) take('push', `v${pushed++}`)
    else take('take', `v${taken++}`)
    if (i % 1_000 === 0) checker.sweep(at)
  }
  checker.sweep(Infinity)
  expect(findings).toEqual([])
  expect(checker.held).toBe(pushed - taken)
  expect(performance.now() - began).toBeLessThan(20_000)
})

test('a refused push is forgotten, and its job still must not appear', () => {
  const findings: Finding[] = []
  const checker = new QueueChecker((finding) => findings.push(finding))
  checker.take({rule: 'queue', key: 'q', kind: 'push', value: 'v1', start: 1, end: 2, hasFailed: true})
  checker.sweep(3)
  expect(checker.held).toBe(0)
  checker.take({rule: 'queue', key: 'q', kind: 'take', value: 'v1', start: 3, end: 4, hasFailed: false})
  checker.sweep(Infinity)
  expect(findings.map(({reason}) => reason)).toEqual([expect.stringContaining('saw v1, which nobody had pushed')])
})

test('lost and doubled jobs are counted beyond the first finding; a job that comes back is not lost', () => {
  const findings: Finding[] = []
  const checker = new QueueChecker((finding) => findings.push(finding))
  let at = 0
  const note = (kind: Operation['kind'], ...values: readonly Operation['value'][]): void => {
    for (const value of values)
      checker.take({rule: 'queue', key: 'q', kind, value, start: ++at, end: ++at, hasFailed: false})
    checker.sweep(at + 1)
  }
  note('push', 'v1', 'v2', 'v3', 'v4', 'v5')
  note('take', 'v1', 'v1', null)
  expect(checker.counts).toMatchObject({taken: 1, lost: 4, doubled: 1})
  note('take', 'v2')
  note('read', ...Array.from({length: 10}, () => ['v1', 'v3']))
  expect(checker.counts).toMatchObject({taken: 2, lost: 2, doubled: 1})
  note('take', 'v1', null)
  expect(checker.counts).toEqual({pushed: 5, taken: 2, excused: 0, lost: 3, doubled: 2})
  expect(findings).toHaveLength(1)
})
