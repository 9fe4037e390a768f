/**
 * What feature level 8 stores of a spread database: the entries of its phases, a snapshot of the cluster map, the
 * catalog of files, and a receipt with a gap.
 */
import {readFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {ClusterMap} from '../../src/core/cluster/map/cluster-map.ts'
import {parseEntry} from '../../src/core/cluster/map/entry.ts'
import {decodeCatalog} from '../../src/record/catalog.ts'
import {firstReplies, splitReplies} from '../../src/record/receipt.ts'

const STORED = JSON.parse(readFileSync(new URL('spread.json', import.meta.url), 'utf8')) as {
  entries: object[]
  snapshot: object
  catalog: string
  replies: string
}
const SPREAD = {tag: 2, databases: 16, phase: 'done'}
const REPLIES = Buffer.from(STORED.replies, 'hex').toString('latin1')

test('the entries give up one run and finish another, and give the same snapshot', () => {
  const map = new ClusterMap()
  const phases = STORED.entries.map((entry) => {
    map.apply(parseEntry(JSON.stringify(entry))!)
    return map.catalog.spread?.phase ?? 'none'
  })
  expect(phases).toEqual(['none', 'checking', 'none', 'checking', 'copying', 'moving', 'cleaning', 'done'])
  expect(map.toSnapshot()).toBe(JSON.stringify(STORED.snapshot))
})

test('the snapshot and the catalog of a file name the database', () => {
  expect(ClusterMap.fromSnapshot(JSON.stringify(STORED.snapshot)).catalog.spread).toEqual(SPREAD)
  expect(decodeCatalog(Buffer.from(STORED.catalog))?.spread).toEqual(SPREAD)
})

test.each([{tag: 16}, {tag: -1}, {databases: 2000}, {phase: 'later'}])('a catalog with %j is refused', (change) => {
  const catalog = {...(JSON.parse(STORED.catalog) as object), spread: {...SPREAD, ...change}}
  expect(decodeCatalog(Buffer.from(JSON.stringify(catalog)))).toBeNull()
})

test('a gap stands for the positions of other buckets', () => {
  expect(splitReplies(REPLIES)).toEqual([':1\r\n', '', '', '+OK\r\n'])
})

test.each([
  [1, [':1\r\n']],
  [2, [':1\r\n', '']],
  [4, [':1\r\n', '', '', '+OK\r\n']],
  [6, [':1\r\n', '', '', '+OK\r\n', '', '']],
])('a receipt is cut or padded to %i positions', (positions, wanted) => {
  expect(splitReplies(firstReplies(REPLIES, positions))).toEqual(wanted)
})
