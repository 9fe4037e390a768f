/** The simulator's own faults and checks. A fault that never varies, or a check that cannot fail, hides bugs. */
import {expect, test, vi} from 'vitest'
import {Simulation} from '../../../src/verify/sim/simulation.ts'

const SMALL = {seed: 1, nodes: 3, replicas: 1, kinds: ['register'], clients: 1} as const

test('partitions separate different groups of nodes', () => {
  const cuts = new Set<string>()
  const trace = (line: string): void => void (line.includes('fault: cut') && cuts.add(line.split('fault: ')[1]!))
  expect(new Simulation({...SMALL, seconds: 20, faults: ['partition'], trace}).run().violations).toEqual([])
  expect(cuts.size).toBeGreaterThan(1)
})

test('a reply that waits for ever is a violation', () => {
  const sim = new Simulation({...SMALL, seconds: 0, faults: []})
  sim.beginAll()
  sim.advance(2_100)
  sim.heal()
  expect(sim.violations).toEqual([])
  vi.spyOn(sim.running()[0]!.cluster.gate, 'waitingCount', 'get').mockReturnValue(1)
  sim.finish()
  expect(sim.violations).toEqual([expect.stringContaining('replies wait')])
})
