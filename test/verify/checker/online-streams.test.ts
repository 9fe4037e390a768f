/** What the checker says of streams and their groups: right histories that look odd, and each kind of wrong one. */
import {expect, test} from 'vitest'
import {OnlineChecker} from '../../../src/verify/checker/online-checker.ts'
import {faultOf, failed, make, type Line} from './online.ts'
import type {Operation} from '../../../src/verify/checker/history.ts'

/** An operation without its stamps; `more` may give it others. */
type Step = readonly [kind: Operation['kind'], value: Operation['value'], more: Partial<Operation>]
type More = Step[2]

const lost = {end: Infinity}
/** It is under way while all that follow are. */
const slow = {end: 1_000}
const items = (numbers: readonly number[]): string[] => numbers.map((n) => `${n}-0=v${n}`)
const add = (n: number, more?: More): Step => ['add', `v${n}`, {id: `${n}-0`, ...more}]
const trim = (n: number, more?: More): Step => ['trim', null, {id: `${n}-0`, ...more}]
const read = (numbers: number[], more: More = {}): Step => ['read', items(numbers), more]
const deliver = (numbers: number[], more?: More): Step => ['deliver', items(numbers), {group: 'g', client: 1, ...more}]
const claim = (numbers: number[], more?: More): Step => ['claim', items(numbers), {group: 'g', client: 2, ...more}]
const pending = (numbers: number[], consumer = 1): Step => [
  'pending',
  numbers.map((n) => `${n}-0=${consumer}`),
  {group: 'g'},
]
const ack = (n: number, count: number | null = 1, more?: More): Step => [
  'ack',
  count,
  {group: 'g', id: `${n}-0`, ...more},
]
const GIVEN = [add(1), deliver([1])]

function inTurn(steps: readonly Step[], from = 0): Line[] {
  return steps.map(([kind, value, more], i) => [kind, value, from + 2 * i, from + 2 * i + 1, more])
}

test.each<[string, Step[]]>([
  ['the whole way', [...GIVEN, pending([1]), claim([1]), pending([1], 2), ack(1), ack(1, 0), claim([]), read([1])]],
  ['ids are numbers', [add(9), add(10), read([9, 10])]],
  ['adds that overlap', [add(2, slow), add(1), read([1]), read([1, 2])]],
  ['an unanswered add comes late', [add(2, lost), add(1), read([1]), read([1, 2])]],
  ['a read of a part', [add(1), add(2), add(3), read([2], {after: '1-0', upTo: '2-0'})]],
  ['each group gets it', [...GIVEN, deliver([1], {group: 'h'})]],
  ['a slow delivery', [add(1), add(2), deliver([1], {...slow, upTo: '1-0'}), pending([]), deliver([2])]],
  ['an unanswered delivery', [add(1), deliver([], lost), deliver([]), pending([1]), claim([1])]],
  ['an unanswered claim', [...GIVEN, claim([], lost), pending([1]), pending([1], 2)]],
  ['an unanswered ack', [...GIVEN, ack(1, null, lost), pending([1]), pending([])]],
  ['a claim of another entry', [...GIVEN, add(2), claim([], {id: '2-0'})]],
  ['an unanswered trim', [...GIVEN, add(2), trim(2, lost), read([1, 2]), read([2]), claim([])]],
])('right: %s', (_, steps) => {
  expect(faultOf('stream', ...inTurn(steps))).toBe('')
  expect(faultOf('stream', ...inTurn(steps).reverse())).toBe('')
})

test.each<[string, Step[]]>([
  ['1-0 is lost', [add(1), read([])]],
  ['1-0 is lost', [add(1, lost), read([1]), read([])]],
  ['1-0 is lost', [add(1, slow), add(2), read([2])]],
  ['1-0 is lost', [add(1), add(2), read([2]), trim(2)]],
  ['2-0 is lost', [add(1), add(2), trim(2), read([])]],
  ['ids fall', [add(2), add(1)]],
  ['ids fall', [add(2), add(1, lost), read([1, 2])]],
  ['two entries got the id', [add(1), add(2, {id: '1-0'})]],
  ['out of order', [add(1), add(2), read([2, 1])]],
  ['no client had added', [add(1, failed), read([1])]],
  ['no client had added', [read([1]), add(1)]],
  ['though it was trimmed', [add(1), add(2), trim(2), read([1, 2])]],
  ['delivered twice', [...GIVEN, ack(1), deliver([1])]],
  ['passed over', [add(1), add(2), deliver([2])]],
  ['passed over', [add(1), deliver([]), deliver([], lost)]],
  ['pending before its delivery', [add(1), claim([1])]],
  ['neither pending nor acknowledged', [...GIVEN, pending([]), ack(1)]],
  ['neither pending nor acknowledged', [...GIVEN, claim([], {id: '1-0'})]],
  ['neither pending nor acknowledged', [...GIVEN, ack(1, 0)]],
  ['neither pending nor acknowledged', [add(1), deliver([], lost), deliver([]), pending([])]],
  ['wrong consumer', [...GIVEN, claim([1]), pending([1], 1)]],
  ['pending again', [...GIVEN, ack(1), claim([1])]],
  ['pending again', [...GIVEN, ack(1, null, lost), pending([]), pending([1])]],
  ['acknowledged twice', [...GIVEN, ack(1), ack(1)]],
])('wrong: %s (%#)', (reason, steps) => {
  expect(faultOf('stream', ...inTurn(steps))).toContain(reason)
  expect(faultOf('stream', ...inTurn(steps).reverse())).toContain(reason)
})

test('trimmed entries are forgotten, and the others are still checked', () => {
  const checker = new OnlineChecker()
  let most = 0
  for (let n = 1; n <= 5_000; n++) {
    const steps = [add(n), deliver([n]), deliver([], lost), ack(n), trim(Math.max(1, n - 10))]
    for (const operation of make('stream', ...inTurn(steps, 100 * n))) checker.take(operation)
    checker.advance(100 * (n + 1))
    most = Math.max(most, checker.held)
  }
  expect(most).toBeLessThan(300)
  for (const operation of make('stream', ...inTurn([read([])], 1e6))) checker.take(operation)
  checker.finish()
  expect(checker.findings.map(({reason}) => reason)).toEqual(['4990-0 is lost: it was not in the stream'])
})
