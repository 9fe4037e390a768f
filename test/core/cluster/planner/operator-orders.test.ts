/**
 * What operators want stands while the planner balances: it evens out the load with the other buckets.
 *
 * @module-tag release
 */
import {describe, expect, test} from 'vitest'
import {OperatorOrders, ORDERS_KEPT_MS} from '../../../../src/core/cluster/planner/operator-orders.ts'
import {describeBalance, planMove} from '../../../../src/core/cluster/planner/planner.ts'
import {seededRandom} from '../../../support/random.ts'
import {down, makeMap, makeMember, mustApply, nodeId, up} from '../make.ts'
import {expectBalanced, settle} from './settle.ts'
import {parseBuckets} from '../../../../src/base/bucket-ranges.ts'
import type {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'

const WANTED = parseBuckets('0-999')!
const areAt = (map: ClusterMap, slot: number): boolean => WANTED.every((bucket) => map.master[bucket] === slot)

/** An operator's tool at work beside the leader: what is not there is ordered again with each look. */
function moveWhileBalancing(map: ClusterMap, orders: OperatorOrders, to: number, seed: number): number {
  const random = seededRandom(seed)
  for (let looks = 0; looks < 60; looks++) {
    if (areAt(map, to)) return looks
    for (const entry of planMove(map, WANTED, nodeId(to)).entries) {
      orders.note(entry, map)
      map.apply(entry)
    }
    settle(map, random, {moving: 2000, roundsMax: 2, homes: () => orders.standing(map)})
  }
  throw new Error('the order was not carried out')
}

describe.each([0, 1, 2])('with %i replicas', (replicas) => {
  test.each([0, 1, 2])('buckets go to node %i of a new cluster, stay there, and the load is even', (to) => {
    const map = makeMap(3, replicas)
    const orders = new OperatorOrders()
    // What is there from the beginning is wanted there as well.
    orders.note({type: 'target', node: nodeId(to), buckets: '0-999'}, map)
    expect(moveWhileBalancing(map, orders, to, to + 1)).toBeLessThan(20)
    const options = {moving: 2000, roundsMax: 200, homes: () => orders.standing(map)}
    expect(settle(map, seededRandom(5), options).isDone).toBe(true)
    expect(areAt(map, to)).toBe(true)
    expectBalanced(map)
  })
})

test('more than its share: the node keeps it, and has nothing else', () => {
  const map = makeMap(3, 0)
  const orders = new OperatorOrders()
  const buckets = '0-9999'
  orders.note({type: 'target', node: nodeId(0), buckets}, map)
  const options = {moving: 4000, roundsMax: 200, homes: () => orders.standing(map)}
  expect(settle(map, seededRandom(1), options).isDone).toBe(true)
  const [first, ...others] = describeBalance(map).map(({masters}) => masters)
  expect(first).toBe(10_000)
  for (const masters of others) expect(masters / 3_192).toBeCloseTo(1, 1)
})

test('orders end a moment after the balancing, with a newer one, and with their node', () => {
  const map = makeMap(3, 1)
  const orders = new OperatorOrders()
  const homeOf = (bucket: number): number | undefined => orders.standing(map)?.[bucket]
  expect(orders.standing(map)).toBeNull()
  orders.note({type: 'target', node: nodeId(1), buckets: '5-6'}, map)
  orders.note({type: 'target', node: nodeId(2), buckets: '6'}, map)
  expect([homeOf(5), homeOf(6), homeOf(7)]).toEqual([1, 2, 255])
  mustApply(map, down(1))
  expect([homeOf(5), homeOf(6)]).toEqual([255, 2])
  // Its slot may be another's by now.
  mustApply(map, up(1))
  expect(homeOf(5)).toBe(255)
  orders.note({type: 'rebalance'}, map)
  expect(orders.standing(map)).toBeNull()
  orders.note({type: 'target', node: nodeId(2), buckets: '6'}, map)
  orders.tick(map, 0)
  orders.tick(map, 2 * ORDERS_KEPT_MS)
  mustApply(map, {type: 'balanced', revision: map.revision})
  orders.tick(map, 3 * ORDERS_KEPT_MS - 1)
  expect(homeOf(6)).toBe(2)
  orders.tick(map, 3 * ORDERS_KEPT_MS)
  mustApply(map, {type: 'joined', member: makeMember(3)})
  expect(orders.standing(map)).toBeNull()
})
