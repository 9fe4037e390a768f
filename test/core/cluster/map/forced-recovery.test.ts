/** Members are given up for good: what the map makes of their buckets, and who still counts as one of the cluster. */
import {expect, test} from 'vitest'
import {makeIncarnation} from '../../../../src/base/feature-level.ts'
import {EPOCH_MAX} from '../../../../src/constants.ts'
import {ClusterMap, NO_NODE} from '../../../../src/core/cluster/map/cluster-map.ts'
import {GIVEN_UP, judgeNames, nameBetweenNodes, NO_PAST} from '../../../../src/core/cluster/map/lineage.ts'
import {checkMap} from '../../../../src/core/cluster/map/member-loss.ts'
import {addCopies, ALL, CLUSTER_ID, makeMap, makeMember, moveMaster, mustApply, nodeId} from '../make.ts'
import {EPOCH_LEAP} from '../../../../src/core/cluster/map/forced-recovery.ts'
import type {MapEntry} from '../../../../src/core/cluster/map/entry.ts'

const givenUp = (nodes: readonly number[], older: Record<number, string> = {}, mark = '0badcafe'): MapEntry => ({
  type: 'given-up',
  nodes: nodes.map(nodeId),
  older: Object.entries(older).map(([n, buckets]) => ({node: nodeId(Number(n)), buckets})),
  mark,
})

function level3(count: number): ClusterMap {
  const map = makeMap(count, 2)
  map.level = 3
  return map
}

test('survivors go on with what they have in sync, then with older copies; the rest is lost, and no epoch comes twice', () => {
  const map = level3(4)
  addCopies(map, '0-99', 3)
  addCopies(map, '50-99', 2)
  moveMaster(map, '60-70', 1 + 2)
  const before = [...map.epoch]
  mustApply(map, givenUp([0, 1], {2: '200-299', 3: '250-260'}))
  checkMap(map)
  expect([map.copies(0), map.copies(50), map.copies(60)]).toEqual([[3], expect.any(Array), [3, 2]])
  expect([map.copies(200), map.copies(250), map.master[300]]).toEqual([[2], [2, 3], NO_NODE])
  expect([...map.epoch].every((epoch, bucket) => epoch >= before[bucket]! + EPOCH_LEAP)).toBe(true)
  expect([map.members[0], map.members[1], map.members[2]!.id]).toEqual([null, null, nodeId(2)])
  const back = {...makeMember(1), incarnation: makeIncarnation('b'.repeat(16))}
  expect(map.apply({type: 'joined', member: back}).error).toBe(GIVEN_UP)
  const copy = ClusterMap.fromSnapshot(map.toSnapshot())
  expect([copy.marks, copy.givenUp]).toEqual([['0badcafe'], [nodeId(0), nodeId(1)]])
})

test('it is refused where it makes no sense, and below its feature level', () => {
  expect(makeMap(2).apply(givenUp([1])).error).toMatch(/feature level 3/)
  const map = level3(2)
  expect(map.apply(givenUp([5])).error).toBe('no such member')
  expect(map.apply(givenUp([0, 1])).error).toBe('no node would be left')
  map.epoch.fill(EPOCH_MAX - EPOCH_LEAP)
  expect(map.apply(givenUp([1])).error).toBe('it was done too often')
  expect(map.copies(0)).toEqual([0])
  expect(ALL).toBe('0-16383')
})

test('a cluster that was recovered knows its own, of before and after, and no other', () => {
  const once = {marks: ['aaaaaaaa'], givenUp: []}
  const twice = {marks: ['aaaaaaaa', 'bbbbbbbb'], givenUp: []}
  const other = {marks: ['cccccccc'], givenUp: []}
  const name = (past: typeof once): string => nameBetweenNodes(CLUSTER_ID, past)
  expect([nameBetweenNodes(CLUSTER_ID, NO_PAST), nameBetweenNodes('', once)]).toEqual([CLUSTER_ID, ''])
  const judge = (a: typeof once, b: typeof once): readonly boolean[] =>
    [judgeNames(name(a), name(b), a), judgeNames(name(b), name(a), b)].map((reason) => reason === null)
  const none = {marks: [], givenUp: []}
  expect([judge(none, twice), judge(once, twice), judge(twice, twice), judge(once, none)]).toEqual(
    Array.from({length: 4}, () => [true, true]),
  )
  expect(judge(once, other)).toEqual([false, false])
  expect(judge(twice, other)).toContain(false)
  expect(judgeNames('d'.repeat(40), name(once), NO_PAST)).toMatch(/two clusters/)
})
