/** Timeouts count only the time in which this node was running, and are longer for a busy peer. */
import {expect, test} from 'vitest'
import {DATABASE_PATIENCE_MS, BUSY_MS_MAX} from '../../../../src/constants.ts'
import {Stalls} from '../../../../src/core/cluster/peer/stalls.ts'
import {down, incarnation, makeMap, mustApply, nodeId} from '../make.ts'

function run(stalls: Stalls, from: number, to: number): void {
  for (let now = from; now <= to; now += 25) stalls.tick(now)
}

test('without a stall, a timeout is measured in real time', () => {
  const stalls = new Stalls(0)
  run(stalls, 0, 3_000)
  expect(stalls.ago(1_000, 3_010)).toBe(2_010)
})

test('a stall is discounted before the next tick, after it, and only while it is within the timeout', () => {
  const stalls = new Stalls(0)
  run(stalls, 0, 2_000)
  expect(stalls.ago(1_000, 5_000)).toBe(1_100)
  run(stalls, 5_000, 5_500)
  expect(stalls.ago(1_000, 5_500)).toBe(1_600)
  run(stalls, 5_500, 6_500)
  expect(stalls.ago(1_000, 6_500)).toBe(5_500)
})

test('a node whose every turn is slow still times out', () => {
  const stalls = new Stalls(0)
  for (let now = 0; now <= 20_000; now += 500) stalls.tick(now)
  expect(stalls.ago(1_000, 20_000)).toBeGreaterThanOrEqual(14_500)
})

test('notices count only from the process that the map has, and while it is up', () => {
  const stalls = new Stalls(0)
  const map = makeMap(3)
  expect(stalls.noticed(map, nodeId(1), incarnation(2), 0)).toBe(false)
  expect(stalls.noticed(map, nodeId(7), incarnation(1), 0)).toBe(false)
  mustApply(map, down(2))
  expect(stalls.noticed(map, nodeId(2), incarnation(1), 0)).toBe(false)
  expect([1, 2].some((start) => stalls.isBusy(incarnation(start), 0))).toBe(false)
  expect(stalls.noticed(map, nodeId(1), incarnation(1), 0)).toBe(true)
  expect(stalls.isBusy(incarnation(1), 0)).toBe(true)
  run(stalls, 0, 600)
  expect(stalls.isBusy(incarnation(1), 600)).toBe(false)
})

test('clients of databases wait 10 s longer while a peer is busy', () => {
  const stalls = new Stalls(0)
  const map = makeMap(3)
  let now = 0
  for (; !stalls.hasWaitedTooLong(0, now) && now < 60_000; now += 100) {
    stalls.tick(now)
    stalls.noticed(map, nodeId(1), incarnation(1), now)
  }
  expect(now).toBe(DATABASE_PATIENCE_MS + BUSY_MS_MAX + 100)
})
