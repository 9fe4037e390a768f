/**
 * Machines that sleep, so that the monotonic clock of their node stands still: who wakes answers nothing that is old.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {runSeed} from '../../../src/verify/sim/seed.ts'

const SEEDS = 3

test('no answer is stale, and every sleeper comes back', () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const {violations, faults} = runSeed(seed, {seconds: 15, faults: ['sleep']})
    expect(violations, `seed ${seed}`).toEqual([])
    expect(faults['sleep'], `seed ${seed}`).toBeGreaterThan(0)
  }
})
