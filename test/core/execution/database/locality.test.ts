/** When a database goes to its clients, and when it stays. */
import {expect, test} from 'vitest'
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {Catalog} from '../../../../src/core/cluster/map/catalog.ts'
import {Databases} from '../../../../src/core/execution/database/databases.ts'
import {Locality, LOCALITY_ROUNDS, LOCALITY_ROUND_MS} from '../../../../src/core/execution/database/locality.ts'
import {completeAll, leaving, makeMap, mustApply, nodeId} from '../../cluster/make.ts'
import type {MapEntry} from '../../../../src/core/cluster/map/entry.ts'

const BUCKET = tagBucket(3)
const PIN: MapEntry = {type: 'pin', node: nodeId(0), buckets: `${BUCKET}`}
const HEAVY: MapEntry = {type: 'weights', node: nodeId(0), weights: [{bucket: BUCKET, bytes: 2 ** 30, usualBytes: 1}]}
const steadily = (...requests: number[]): number[][] => Array.from({length: LOCALITY_ROUNDS}, () => requests)
const CLEAR = steadily(10, 1000, 10)

test.each<[string, rounds: number[][], MapEntry[], master: number]>([
  ['goes to the node that brings nearly all requests', CLEAR, [], 1],
  ['stays at first', CLEAR.slice(1), [], 0],
  ['stays if that node changes', [...CLEAR.slice(1), [0, 0, 1000], ...CLEAR.slice(1)], [], 0],
  ['stays if two share them', steadily(0, 700, 300), [], 0],
  ['stays if they are few', steadily(0, 20, 0), [], 0],
  ['stays while a node leaves', CLEAR, [leaving(2)], 0],
  ['stays if it is heavy and has no copy there', CLEAR, [HEAVY], 0],
  ['stays where an operator has put it', CLEAR, [PIN], 0],
  ['goes again after a rebalance', CLEAR, [PIN, {type: 'unpin'}], 1],
])('a database %s', (_, rounds, entries, master) => {
  const map = makeMap(3)
  map.level = 5
  mustApply(map, ...entries)
  map.isBalancing = false
  map.catalog = new Catalog(map.catalog.toSnapshot())
  const databases = new Databases()
  const locality = new Locality(databases)
  for (const [i, requests] of rounds.entries()) {
    databases.of(3).requests.set(requests)
    const memory = {reports: {budget: () => null}}
    locality.tick({
      map,
      memory,
      selfIndex: 0,
      now: (i + 1) * LOCALITY_ROUND_MS,
      propose: (entry) => mustApply(map, entry),
    })
  }
  completeAll(map)
  expect(map.master[BUCKET]).toBe(master)
})
