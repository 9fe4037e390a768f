/** A master gives up on its clients only for the time in which it could have had a lease. */
import {expect, test} from 'vitest'
import {BUSY_MS_MAX, DATABASE_PATIENCE_MS} from '../../../src/constants.ts'
import {CutOffWatch} from '../../../src/core/cluster/cut-off.ts'
import {Stalls} from '../../../src/core/cluster/peer/stalls.ts'
import {incarnation, makeMap, nodeId} from './make.ts'
import type {Client} from '../../../src/core/cluster/clients.ts'
import type {Barrier} from '../../../src/core/cluster/replication/gate.ts'
import type {Roles} from '../../../src/core/cluster/replication/roles.ts'

const CLUSTER_CLIENT: Client = {database: -1, awaitedMessage: 0}
const STANDALONE_CLIENT: Client = {database: 0, awaitedMessage: 0}

/** A master whose lease ends at time 0, with a delayed reply for a client of each port. */
class Master {
  readonly stalls = new Stalls(0)
  readonly roles: Pick<Roles, 'isCutOff' | 'clusterRequests' | 'servingCount'> = {
    isCutOff: false,
    clusterRequests: 'run',
    servingCount: 1,
  }
  waiting = [CLUSTER_CLIENT, STANDALONE_CLIENT]
  readonly gate = {
    leaseUntil: 0,
    isLeaseIgnored: false,
    awaitsMessages: false,
    confirmedMessage: 0,
    abortWhere: (isMeant: (barrier: Barrier) => boolean): void => {
      this.waiting = this.waiting.filter((session) => !isMeant({session, needsLease: true} as Barrier))
    },
  }
  readonly #watch = new CutOffWatch()

  run(from: number, to = from): void {
    for (let now = from; now <= to; now += 25) {
      this.stalls.tick(now)
      this.#watch.tick({...this, now}, {wakePaused: () => undefined})
    }
  }
}

test('after a stall a master takes no new requests, but keeps the clients that wait for its lease', () => {
  const master = new Master()
  master.run(0)
  master.run(8_000)
  expect(master.roles).toMatchObject({isCutOff: true, clusterRequests: 'park'})
  expect(master.waiting).toHaveLength(2)
  master.run(8_000, 8_000 + DATABASE_PATIENCE_MS)
  expect([master.roles.clusterRequests, master.waiting]).toEqual(['refuse', []])
})

test('a node that gets its buckets before its first lease runs the requests of cluster clients', () => {
  const master = new Master()
  master.gate.leaseUntil = Number.NEGATIVE_INFINITY
  master.roles.servingCount = 0
  master.run(0, 60_000)
  master.roles.servingCount = 1
  master.run(60_000, 60_100)
  expect([master.roles.clusterRequests, master.waiting]).toEqual(['run', [CLUSTER_CLIENT]])
})

test('a master refuses no cluster client because its wall clock was set forward', () => {
  const master = new Master()
  master.gate.leaseUntil = 10_300
  master.run(0, 10_000)
  master.gate.leaseUntil -= 3_600_000
  master.run(10_025)
  expect(master.roles).toMatchObject({isCutOff: true, clusterRequests: 'run'})
  expect(master.waiting).toContain(CLUSTER_CLIENT)
})

test('a slow master keeps its clients if it has a lease between its ticks', () => {
  const master = new Master()
  for (let now = 0; now <= 60_000; now += 500) {
    master.gate.leaseUntil = now - 100
    master.run(now)
  }
  expect([master.roles.clusterRequests, master.waiting.length]).toEqual(['run', 2])
})

test('cluster clients wait longer while another node is busy', () => {
  const master = new Master()
  const map = makeMap(3)
  const strandedAt: number[] = []
  for (let now = 0; now <= 3_000 + BUSY_MS_MAX; now += 100) {
    master.stalls.noticed(map, nodeId(1), incarnation(1), now)
    master.run(now)
    if (master.roles.clusterRequests === 'refuse') strandedAt.push(now)
  }
  expect(strandedAt[0]).toBe(2_100 + BUSY_MS_MAX)
})
