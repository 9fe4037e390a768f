/** A restore counts the memory of search indexes, and an undo finds their definitions in the log. */
import {expect, test} from 'vitest'
import {LogOutline} from '../../../src/datalog/rebuild/outline.ts'
import {encodeCatalog} from '../../../src/record/catalog.ts'
import {LOG_NOTE} from '../../../src/record/log-entry.ts'
import {runAll} from '../../redis-files/content.ts'
import {nodeWithDatabases} from '../../redis-files/support.ts'
import {backUp} from '../backup/support.ts'
import {failureOf, restoreInto} from './support.ts'
import {callOnce} from '../../support/raw-connection.ts'

test('a database is refused if its keys would fit, but its index would not', {tags: ['ci']}, async () => {
  const {address, plain} = await nodeWithDatabases()
  const words = (i: number): string => Array.from({length: 20}, (_, j) => `w${i}x${j}`).join(' ')
  const used = async (): Promise<number> =>
    Number(/used_memory:(\d+)/.exec(await callOnce(plain, 'INFO', 'memory'))![1])
  await runAll(
    plain,
    Array.from({length: 2_000}, (_, i) => ['HSET', `k${i}`, 't', words(i)]),
  )
  const [bare, before] = [await backUp(address.port), await used()]
  await runAll(plain, ['FT.CREATE idx SCHEMA t TEXT'.split(' '), ['FT.SEARCH', 'idx', '*']])
  const [indexed, indexBytes] = [await backUp(address.port), (await used()) - before]

  const options = {database: 0, into: 1, isDryRun: true}
  const keyBytes = (await restoreInto(address.port, bare.path, options)).memoryBytes
  const {memoryBytes} = await restoreInto(address.port, indexed.path, options)
  expect((memoryBytes - keyBytes) / indexBytes).toBeCloseTo(1, 1)
  await callOnce(plain, 'CONFIG', 'SET', 'maxmemory', Math.round((await used()) + keyBytes + indexBytes / 2))
  expect(await failureOf(restoreInto(address.port, bare.path, options))).toBe('none')
  expect(await failureOf(restoreInto(address.port, indexed.path, options))).toMatch(/^E_TARGET .*Nothing was written/)
})

test.each([
  ['before the flush', {offset: 20, time: 999}, []],
  ['by the flush', {offset: 40, time: 1_001}, ['idx']],
  ["by the flush, before the flush's records reached the log", {offset: 20, time: 1_001}, ['idx']],
])('the reading before a flush, with an index that was dropped %s', (_, dropped, wanted) => {
  const cut = {bucket: 0, epoch: 1, seq: 1, place: {segment: 1, offset: 30}, time: 1_000}
  const outline = new LogOutline({cuts: new Map([[0, cut]])})
  const index = {id: 'a', name: 'idx', aliases: [], tag: 0, args: []}
  const note = {kind: LOG_NOTE, segment: 1, offset: 10, time: 900}
  outline.take({...note, body: encodeCatalog({libraries: [], scripts: [], indexes: [index]})})
  outline.take({...note, ...dropped, body: encodeCatalog({libraries: [], scripts: []})})
  expect(outline.catalog?.indexes?.map(({name}) => name) ?? []).toEqual(wanted)
})
