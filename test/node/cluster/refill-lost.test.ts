import {expect, test} from 'vitest'
import {NO_NODE} from '../../../src/core/cluster/map/layout.ts'
import {refillLost} from '../../../src/node/cluster/refill-lost.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import {makeMap, makeMember, mustApply} from '../../core/cluster/make.ts'
import {TestEngine} from '../../core/support.ts'
import type {Cluster} from '../../../src/core/cluster/cluster.ts'
import type {MapEntry} from '../../../src/core/cluster/map/entry.ts'

test('a bucket that is lost after the node has dropped its loaded keys stays lost, and does not begin empty', async () => {
  const map = makeMap(2)
  const lose = (bucket: number): void => map.setCopies(bucket, NO_NODE, [])
  lose(1)
  const propose = (entry: MapEntry): void => {
    mustApply(map, entry)
    if (map.master[2] === 0) lose(2)
  }
  const replica = {dropLoaded: () => undefined, isLoading: false}
  const node = {self: makeMember(1), selfIndex: 1, isAdmitted: true, bucketRoles: {isFounder: false}}
  const brought = {has: () => true, mayRestore: () => true, isNamed: true, placed: async () => undefined}
  const wanted = {brought, acceptsLoss: true, engine: new TestEngine().engine, isOver: () => false}
  await refillLost({...node, map, replica, propose} as unknown as Cluster, wanted, SILENT_LOG)
  expect([...map.master.subarray(0, 3)]).toEqual([0, 1, NO_NODE])
})
