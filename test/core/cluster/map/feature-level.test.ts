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

test('an offline upgrade passes over the old members, but only below level 9', () => {
  const offline = parseEntry(JSON.stringify({type: 'level', level: 10, isOffline: true}))!
  const [old, current] = [mapOf(8, 8), mapOf(9, 9)]
  mustApply(old, {type: 'level', level: 8}, offline)
  expect(old.level).toBe(10)
  mustApply(current, {type: 'level', level: 9})
  expect(current.apply(offline).error).toMatch(/reaches only feature level 9/)
})

test('a process does not know the entries of a later level', () => {
  const text = JSON.stringify({type: 'indexes', version: 0, token: '0000000a', removed: [], added: []})
  expect([parseEntry(text, 8), parseEntry(text, 9)?.type]).toEqual([null, 'indexes'])
})
