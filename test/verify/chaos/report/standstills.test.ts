import {expect, test} from 'vitest'
import {standstills} from '../../../../src/verify/chaos/report/standstills.ts'
import type {Sample} from '../../../../src/verify/chaos/run-record.ts'

/** A character for each second: `x` has good replies. */
function samplesOf(seconds: string): Sample[] {
  const rest = {failed: 0, unknown: 0, p50Ms: 0, p99Ms: 0, maxMs: 0}
  return seconds.split('').map((mark, i) => ({atMs: 1000 * (i + 1), ok: Number(mark === 'x'), ...rest}))
}

test('seconds without a good reply are one standstill, also at the end of a sitting', () => {
  const record = {samples: samplesOf('xx......x..'), sittings: [{beganMs: 0, workedMs: 11_000}]}
  expect(standstills(record)).toEqual([
    {beganMs: 2000, endedMs: 8000},
    {beganMs: 9000, endedMs: 11_000},
  ])
})

test('the time before, between and after sittings does not count', () => {
  const sittings = [
    {beganMs: 2000, workedMs: 2000},
    {beganMs: 8000, workedMs: 3000},
  ]
  expect(standstills({samples: samplesOf('..xx.....xx...'), sittings})).toEqual([{beganMs: 8000, endedMs: 9000}])
})
