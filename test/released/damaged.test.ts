/** The entry with which a master gives up half-changed buckets, as feature level 8 stores it. */
import {readFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {ClusterMap} from '../../src/core/cluster/map/cluster-map.ts'
import {parseEntry} from '../../src/core/cluster/map/entry.ts'

const ENTRIES = JSON.parse(readFileSync(new URL('damaged.json', import.meta.url), 'utf8')) as object[]

test('the replica takes over the bucket that has one, and the other bucket keeps its master', () => {
  const map = new ClusterMap()
  for (const entry of ENTRIES) map.apply(parseEntry(JSON.stringify(entry))!)
  const states = [7, 8].map((bucket) => [map.master[bucket], map.epoch[bucket], map.isInSync(bucket, 0)])
  expect(states).toEqual([
    [1, 2, false],
    [0, 1, true],
  ])
})
