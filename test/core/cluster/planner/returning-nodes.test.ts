/** A node that comes back with its disk gets the buckets that it had, whatever has become of them meanwhile. */
import {expect, test} from 'vitest'
import {makeIncarnation} from '../../../../src/base/feature-level.ts'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import {FormerCopies} from '../../../../src/core/cluster/planner/former-copies.ts'
import {seededRandom} from '../../../support/random.ts'
import {CLUSTER_ID, makeMember, mustApply, nodeId} from '../make.ts'
import {expectBalanced, settle} from './settle.ts'
import {formatBuckets} from '../../../../src/base/bucket-ranges.ts'
import type {MemberInfo} from '../../../../src/core/cluster/map/member.ts'

const AWAY = 1
const LONG = 150

function member(n: number, life = 1): MemberInfo {
  return {...makeMember(n), incarnation: makeIncarnation(`${n}${life}`.padEnd(16, '0'))}
}

function heldBy(map: ClusterMap, slot: number): number[] {
  return Array.from({length: BUCKET_COUNT}, (_, i) => i).filter((bucket) => map.isInSync(bucket, slot))
}

/** `rounds`: of the planner, while it is away. */
test.each([
  ['everything was made again elsewhere', 3, LONG],
  ['copies are being made elsewhere', 3, 5],
  ['nobody has noticed yet', 3, 0],
  ['one of many', 6, LONG],
])('it gets what it had: %s', {tags: ['release']}, (_case, nodes, rounds) => {
  const random = seededRandom(nodes)
  const map = new ClusterMap()
  mustApply(map, {type: 'genesis', clusterId: CLUSTER_ID, replicas: 1, member: member(0), level: 3})
  for (let n = 1; n < nodes; n++) mustApply(map, {type: 'joined', member: member(n)})
  expect(settle(map, random, {moving: 512, roundsMax: LONG}).isDone).toBe(true)
  const had = heldBy(map, AWAY)
  const {incarnation: previous} = member(AWAY)
  mustApply(map, {type: 'down', node: nodeId(AWAY), incarnation: previous}, {type: 'rebalance'})
  settle(map, random, {moving: 512, roundsMax: rounds})
  const back = {type: 'returned', member: member(AWAY, 2), previous, whole: formatBuckets(had)} as const
  const formers = new FormerCopies()
  formers.note(back)
  mustApply(map, back)
  expect(heldBy(map, AWAY)).toEqual([])
  const options = {moving: 512, roundsMax: LONG, formers: () => formers.standing(map)}
  expect(settle(map, random, options).isDone).toBe(true)
  expectBalanced(map)
  const before = new Set(had)
  const others = heldBy(map, AWAY).filter((bucket) => !before.has(bucket))
  // Of many nodes some may have too few of its former buckets to give.
  expect(others.length).toBeLessThanOrEqual(had.length * (nodes > 3 ? 0.05 : 0.001))
  expect(formers.standing(map)).toBeNull()
})
