/**
 * After all nodes were killed, the cluster waits for no lease once all of them are back. It still waits while one is
 * missing.
 */
import {describe, expect, test} from 'vitest'
import {ELECTION_TIMEOUT_MS, LEASE_MS_MAX} from '../../../src/constants.ts'
import {runScenario} from '../../../src/verify/sim/scenario.ts'
import type {SimulationOptions} from '../../../src/verify/sim/sim-cluster.ts'
import type {Script, Stage} from '../../../src/verify/sim/stage.ts'

/** A few entries of the Raft log, and the ticks between them. */
const RECOVERY_MS = 250

function run(options: Partial<SimulationOptions>, script: (stage: Stage) => Script): void {
  const all = {nodes: 3, fsync: 'everysec', clocks: 'exact', ...options} as const
  expect(runScenario({name: 'full restart', options: all, script}).violations).toEqual([])
}

function isServed(stage: Stage): boolean {
  const isReady = (bucket: number): boolean => stage.isServedWithout(bucket, [])
  return stage.sim.workload.buckets.every(isReady) && stage.sim.running().every(({cluster}) => cluster.hasLease)
}

function* restartAll(stage: Stage): Script {
  const restores = stage.sim.ids.map((_id, i) => stage.lose(i, 'kill'))
  for (const restore of restores) restore()
  yield stage.must('a leader is elected', () => stage.leader >= 0, 4 * ELECTION_TIMEOUT_MS)
  yield stage.must('all is served', () => isServed(stage), RECOVERY_MS)
}

describe('a restart of all nodes', () => {
  test('the cluster serves right after the election', () => run({}, restartAll))

  test.each([{fsync: 'always'}, {nodes: 6, replicas: 2}, {log: 'sync'}] as const)(
    'also with %o',
    {tags: ['release']},
    (options) => run(options, restartAll),
  )

  test('no node is declared down within a lease while a member may still hold one', {tags: ['release']}, () =>
    run({}, function* (stage) {
      stage.lose(0, 'cut')
      for (const restore of [1, 2].map((i) => stage.lose(i, 'kill'))) restore()
      yield stage.until('another leader is elected', () => stage.leader > 0)
      const electedAt = stage.now
      yield stage.until('the leader has caught up', () => stage.node(stage.leader).cluster.raft.hasCommittedInTerm)
      const {cluster} = stage.node(stage.leader)
      yield stage.until('a node is down', () => cluster.map.members.some((member) => member?.isDown))
      expect(stage.now - electedAt).toBeGreaterThan(LEASE_MS_MAX * 0.99)
    }),
  )
})
