/**
 * Seeds in which the buckets of the workload count as heavy: their copies outlast broken links and are placed by
 * weight, under every kind of fault.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {fsyncOf} from '../../../src/verify/sim/seed.ts'
import {Simulation} from '../../../src/verify/sim/simulation.ts'

class HeavySimulation extends Simulation {
  override begin(i: number, isFounder: boolean): void {
    super.begin(i, isFounder)
    this.nodes.get(i)!.cluster.master.weigher.heavyBytesMin = 256
  }
}

test.each(Array.from({length: 12}, (_, i) => i + 1))('seed %i', (seed) => {
  const shape = {nodes: 3 + (seed % 3), replicas: seed % 4 === 0 ? 2 : 1, fsync: fsyncOf(seed)}
  const sim = new HeavySimulation({seed, seconds: 15, ...shape, ballast: 20, workBudget: 8})
  expect(sim.run().violations).toEqual([])
  expect(sim.newestMap()!.weights.size).toBeGreaterThan(0)
})
