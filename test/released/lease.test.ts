/**
 * The entries that change the lease, and a snapshot of the cluster map with its terms, as feature level 8 stores them.
 */
import {readFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {ClusterMap} from '../../src/core/cluster/map/cluster-map.ts'
import {parseEntry} from '../../src/core/cluster/map/entry.ts'

const STORED = JSON.parse(readFileSync(new URL('lease.json', import.meta.url), 'utf8')) as {
  entries: object[]
  snapshot: object
}

test('the entries shorten the lease and begin to lengthen it, and give the same snapshot', () => {
  const map = new ClusterMap()
  const terms = STORED.entries.map((entry) => {
    map.apply(parseEntry(JSON.stringify(entry))!)
    return `${map.lease.grantMs} ${map.lease.waitMs}`
  })
  expect(terms).toEqual(['800 800', '300 800', '300 300', '300 500'])
  expect(map.toSnapshot()).toBe(JSON.stringify(STORED.snapshot))
})

test('the snapshot has both times', () => {
  expect(ClusterMap.fromSnapshot(JSON.stringify(STORED.snapshot)).lease).toEqual({grantMs: 300, waitMs: 500})
})

test.each([null, 300, {grantMs: 300}, {grantMs: 500, waitMs: 300}, {grantMs: 1, waitMs: 1}])(
  'a snapshot with the lease %j is refused',
  (lease) => expect(() => ClusterMap.fromSnapshot(JSON.stringify({...STORED.snapshot, lease}))).toThrow(/its lease/),
)
