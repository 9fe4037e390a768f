import {expect, test} from 'vitest'
import {damageOfBroadcasts, damageOfCounts, damageOfJobs} from './counters.ts'

test.each<[string, string[], number, number]>([
  ['each call counts once', ['0 1', '1 2', '2 3'], 0, 0],
  ['a failed call has counted', ['0 1', '2 3'], 0, 0],
  ['a failed call has not counted', ['0 1', '2 2'], 0, 0],
  ['the counter falls back', ['0 1', '1 2', '2 3', '3 2'], 2, 0],
  ['a call counts twice', ['0 1', '1 3', '2 4'], 0, 1],
  ['a failed call counts twice', ['0 1', '2 4'], 0, 1],
])('counts: %s', (_, lines, lost, doubled) => {
  expect(damageOfCounts(lines)).toEqual({lost, doubled})
})

test('a broadcast can be lost only after the receiver has begun to listen', () => {
  expect(damageOfBroadcasts(['0', '1', '2', '3'], ['1', '3', '3'])).toEqual({lost: 1, doubled: 1})
  expect(damageOfBroadcasts(['0', '1'], [])).toEqual({lost: 2, doubled: 0})
})

test('only an acknowledged job can be lost, and any job can be doubled', () => {
  expect(damageOfJobs(['0', '1', '3'], ['0', '0', '2', '2', '3'])).toEqual({lost: 1, doubled: 2})
})
