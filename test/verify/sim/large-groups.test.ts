/**
 * Large groups in simulated clusters: the scenarios, and seeds in which nearly every group counts as large.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {runScenario} from '../../../src/verify/sim/scenario.ts'
import {fsyncOf} from '../../../src/verify/sim/seed.ts'
import {Simulation} from '../../../src/verify/sim/simulation.ts'
import {lowerThresholds} from '../../../src/verify/sim/thresholds.ts'
import {KINDS} from '../../../src/verify/workload/kinds.ts'
import {large, promotion} from './scenarios/large.scenario.ts'

test.each(large)('$name', (scenario) => {
  const {violations, steps} = runScenario(scenario)
  expect(violations, `after: ${steps.join(', ')}`).toEqual([])
})

test('the injected bug promote-half-applied is found', {tags: ['ci']}, () => {
  const {violations} = runScenario({...promotion, options: {injectedBugs: new Set(['promote-half-applied'])}})
  expect(violations.join()).toMatch(/HLEN gave :\d+/)
})

class PartsSimulation extends Simulation {
  override begin(i: number, isFounder: boolean): void {
    super.begin(i, isFounder)
    lowerThresholds(this.nodes.get(i)!, {largeBytes: 80, partBytes: 40, longValueBytes: 4})
  }
}

test.each(Array.from({length: 12}, (_, i) => i + 1))('seed %i', (seed) => {
  const log = ([undefined, 'async', 'sync'] as const)[seed % 3]
  const shape = {nodes: 3 + (seed % 3), replicas: seed % 4 === 0 ? 2 : 1, fsync: fsyncOf(seed), ...(log && {log})}
  // The keys of the ballast have the names of some queues, so a run has one or the other.
  const work = seed % 2 === 0 ? {ballast: 20} : {kinds: [...KINDS, 'queue', 'score', 'stream'] as const}
  const sim = new PartsSimulation({seed, seconds: 10, ...shape, ...work, workBudget: 8})
  expect(sim.run().violations).toEqual([])
  expect(sim.running().some(({cluster}) => cluster.links.all.some(({sideQueues}) => sideQueues.mark > 0))).toBe(true)
})
