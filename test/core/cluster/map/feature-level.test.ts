/** A cluster works at a level that all its members reach, and goes up only when it is told to. */
import {expect, test} from 'vitest'
import {FEATURE_LEVEL, levelOf, makeIncarnation} from '../../../../src/base/feature-level.ts'
import {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import {parseEntry} from '../../../../src/core/cluster/map/entry.ts'
import {CLUSTER_ID, makeMember, mustApply, nodeId} from '../make.ts'
import type {MemberInfo} from '../../../../src/core/cluster/map/member.ts'

/** A member whose process reaches this level. */
function member(n: number, level: number, life = 1): MemberInfo {
  return {...makeMember(n), incarnation: makeIncarnation(`${n}${life}`.padEnd(16, '0'), level)}
}

function mapOf(...levels: number[]): ClusterMap {
  const map = new ClusterMap()
  mustApply(map, {type: 'genesis', clusterId: CLUSTER_ID, replicas: 1, member: member(0, levels[0]!)})
  levels.slice(1).forEach((level, i) => mustApply(map, {type: 'joined', member: member(i + 1, level)}))
  return map
}

test('an incarnation says how far its process can go; those of the first level say nothing', () => {
  expect(levelOf(makeIncarnation('00112233445566aa'))).toBe(FEATURE_LEVEL)
  expect(makeIncarnation('00112233445566aa', 1)).toBe('00112233445566aa')
  for (const old of ['00112233445566aa', '0000000a', 'ab'.repeat(20)]) expect(levelOf(old)).toBe(1)
})

test('the level rises once every member reaches it, one that is down included', () => {
  const map = mapOf(2, 1, 2)
  expect(map.level).toBe(1)
  expect(map.apply({type: 'level', level: 2}).error).toBe(`node ${nodeId(1)} reaches only feature level 1`)
  mustApply(map, {type: 'down', node: nodeId(1), incarnation: member(1, 1).incarnation})
  expect(map.apply({type: 'level', level: 2}).changed).toBe(false)
  mustApply(map, {type: 'joined', member: member(1, 2, 7)}, {type: 'level', level: 2})
  expect(map.level).toBe(2)
  expect(map.apply({type: 'level', level: 2}).error).toBe('it is so already')
  expect(map.apply({type: 'level', level: 3}).error).toMatch(/reaches only feature level 2/)
})

test('nobody who does not reach it gets in after that, not even a member as its older self', () => {
  const map = mapOf(2, 2)
  mustApply(map, {type: 'level', level: 2})
  for (const old of [member(1, 1, 5), member(7, 1)]) {
    const before = map.toSnapshot()
    expect(map.apply({type: 'joined', member: old}).error).toMatch(/at feature level 2, this kv reaches only 1/)
    expect(map.toSnapshot()).toBe(before)
  }
})

test('until it has risen, snapshots are what nodes of the first level expect; then they carry it', () => {
  const map = mapOf(2, 2)
  expect(Object.keys(JSON.parse(map.toSnapshot()) as object)).not.toContain('level')
  mustApply(map, {type: 'level', level: 2})
  expect(ClusterMap.fromSnapshot(map.toSnapshot()).level).toBe(2)
})

test('a process of the first level does not know the entry, and has the same map all the same while it is refused', () => {
  const text = JSON.stringify({type: 'level', level: 2})
  expect(parseEntry(text, 1)).toBeNull()
  const [old, current] = [mapOf(1, 2), mapOf(1, 2)]
  current.apply(parseEntry(text)!)
  expect(current.toSnapshot()).toBe(old.toSnapshot())
})
