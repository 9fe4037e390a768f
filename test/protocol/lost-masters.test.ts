import {expect, test} from 'vitest'
import {BatchHeader} from '../../src/protocol/batch-header.ts'
import {LostMasters} from '../../src/protocol/lost-masters.ts'

/** The header's `spentEnd` and `mayRunOnceMore`, if its first position is 10. */
function marksOf(lost: LostMasters): [number, boolean] {
  const header = Object.assign(new BatchHeader(), {first: 10})
  lost.mark(header, 0)
  return [header.spentEnd, header.mayRunOnceMore]
}

test('the master may decide about a request only after its second loss', () => {
  const lost = new LostMasters()
  const marks = [1, 2, 3].map(() => {
    lost.add(2, 0)
    return marksOf(lost)
  })
  expect(marks).toEqual([
    [10, false],
    [12, true],
    [12, false],
  ])
})

test('the master learns how long ago the request was sent to the first master that it lost', () => {
  const [lost, header] = [new LostMasters(), new BatchHeader()]
  lost.add(1, 50)
  lost.answered(1)
  for (const sentAt of [100, 700]) lost.add(1, sentAt)
  lost.mark(header, 1_500)
  expect(header.waitedMs).toBe(1_400)
})

test('a request whose master was too busy never runs again', () => {
  const lost = new LostMasters()
  lost.add(2, 0, true)
  expect(marksOf(lost)).toEqual([12, false])
})

test('a later request does not inherit the losses of those that are answered', () => {
  const lost = new LostMasters()
  for (const count of [1, 2, 3]) lost.add(count, 0)
  expect(marksOf(lost)).toEqual([12, false])
  lost.answered(1)
  expect(marksOf(lost)).toEqual([11, true])
  lost.answered(1)
  expect([lost.isAnySpent, ...marksOf(lost)]).toEqual([false, 10, false])
})
