/**
 * Wall clocks that somebody sets, or that differ: keys expire by them, no answer is wrong because of it, and nothing
 * else notices.
 *
 * @module-tag release
 */
import {describe, expect, test} from 'vitest'
import {Simulation} from '../../../src/verify/sim/simulation.ts'
import {WALL_CLOCKS} from '../../../src/verify/sim/world/wall-clocks.ts'

const SEEDS = 2

describe.each(WALL_CLOCKS)('%s:', (clocks) => {
  test('keys that expire are read as they were written, or not at all', () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const shape = {nodes: 3, replicas: 1, kinds: ['cell'], pace: 60, clients: 4} as const
      const sim = new Simulation({seed, seconds: 15, clocks, ...shape})
      const {violations, faults} = sim.run()
      expect(violations, `seed ${seed}`).toEqual([])
      expect((faults['clock-step'] ?? 0) > 0, `seed ${seed}`).toBe(clocks === 'forward' || clocks === 'back')
    }
  })
})
