/** Forwarding in the simulator. The ordinary seeds of simulation.test.ts run it under all faults. */
import {expect, test} from 'vitest'
import {runSeed} from '../../../src/verify/sim/seed.ts'

const STANDALONE = {isStandalone: true, isMixed: false} as const
/** Lost packets reset tunnels, some of them between a write and its reply. */
const RESETS = {...STANDALONE, seconds: 5, nodes: 3, buckets: 3, kinds: ['counter'], faults: ['loss']} as const

test('the simulator catches a forwarded write that is sent twice, and finds nothing without that bug', () => {
  const {violations} = runSeed(2, {...RESETS, injectedBugs: new Set(['forward-twice'])})
  expect(violations.join()).toMatch(/no more than \d+ increments can have happened/)
  const sound = runSeed(2, RESETS)
  expect(sound.violations).toEqual([])
  expect(sound.operations).toMatchObject({failed: 0, unknown: 0})
})

test('two runs of one seed with standalone clients are the same', {tags: ['release']}, () => {
  const options = {...STANDALONE, seconds: 10}
  expect(runSeed(8, options)).toEqual(runSeed(8, options))
})

test.each([2, 3])('moves cause standalone clients no error: seed %i', {tags: ['release']}, (seed) => {
  const moves = {...STANDALONE, seconds: 10, faults: ['move', 'join'], pace: 5, clients: 12}
  const {violations, operations, faults} = runSeed(seed, moves)
  expect(violations).toEqual([])
  expect(faults['move']).toBeGreaterThan(0)
  expect(operations).toMatchObject({failed: 0, unknown: 0})
})

test('a client of a node that has just started sends the keys of the spread database', {tags: ['release']}, () => {
  expect(runSeed(338, {seconds: 10, clients: 40, isLong: false}).violations).toEqual([])
})
