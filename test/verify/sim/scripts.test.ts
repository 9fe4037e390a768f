/**
 * Compare-and-set and transfers by script, through the simulator's faults: with disks, data logs, and two versions side
 * by side.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {runSeed} from '../../../src/verify/sim/seed.ts'

test.each([1, 3, 5, 10])('seed %i', (seed) => {
  expect(runSeed(seed, {seconds: 15, kinds: ['cas', 'transfer']}).violations).toEqual([])
})

test.each([2, 3, 4, 7])('long scripts and transactions, seed %i', (seed) => {
  expect(runSeed(seed, {seconds: 20, isLong: true}).violations).toEqual([])
})
