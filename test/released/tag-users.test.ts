/**
 * What feature level 10 stores about the users of tags: entries, a snapshot of the cluster map, and a file's catalog.
 */
import {readFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {ClusterMap} from '../../src/core/cluster/map/cluster-map.ts'
import {parseEntry} from '../../src/core/cluster/map/entry.ts'
import {decodeCatalog} from '../../src/record/catalog.ts'

const STORED = JSON.parse(readFileSync(new URL('tag-users.json', import.meta.url), 'utf8')) as {
  entries: object[]
  snapshot: object
  catalog: string
}
const USERS = {databases: [0, 7], cluster: [7, 70]}

test('the entries give the same snapshot', () => {
  const map = new ClusterMap()
  for (const entry of STORED.entries) map.apply(parseEntry(JSON.stringify(entry))!)
  expect(map.toSnapshot()).toBe(JSON.stringify(STORED.snapshot))
})

test('the snapshot and the catalog of a file name the users', () => {
  expect(ClusterMap.fromSnapshot(JSON.stringify(STORED.snapshot)).catalog.tagUsers).toEqual(USERS)
  expect(decodeCatalog(Buffer.from(STORED.catalog))?.tagUsers).toEqual(USERS)
})
