/** Streams with a backlog: COUNT is honoured, `~` trims by bytes too, and idle entries are claimed. */
import {expect, test} from 'vitest'
import {WAITING} from '../../../../src/core/execution/context.ts'
import {TestEngine} from '../../support.ts'
import type {Argument, Plain} from '../../support.ts'

function withGroup(entries: number): TestEngine {
  const subject = new TestEngine()
  subject.run('xgroup', 'create', 's', 'g', 0, 'mkstream')
  for (let i = 1; i <= entries; i++) subject.run('xadd', 's', i, 'f', 'v')
  return subject
}

function read(subject: TestEngine, consumer: string, ...rest: Argument[]): Plain[][] {
  return (subject.run('xreadgroup', 'group', 'g', consumer, ...rest) as [string, Plain[][]][] | null)?.[0]![1] ?? []
}

test('XREADGROUP and XAUTOCLAIM give as many entries as COUNT allows', () => {
  const subject = withGroup(5000)
  expect(read(subject, 'me', 'count', 2000, 'streams', 's', '>')).toHaveLength(2000)
  expect(read(subject, 'me', 'streams', 's', '>')).toHaveLength(3000)
  expect(read(subject, 'me', 'streams', 's', 0)).toHaveLength(5000)
  const [next, claimed] = subject.run('xautoclaim', 's', 'g', 'you', 0, 0, 'count', 4000) as [string, Plain[]]
  expect([next, claimed.length]).toEqual(['4001-0', 4000])
})

test.each([
  {sizes: [100], most: 55},
  {sizes: [1_500], most: 14},
  {sizes: [100_000], most: 11},
  {sizes: [1, 100_000], most: 13},
])('MAXLEN ~ 10 keeps at most $most entries of $sizes bytes', ({sizes, most}) => {
  const subject = new TestEngine()
  const lengths = Array.from({length: 220}, (_, i) => {
    subject.run('xadd', 's', 'maxlen', '~', 10, '*', 'body', 'x'.repeat(sizes[i % sizes.length]!))
    return subject.run('xlen', 's') as number
  })
  expect(Math.max(...lengths)).toBeLessThanOrEqual(most)
  expect(Math.min(...lengths.slice(10))).toBeGreaterThanOrEqual(10)
})

test('XTRIM ~ of large entries leaves less than a node, unless stream-node-max-bytes is 0', () => {
  const subject = new TestEngine()
  for (let i = 1; i <= 190; i++) subject.run('xadd', 's', i, 'body', 'x'.repeat(5000))
  subject.run('config', 'set', 'stream-node-max-bytes', 0)
  expect(subject.run('xtrim', 's', 'minid', '~', 51)).toBe(0)
  subject.run('config', 'set', 'stream-node-max-bytes', '4kb')
  expect(subject.run('xtrim', 's', 'maxlen', '~', 10)).toBe(180)
})

test('ACKED and DELREF trim a large stream', () => {
  const subject = withGroup(3000)
  read(subject, 'me', 'count', 2000, 'streams', 's', '>')
  subject.run('xack', 's', 'g', ...Array.from({length: 1500}, (_, i) => i + 1).filter((id) => id !== 1000))
  expect(subject.run('xtrim', 's', 'maxlen', 0, 'acked')).toBe(1499)
  expect((subject.run('xrange', 's', '-', '+', 'count', 2) as Plain[][]).map(([id]) => id)).toEqual([
    '1000-0',
    '1501-0',
  ])
  expect(subject.run('xtrim', 's', 'minid', 1901, 'delref')).toBe(401)
  expect(subject.run('xpending', 's', 'g')).toEqual([100, '1901-0', '2000-0', [['me', '100']]])
})

test('CLAIM gives the entries that have been idle longest, then new ones', () => {
  const subject = withGroup(5)
  read(subject, 'old', 'count', 3, 'streams', 's', '>')
  subject.run('xclaim', 's', 'g', 'old', 0, 2, 'idle', 5000, 'justid')
  subject.run('xclaim', 's', 'g', 'old', 0, 3, 'idle', 9000, 'justid')
  expect(read(subject, 'new', 'count', 3, 'claim', 1000, 'streams', 's', '>')).toEqual([
    ['3-0', ['f', 'v'], 9000, 1],
    ['2-0', ['f', 'v'], 5000, 1],
    ['4-0', ['f', 'v'], 0, 0],
  ])
  expect(subject.run('xpending', 's', 'g', 2, 2, 1)).toEqual([['2-0', 'new', 0, 2]])
})

test('a blocked CLAIM is answered when an entry has been idle for long enough, also one that came while it waited', () => {
  const subject = withGroup(0)
  const {engine, host} = subject
  const start = engine.now
  const blocked = (consumer: string, ...options: Argument[]): (() => boolean) => {
    const client = subject.connect()
    const {verdict} = client.send('xreadgroup', 'group', 'g', consumer, 'block', 0, ...options, 'streams', 's', '>')
    expect(verdict).toBe(WAITING)
    return () => host.answers.has(client.session)
  }
  const answered = [
    blocked('first'),
    blocked('plain'),
    blocked('patient', 'claim', 9000),
    blocked('claimer', 'claim', 1000),
  ]
  const at = (ms: number): boolean[] => {
    subject.advance(start + ms - subject.now)
    engine.work(1000)
    return answered.map((isAnswered) => isAnswered())
  }
  at(600)
  subject.run('xadd', 's', 1, 'f', 'v')
  expect(at(1500)).toEqual([true, false, false, false])
  expect(at(1600)).toEqual([true, false, false, true])
  expect(subject.run('xpending', 's', 'g', '-', '+', 1)).toEqual([['1-0', 'claimer', 0, 2]])
})
