/** Which buckets a savefile may give back to a cluster that has lost them. */
import {expect, test} from 'vitest'
import {BUCKET_COUNT} from '../../../src/constants.ts'
import {ClusterMap} from '../../../src/core/cluster/map/cluster-map.ts'
import {broughtBy, bucketsOf} from '../../../src/node/lifecycle/loaded-data.ts'
import {meta} from '../../savefile/make.ts'
import type {LoadResult} from '../../../src/node/savefile/saver.ts'

const CLUSTER = 'c'.repeat(40)
const placed = async (): Promise<void> => undefined

/** Bucket 0 is not in the file; of the others the node was master in epoch 5. */
function savedWith(epochs: Uint32Array | null = new Uint32Array(BUCKET_COUNT).fill(5, 1)): LoadResult {
  const summary = {...meta, clusterId: CLUSTER, kvVersion: '', crc: 0, records: 0, keys: 0, batches: 0, bytes: 0}
  return {summary, keys: 0, expired: 0, epochs}
}

function mapWith(epoch: number, clusterId = CLUSTER): ClusterMap {
  const map = new ClusterMap()
  map.epoch.fill(epoch)
  map.clusterId = clusterId
  return map
}

test('those that it has, unless somebody else was their master since', () => {
  const brought = broughtBy(savedWith(), null, ['another'], placed)!
  const may = (bucket: number, map: ClusterMap): boolean => brought.mayRestore(bucket, map)
  expect([may(0, mapWith(6)), may(1, mapWith(6)), may(1, mapWith(7))]).toEqual([false, true, false])
  expect(may(1, mapWith(6, 'd'.repeat(40)))).toBe(false)
  expect(bucketsOf(brought)).toHaveLength(BUCKET_COUNT - 1)
})

test('all that it has if the node was alone', () => {
  const brought = broughtBy(savedWith(), null, [], placed)!
  expect([0, 1].map((bucket) => brought.mayRestore(bucket, mapWith(9)))).toEqual([false, true])
})

test('all, if it was written by an older kv', () => {
  const brought = broughtBy(savedWith(null), null, ['another'], placed)!
  expect([0, 1].map((bucket) => brought.mayRestore(bucket, mapWith(9)))).toEqual([true, true])
  expect(bucketsOf(brought)).toBeNull()
})
