import {expect, test} from 'vitest'
import {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import {CLUSTER_ID, completeAll, makeMember, mustApply, nodeId} from '../make.ts'

test('a node that stops during a rebalance does not claim the masters that it was handing over', () => {
  const map = new ClusterMap()
  const members = [0, 1].map((n) => ({...makeMember(n), incarnation: `${String(n).repeat(16)}0008`}))
  mustApply(map, {type: 'genesis', clusterId: CLUSTER_ID, replicas: 1, member: members[0]!, level: 8})
  mustApply(map, {type: 'joined', member: members[1]!})
  mustApply(map, {type: 'assign', node: nodeId(1), buckets: '0-9'})
  completeAll(map)
  mustApply(map, {type: 'target', node: nodeId(1), buckets: '0-4'})
  const who = {node: nodeId(0), incarnation: members[0]!.incarnation}
  mustApply(map, {type: 'stopping', ...who, mode: 'restart', waitMs: 1_000, minCopies: 1})
  expect(map.member(nodeId(0))!.absence).toMatchObject({copies: '0-16383', masters: '5-16383'})
})
