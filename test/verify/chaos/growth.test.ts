/** Which curves of a process count as steady growth. */
import {expect, test} from 'vitest'
import {growthChecks} from '../../../src/verify/chaos/run/growth.ts'
import type {Check, Usage} from '../../../src/verify/chaos/run-record.ts'

const MINUTE_MS = 60_000

/** `sittings`: their minutes. */
function judged(curve: (minute: number) => Partial<Usage>, ...sittings: number[]): Check | undefined {
  const before = (i: number): number => sittings.slice(0, i).reduce((sum, one) => sum + one, 0)
  const usage = Array.from({length: before(sittings.length)}, (_, minute) => ({
    ...{name: 'n1', atMs: minute * MINUTE_MS, memoryMb: 150, diskMb: 40, files: 50},
    ...curve(minute),
  }))
  const spans = sittings.map((minutes, i) => ({beganMs: before(i) * MINUTE_MS, workedMs: minutes * MINUTE_MS}))
  return growthChecks({usage, sittings: spans})[0]
}

test.each([
  ['memory', (minute: number) => ({memoryMb: 150 + minute}), 'n1: memory 175 to 255 MB'],
  ['a disk under a saw', (minute: number) => ({diskMb: minute + 10 * (minute % 10)}), 'n1: disk 52 to 132 MB'],
  ['open files', (minute: number) => ({files: 50 + (minute >> 1)}), 'n1: open files 62 to 102'],
])('a leak is flagged: %s', (_, curve, detail) => {
  expect(judged(curve, 120)).toMatchObject({result: 'ok', isGrowing: true, detail})
})

test.each([
  ['a warm-up', (minute: number) => ({memoryMb: Math.min(800, 150 + 40 * minute)})],
  ['a log that is rewritten', (minute: number) => ({diskMb: 40 + 5 * (minute % 25)})],
  ['one step', (minute: number) => ({memoryMb: minute < 70 ? 150 : 300})],
  ['a few MB', (minute: number) => ({memoryMb: 150 + minute / 10})],
])('no leak: %s', (_, curve) => {
  expect(judged(curve, 120)).toEqual({what: expect.any(String), result: 'ok', detail: 'n1'})
})

test('a leak that each sitting begins anew is flagged, and so is one that only all sittings show', () => {
  expect(judged((minute) => ({memoryMb: 150 + 2 * (minute % 60)}), 60, 60, 60)?.isGrowing).toBe(true)
  expect(judged((minute) => ({diskMb: 40 + minute}), 20, 20, 20, 20)?.isGrowing).toBe(true)
})

test('a short run claims nothing', () => {
  expect(judged((minute) => ({memoryMb: 150 + 50 * minute}), 20)).toBeUndefined()
})
