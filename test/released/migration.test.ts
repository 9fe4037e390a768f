/**
 * A migration in the middle of its cutover, as feature level 7 stores it: entries of the Raft log, and the snapshot of
 * the map that they lead to.
 */
import {readFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {ClusterMap} from '../../src/core/cluster/map/cluster-map.ts'
import {parseEntry} from '../../src/core/cluster/map/entry.ts'

const STORED = JSON.parse(readFileSync(new URL('migration.json', import.meta.url), 'utf8')) as {
  readonly entries: readonly [object, {readonly migration: object}]
  readonly snapshot: object
}

test('the entries and the snapshot both give the migration with its fence, and the tags of the databases', () => {
  const replayed = new ClusterMap()
  for (const entry of STORED.entries) replayed.apply(parseEntry(JSON.stringify(entry))!)
  for (const {catalog} of [replayed, ClusterMap.fromSnapshot(JSON.stringify(STORED.snapshot))])
    expect([catalog.migration, catalog.databaseTags]).toEqual([STORED.entries[1].migration, [1, 0]])
})
