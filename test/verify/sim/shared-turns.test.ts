/** Several inputs in one turn of a node's loop: a later one meets records that were neither sent nor written yet. */
import {describe, expect, test} from 'vitest'
import {keyBucket} from '../../../src/base/crc16.ts'
import {Simulation} from '../../../src/verify/sim/simulation.ts'
import {Stage} from '../../../src/verify/sim/stage.ts'
import type {FsyncMode} from '../../../src/base/fsync-mode.ts'
import type {Cluster} from '../../../src/core/cluster/cluster.ts'
import type {SimNode} from '../../../src/verify/sim/sim-node.ts'

const TURN_MS = 2

/** What the master of `bucket` hears. `peer` is the slot of its replica. */
type News = (cluster: Cluster, bucket: number, peer: number) => void

const nextEpoch = ({master}: Cluster, bucket: number): number => master.masterEpoch[bucket]! + 1

const NEWS: Readonly<Record<string, News>> = {
  'a new master begins to send it a snapshot'(cluster, bucket, peer) {
    const epoch = nextEpoch(cluster, bucket)
    cluster.replica.syncBegin(peer, {bucket, epoch, positionEpoch: epoch, seq: 1_000, index: cluster.appliedIndex})
  },
  'a new master finds it at the same position'(cluster, bucket, peer) {
    cluster.replica.agree(peer, cluster.replica.position(bucket, nextEpoch(cluster, bucket)))
  },
  'it is master again in a later epoch'(cluster, bucket) {
    cluster.map.epoch[bucket] = nextEpoch(cluster, bucket)
    cluster.bucketRoles.changed([bucket], 'snapshot')
  },
}

function keyIn(bucket: number): string {
  for (let i = 0; ; i++) {
    const key = Buffer.from(`key${i}`)
    if (keyBucket(key, 0, key.length) === bucket) return key.toString()
  }
}

function settled(fsync: FsyncMode): {sim: Simulation; master: SimNode; bucket: number; peer: number} {
  const sim = new Simulation({seed: 1, seconds: 1, nodes: 3, replicas: 1, buckets: 8, fsync, turnMs: TURN_MS})
  const stage = new Stage(sim)
  sim.beginAll()
  sim.advance(15_000, () => sim.schedule.events % 100 === 0 && stage.unsettled() === null)
  const {bucket, source, copies} = stage.cast()
  return {sim, master: stage.node(source), bucket, peer: stage.slot(copies[0]!)}
}

describe.each(['everysec', 'always'] as const)('with %s, a master journals a write before', (fsync) => {
  test.each(Object.entries(NEWS))('%s in the same turn', (_, news) => {
    const {sim, master, bucket, peer} = settled(fsync)
    const key = keyIn(bucket)
    const disk = master.ownDisk!
    let isOnDisk = false
    master.request([Buffer.from(`*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$5\r\nfresh\r\n`)], () => undefined)
    master.turn(() => {
      expect(disk.reload()(bucket)!.includes('fresh')).toBe(false)
      news(master.cluster, bucket, peer)
      isOnDisk = disk.reload()(bucket)!.includes('fresh')
    })
    // The simulated disk throws if an entry does not follow the one before it, as the real one does.
    sim.advance(TURN_MS + 1)
    expect(isOnDisk).toBe(true)
  })
})
