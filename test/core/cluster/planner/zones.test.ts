/**
 * The copies of a bucket lie in different zones, the load is as even as that permits, and then the planner rests.
 *
 * @module-tag release
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {zoneOf} from '../../../../src/base/zone.ts'
import {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import {checkMap} from '../../../../src/core/cluster/map/member-loss.ts'
import {describeBalance, plan, planMove} from '../../../../src/core/cluster/planner/planner.ts'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {seededRandom} from '../../../support/random.ts'
import {addCopies, ALL, CLUSTER_ID, completeAll, down, leaving, makeMember, mustApply, nodeId, up} from '../make.ts'
import {expectEnoughCopies, settle} from './settle.ts'
import {seeds} from '../../../support/scale.ts'
import type {Random} from '../../../support/random.ts'

const OPTIONS = {moving: 4000}

/** Nodes 0..n, each in the zone that its letter names; node 0 is master of everything. */
function makeZoned(zones: string, replicas = 1): ClusterMap {
  const map = new ClusterMap()
  const [first, ...others] = Array.from(zones, (zone, n) => ({...makeMember(n), zone}))
  mustApply(map, {type: 'genesis', clusterId: CLUSTER_ID, replicas, member: first!})
  for (const member of others) mustApply(map, {type: 'joined', member})
  return map
}

function zonesOf(map: ClusterMap, bucket: number): Set<string> {
  return new Set(map.copies(bucket).map((slot) => zoneOf(map.members[slot]!)))
}

/** Buckets with copies in fewer zones than there could be. */
function countTooClose(map: ClusterMap): number {
  const usable = map.members.filter((member) => member && map.isUsable(member.index))
  const possible = Math.min(map.wantedCopies(), new Set(usable.map((member) => zoneOf(member!))).size)
  return Array.from({length: BUCKET_COUNT}, (_, bucket) => zonesOf(map, bucket).size).filter((n) => n < possible).length
}

function expectRest(map: ClusterMap, random: Random, {moving} = OPTIONS): void {
  expect(settle(map, random, {moving, roundsMax: 500}).isDone).toBe(true)
  checkMap(map)
  expectEnoughCopies(map)
  expect(countTooClose(map)).toBe(0)
  expect(plan(map, OPTIONS)).toEqual([])
}

/** In thousands. */
const copiesOf = (map: ClusterMap): number[] => describeBalance(map).map(({copies}) => Math.round(copies / 100) / 10)

test.each([
  ['aabb', 1, [8.2, 8.2, 8.2, 8.2]],
  // Every bucket wants a copy in b, and there is one node.
  ['aaab', 1, [5.5, 5.5, 5.5, 16.4]],
  ['aabb', 2, [12.3, 12.3, 12.3, 12.3]],
  ['aabbcc', 2, [8.2, 8.2, 8.2, 8.2, 8.2, 8.2]],
  // Here evenness and the rule go together, but for some copies there is no direct way.
  ['abbccc', 1, [5.5, 5.5, 5.5, 5.5, 5.5, 5.5]],
  ['dabcacaccc', 1, [3.3, 3.3, 3.3, 3.3, 3.3, 3.3, 3.3, 3.3, 3.3, 3.3]],
])('nodes in the zones %s, %i replicas: apart, and as even as that permits', (zones, replicas, copies) => {
  const map = makeZoned(zones, replicas)
  expectRest(map, seededRandom(1))
  expect(copiesOf(map)).toEqual(copies)
  const mean = BUCKET_COUNT / zones.length
  for (const {masters} of describeBalance(map)) expect(Math.abs(masters - mean)).toBeLessThan(1)
})

test.each(seeds(1, 3))('after any joins and departures, copies end in different zones (seed %i)', (seed) => {
  const random = seededRandom(seed)
  const zones = Array.from({length: 8}, () => 'abcd'[random.below(4)]!).join('')
  const map = makeZoned(zones, 1 + random.below(2))
  const moving = 300 + random.below(8000)
  for (let i = 0; i < 6; i++) {
    settle(map, random, {moving, roundsMax: random.below(8)})
    const n = random.below(8)
    const member = map.member(nodeId(n))
    if (!member) map.apply({type: 'joined', member: {...makeMember(n), zone: zones[n]!}})
    else if (member.isDown) map.apply(up(n))
    else if (describeBalance(map).length > 4) map.apply(random.chance(0.5) ? down(n) : leaving(n))
  }
  expectRest(map, random, {moving})
})

test('a balanced map moves only the buckets whose copies share a zone', () => {
  const map = makeZoned('aabb')
  addCopies(map, '0-8191', 1)
  addCopies(map, '8192-16383', 2)
  mustApply(map, {type: 'balanced', revision: map.revision})
  const [entry, ...others] = plan(map, {moving: BUCKET_COUNT})
  expect(others).toEqual([])
  // Node 2 has some already.
  expect(entry).toEqual({type: 'assign', node: nodeId(3), buckets: '0-8191'})
  mustApply(map, entry!)
  completeAll(map)
  expect(plan(map, {moving: BUCKET_COUNT})).toEqual([{type: 'drop', node: nodeId(1), buckets: '0-8191'}])
})

test('a missing copy waits for a busy node of another zone, rather than lie beside the other', () => {
  const map = makeZoned('aab')
  mustApply(map, ...plan(map, {moving: 64}))
  expect(map.syncing.filter((slot) => slot === 2)).toHaveLength(64)
  expect(map.syncing.filter((slot) => slot === 1)).toHaveLength(0)
})

test('with one zone left copies lie beside each other, until another is back', () => {
  const random = seededRandom(1)
  const map = makeZoned('aab')
  expectRest(map, random)
  mustApply(map, down(2))
  expectRest(map, random)
  expect(zonesOf(map, 0)).toEqual(new Set(['a']))
  mustApply(map, up(2))
  expectRest(map, random)
  expect(zonesOf(map, 0)).toEqual(new Set(['a', 'b']))
})

test('a master that an operator moves stays there, and the other copy is that of the other zone', () => {
  const random = seededRandom(1)
  const map = makeZoned('aabb')
  expectRest(map, random)
  mustApply(map, ...planMove(map, [...Array(3000).keys()], nodeId(1)).entries)
  expectRest(map, random)
  expect(new Set(map.master.slice(0, 3000))).toEqual(new Set([1]))
})

test('members that name no zone are apart by their host', () => {
  const map = new ClusterMap()
  const member = (n: number, machine: number) => ({...makeMember(n), host: `10.0.0.${machine}`, port: 7000 + n})
  mustApply(map, {type: 'genesis', clusterId: CLUSTER_ID, replicas: 1, member: member(0, 1)})
  mustApply(map, {type: 'joined', member: member(1, 1)}, {type: 'joined', member: member(2, 2)})
  expect(plan(map, {moving: BUCKET_COUNT})).toEqual([{type: 'assign', node: nodeId(2), buckets: ALL}])
})
