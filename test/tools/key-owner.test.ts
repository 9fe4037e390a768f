/** The tools tell a cluster client's `{7}:cart` from a key of database 7, in a cluster and in all its files. */
import {readFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {NO_TAG} from '../../src/base/database-tag.ts'
import {ownerOfKeys} from '../../src/base/keys/key-owner.ts'
import {SPREAD_TAG} from '../../src/base/spread.ts'
import {keyReports} from '../../src/datalog/rebuild/content-keys.ts'
import {openContent} from '../../src/datalog/rebuild/open-content.ts'
import {RedisData} from '../../src/redis-files/redis-data.ts'
import {exportFile} from '../../src/tools/transfer/export.ts'
import {liveNode} from '../node/live-node.ts'
import {runAll} from '../redis-files/content.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {backUp} from './backup/support.ts'
import {restoreInto} from './restore/support.ts'
import {callOnce} from '../support/raw-connection.ts'
import type {NodeOptions, RunningNode} from '../../src/node/options.ts'

const CARTS = ['{0}:cart', '{7}:cart', '{70}:cart']

/** The keys of the exported file, each as `{database}name`. */
async function exported(source: string): Promise<string[]> {
  const path = join(tempDir('export').path, 'dump.rdb')
  await exportFile(source, {path, isOfCluster: false})
  const names: string[] = []
  const data = await RedisData.open(path)
  const write = ({key, keyOff, keyLen}: {key: Buffer; keyOff: number; keyLen: number}): void =>
    void names.push(key.toString('latin1', keyOff, keyOff + keyLen))
  await data.read({isOfCluster: false, expiredAt: 0}, {write}).finally(() => data.close())
  return names.sort()
}

async function nodeWithCarts(options: Partial<NodeOptions>): Promise<RunningNode> {
  const node = await liveNode(options)
  for (const key of CARTS) await callOnce(node.address.port, 'SET', key, 'lamp')
  return node
}

/** Resolves when the node's journal has the record of the tags' users. */
async function untilRecorded(dataDir: string, words: string): Promise<void> {
  const segments = [1, 2, 3].map((number) => join(dataDir, 'log', `000000000${number}.kvlog`))
  const has = (path: string): boolean => {
    try {
      return readFileSync(path).includes(words)
    } catch {
      return false
    }
  }
  await waitFor('the record is in the journal', () => segments.some(has))
}

test('without a record, a tag belongs to its database only if clients can select that', () => {
  const spread = {tag: 0, databases: 16, phase: 'done'} as const
  const owners = (layout: object, databases: number): number[] =>
    [NO_TAG, 7, 70].map((tag) => ownerOfKeys({...layout, databases}, tag))
  expect(owners({}, 0)).toEqual([NO_TAG, NO_TAG, NO_TAG])
  expect(owners({}, 16)).toEqual([NO_TAG, 7, NO_TAG])
  expect(owners({}, 128)).toEqual([NO_TAG, 7, 70])
  expect(owners({spread}, 16)).toEqual([SPREAD_TAG, 7, SPREAD_TAG])
  expect(owners({tagUsers: {databases: [70], cluster: [7]}}, 16)).toEqual([NO_TAG, NO_TAG, 70])
})

test('an export keeps the names from a backup, a journal, a savefile and a restored cluster', async () => {
  const dataDir = tempDir('owner').path
  const {address, standalone} = await nodeWithCarts({dataDir, standalonePort: 0})
  await runAll(standalone!.port, [
    ['SELECT', '3'],
    ['SET', 'job', 'waiting'],
  ])
  await untilRecorded(dataDir, '"tagUsers":{"databases":[3],"cluster":[0,7,70]}')
  await callOnce(address.port, 'SAVE')
  const backup = (await backUp(address.port)).path
  const wanted = [...CARTS.map((key) => `{0}${key}`), '{3}job'].sort()
  for (const source of [backup, dataDir, join(dataDir, 'dump.save')])
    expect(await exported(source), source).toEqual(wanted)

  const restored = await liveNode({standalonePort: 0})
  await restoreInto(restored.address.port, backup)
  expect(await callOnce(restored.address.port, 'FLUSHDB')).toBe('+OK\r\n')
  expect(await callOnce(restored.address.port, 'KEYS', '*')).toBe('*1\r\n$6\r\n{3}job\r\n')
})

test('kv keys shows such keys under their names, in no database', async () => {
  const {address} = await nodeWithCarts({})
  const content = await openContent((await backUp(address.port)).path)
  const rebuilt = await content.rebuild({})
  const query = {db: null, prefix: '', separators: ':', depth: 1, top: 10}
  const reports: unknown[] = []
  for await (const report of keyReports(rebuilt, query, new AbortController().signal)) reports.push(report)
  await rebuilt.close()
  const live = await callOnce(address.port, 'CLUSTER', 'KEYSTATS', '0-16383', JSON.stringify(query))
  for (const text of [JSON.stringify(reports), live]) for (const key of CARTS) expect(text).toContain(`"${key}"`)
})
