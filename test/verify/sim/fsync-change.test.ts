/**
 * The mode of the disks changes again and again, among faults that a cluster without disks survives: every log takes
 * what it is given, and gives back what its node holds.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {FSYNC_MODES} from '../../../src/base/fsync-mode.ts'
import {Prng} from '../../../src/base/prng.ts'
import {Simulation} from '../../../src/verify/sim/simulation.ts'

const SECONDS = 12
const FAULTS = ['move', 'join', 'leave', 'pause', 'partition', 'slow', 'stall', 'slow-disk', 'broken-disk']

test.each(Array.from({length: 24}, (_, i) => i + 1))('seed %i', (seed) => {
  const shape = {nodes: 3 + (seed % 3), replicas: 1 + (seed % 2), ballast: 20, workBudget: 50}
  const sim = new Simulation({seed, seconds: SECONDS, fsync: 'everysec', faults: FAULTS, ...shape})
  const random = new Prng(seed)
  const seen = new Set<string | undefined>()
  const change = (): void => {
    const mode = sim.schedule.now < SECONDS * 1000 ? FSYNC_MODES[random.below(FSYNC_MODES.length)]! : 'everysec'
    const leader = sim.running().find(({cluster, isPaused}) => cluster.leader !== null && !isPaused)
    leader?.cluster.propose({type: 'fsync', mode})
    seen.add(sim.newestMap()?.syncMode)
    sim.schedule.after(random.below(400), change)
  }
  sim.schedule.after(1_000, change)
  expect(sim.run().violations).toEqual([])
  expect(seen).toEqual(new Set(FSYNC_MODES))
})
