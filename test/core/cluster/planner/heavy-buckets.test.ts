/**
 * Heavy buckets are placed by their bytes, the others level the nodes out, and then the planner rests.
 *
 * @module-tag release
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {makeIncarnation} from '../../../../src/base/feature-level.ts'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import {parseEntry} from '../../../../src/core/cluster/map/entry.ts'
import {describeBalance, plan, planMove} from '../../../../src/core/cluster/planner/planner.ts'
import {seededRandom} from '../../../support/random.ts'
import {seeds} from '../../../support/scale.ts'
import {CLUSTER_ID, line, makeMember, mustApply, nodeId} from '../make.ts'
import {expectBalanced, expectEnoughCopies, settle, type Settled} from './settle.ts'
import {PLAN_SHARE_MIN} from '../../../../src/core/cluster/planner/node-weights.ts'

const OPTIONS = {moving: BUCKET_COUNT, roundsMax: 300}
const USUAL_BYTES = 1_000_000
const HUGE = 100_000
const LIFE = makeIncarnation('1'.repeat(16))

const member = (n: number, zone: string) => ({...makeMember(n), incarnation: LIFE, zone})

/** A node for each letter, in that zone; node 0 has everything. */
function makeCluster(zones: string, replicas: number, level = 5): ClusterMap {
  const map = new ClusterMap()
  mustApply(map, {type: 'genesis', clusterId: CLUSTER_ID, replicas, level, member: member(0, zones[0]!)})
  for (let n = 1; n < zones.length; n++) mustApply(map, {type: 'joined', member: member(n, zones[n]!)})
  return map
}

/** `weight`: in usual buckets. */
function weigh(map: ClusterMap, bucket: number, weight: number): void {
  const weights = [{bucket, bytes: weight * USUAL_BYTES, usualBytes: USUAL_BYTES}]
  mustApply(map, {type: 'weights', node: map.members[map.master[bucket]!]!.id, weights})
}

function rebalance(map: ClusterMap): Settled {
  map.apply({type: 'rebalance'})
  const settled = settle(map, seededRandom(1), OPTIONS)
  expect([settled.isDone, map.isBalancing]).toEqual([true, false])
  expectEnoughCopies(map)
  return settled
}

/** What each node has, in usual buckets. */
function loads(map: ClusterMap, what: 'copies' | 'masters'): number[] {
  const all = describeBalance(map).map((node) => node[what])
  for (const {bucket, bytes} of map.weights.values()) {
    for (const slot of what === 'copies' ? map.copies(bucket) : [map.master[bucket]!]) all[slot]! += bytes / USUAL_BYTES
  }
  return all
}

const spread = (numbers: readonly number[]): number => Math.max(...numbers) - Math.min(...numbers)

test('a weight moves nothing by itself; a rebalance levels bytes with small buckets, and numbers once it is gone', () => {
  const map = makeCluster('abcd', 1)
  rebalance(map)
  const before = line(map, 7)
  weigh(map, 7, 3_000)
  expect(plan(map, OPTIONS)).toEqual([])
  rebalance(map)
  expect(line(map, 7)).toBe(before)
  expect(spread(loads(map, 'copies'))).toBeLessThanOrEqual(2)
  expect(spread(loads(map, 'masters'))).toBeLessThanOrEqual(2)
  weigh(map, 7, 0)
  rebalance(map)
  expectBalanced(map)
})

test('heavy buckets stay together where small ones make up for them', () => {
  const map = makeCluster('ab', 0)
  for (const bucket of [0, 1, 2]) weigh(map, bucket, 2_000)
  rebalance(map)
  expect([0, 1, 2].map((bucket) => map.epoch[bucket])).toEqual([1, 1, 1])
  expect(spread(loads(map, 'copies'))).toBeLessThanOrEqual(2)
})

test('a node with one huge bucket keeps it, and a part of the others', () => {
  const map = makeCluster('abcd', 0)
  weigh(map, 0, HUGE)
  rebalance(map)
  expect(map.epoch[0]).toBe(1)
  expect(describeBalance(map)[0]!.masters).toBeCloseTo((PLAN_SHARE_MIN * BUCKET_COUNT) / 4, -1)
})

test.each([
  ['abcd', 0],
  ['abcd', 1],
  ['aabb', 1],
])('huge buckets are spread over %s, with %i replicas', (zones, replicas) => {
  const map = makeCluster(zones, replicas)
  for (const bucket of [0, 1, 2, 3]) weigh(map, bucket, HUGE)
  rebalance(map)
  expect(spread(loads(map, 'copies'))).toBeLessThanOrEqual(2)
  expect(Math.max(...loads(map, 'masters'))).toBeLessThan(3 * HUGE)
})

test('an operator may put huge buckets together', () => {
  const map = makeCluster('abcd', 1)
  for (const bucket of [0, 1]) weigh(map, bucket, HUGE)
  rebalance(map)
  mustApply(map, ...planMove(map, [1], nodeId(map.master[0]!)).entries)
  expect(settle(map, seededRandom(1), OPTIONS).isDone).toBe(true)
  expect(map.master[1]).toBe(map.master[0])
  expectEnoughCopies(map)
})

test.each(seeds(1, 4))('any weights in any zones come to rest, seed %i', (seed) => {
  const random = seededRandom(seed)
  const zoneCount = 1 + random.below(4)
  const zone = (): string => 'abcd'[random.below(zoneCount)]!
  const zones = Array.from({length: 2 + random.below(5)}, zone).join('')
  const map = makeCluster(zones, random.below(3))
  const changes = [
    {type: 'joined', member: member(zones.length, zone())},
    {type: 'leaving', node: nodeId(1), incarnation: LIFE, isLeaving: true},
  ] as const
  for (const change of changes) {
    for (let left = 1 + random.below(5); left > 0; left--)
      weigh(map, random.below(BUCKET_COUNT), 16 << random.below(13))
    mustApply(map, change)
    rebalance(map)
    expect(rebalance(map)).toMatchObject({copied: 0, moved: 0})
  }
})

test('weights need level 5 and the word of the master, and are in a snapshot', () => {
  expect(() => weigh(makeCluster('a', 0, 4), 0, HUGE)).toThrow('needs feature level 5')
  const map = makeCluster('ab', 0)
  const entry = {type: 'weights', node: nodeId(1), weights: [{bucket: 0, bytes: 9, usualBytes: 1}]} as const
  expect(map.apply(entry).changed).toBe(false)
  expect([4, 5].map((level) => parseEntry(JSON.stringify(entry), level))).toEqual([null, entry])
  for (const wrong of [{bucket: BUCKET_COUNT}, {bytes: -1}, {bytes: '1'}, {usualBytes: 0}])
    expect(parseEntry(JSON.stringify({...entry, weights: [{...entry.weights[0], ...wrong}]}))).toBeNull()
  expect(map.toSnapshot()).not.toContain('weights')
  weigh(map, 0, HUGE)
  expect(ClusterMap.fromSnapshot(map.toSnapshot()).weights).toEqual(map.weights)
})
