import {expect, test, vi} from 'vitest'
import {DeliveryRounds} from '../../../../src/core/routing/entry/delivery-rounds.ts'

function setUp(): {rounds: DeliveryRounds; ends: (() => void)[]} {
  const ends: (() => void)[] = []
  return {ends, rounds: new DeliveryRounds((done) => ends.push(done))}
}

test('clients that arrive together share one round, and do not wait once it has ended', () => {
  const {rounds, ends} = setUp()
  const [arrival, wake] = [rounds.nextNumber, vi.fn()]
  for (let i = 0; i < 100; i++) expect(rounds.waitsFor(arrival, wake)).toBe(true)
  expect(wake).not.toHaveBeenCalled()
  ends[0]!()
  expect(rounds.waitsFor(arrival, wake)).toBe(false)
  expect(wake).toHaveBeenCalledTimes(100)
  expect(ends).toHaveLength(1)
})

test('a round does not cover a client that arrived after it began', () => {
  const {rounds, ends} = setUp()
  rounds.waitsFor(rounds.nextNumber, () => undefined)
  const [arrival, wake] = [rounds.nextNumber, vi.fn()]
  expect(rounds.waitsFor(arrival, wake)).toBe(true)
  ends[0]!()
  expect(rounds.waitsFor(arrival, wake)).toBe(true)
  expect(wake).not.toHaveBeenCalled()
  ends[1]!()
  expect(wake).toHaveBeenCalledTimes(2)
})
