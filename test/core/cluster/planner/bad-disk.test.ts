/**
 * A member whose disk fails is relieved of its buckets as long as there is one with a disk that works, and stays a
 * member.
 */
import {expect, test} from 'vitest'
import {makeIncarnation} from '../../../../src/base/feature-level.ts'
import {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import {plan} from '../../../../src/core/cluster/planner/planner.ts'
import {CLUSTER_ID, makeMember, mustApply, nodeId} from '../make.ts'
import type {MapEntry} from '../../../../src/core/cluster/map/entry.ts'
import type {MemberInfo} from '../../../../src/core/cluster/map/member.ts'

function member(n: number, life = 1): MemberInfo {
  return {...makeMember(n), incarnation: makeIncarnation(`${n}${life}`.padEnd(16, '0'))}
}

function disk(n: number, isBad: boolean): MapEntry {
  return {type: 'disk', node: nodeId(n), incarnation: member(n).incarnation, isBad}
}

function mapOf(count: number, level = 3): ClusterMap {
  const map = new ClusterMap()
  mustApply(map, {type: 'genesis', clusterId: CLUSTER_ID, replicas: 1, member: member(0), level})
  for (let n = 1; n < count; n++) mustApply(map, {type: 'joined', member: member(n)})
  return map
}

function usable(map: ClusterMap): number[] {
  return map.members.flatMap((_, slot) => (map.isUsable(slot) ? [slot] : []))
}

test('a node with a bad disk is usable only if no other disk works', () => {
  const map = mapOf(3)
  mustApply(map, disk(0, true))
  expect(map.apply(disk(0, true)).error).toBe('it is so already')
  expect([usable(map), map.wantedCopies()]).toEqual([[1, 2], 2])
  mustApply(map, disk(1, true))
  expect(usable(map)).toEqual([2])
  mustApply(map, disk(2, true))
  expect(usable(map)).toEqual([0, 1, 2])
  mustApply(map, disk(0, false))
  expect(usable(map)).toEqual([0])
})

test.each([
  {level: 9, bad: [0], last: 1},
  {level: 9, bad: [0, 1], last: 2},
  {level: 9, bad: [0, 1, 2], last: 0},
  // Nodes of 0.8 ignore disks in this choice, and all nodes must choose the same one.
  {level: 8, bad: [0], last: 0},
])('if all nodes leave at level $level and disks $bad fail, node $last keeps the data', ({level, bad, last}) => {
  const map = mapOf(3, level)
  for (const n of bad) mustApply(map, disk(n, true))
  for (const n of [0, 1, 2])
    mustApply(map, {type: 'leaving', node: nodeId(n), incarnation: member(n).incarnation, isLeaving: true})
  expect(usable(map)).toEqual([last])
})

test('snapshots keep it, and a new process begins without it', () => {
  const map = mapOf(2)
  expect(map.toSnapshot()).not.toContain('hasBadDisk')
  mustApply(map, disk(1, true))
  expect(usable(ClusterMap.fromSnapshot(map.toSnapshot()))).toEqual([0])
  mustApply(map, {type: 'joined', member: member(1, 2)})
  expect(usable(map)).toEqual([0, 1])
  expect(map.apply(disk(1, true)).error).toBe('no such member any more')
})

test('the planner gives its buckets to others, and does not remove it', () => {
  const map = mapOf(3)
  mustApply(map, disk(0, true))
  const types = plan(map, {moving: 100}).map(({type}) => type)
  expect(types).toContain('assign')
  expect(types).not.toContain('removed')
})
