/**
 * A node that keeps the data log: it joins, writes what it hears, goes on after a restart, is read through its client
 * port, and stops when its disk fails.
 *
 * @module-tag release
 */
import {join} from 'node:path'
import {existsSync, rmSync} from 'node:fs'
import {expect, test} from 'vitest'
import {RemoteLog} from '../../../src/cli/log/remote-log.ts'
import {Tail} from '../../../src/datalog/reader/tail.ts'
import {PersonLines} from '../../../src/cli/log/log-lines.ts'
import {openLogReader} from '../../../src/datalog/reader/log-reader.ts'
import {partitionOf} from '../../../src/datalog/rebuild/partition-files.ts'
import {rebuildLog} from '../../../src/datalog/rebuild/rebuild.ts'
import {verifyLog} from '../../../src/datalog/reader/log-verify.ts'
import {freePort} from '../../support/ports.ts'
import {waitFor as wait} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {valueOf} from '../../datalog/recorder.ts'
import {bucketOf} from '../../../src/client/routing/key-bucket.ts'
import {connectTo, liveNode} from '../live-node.ts'
import {HOST} from '../../support/cluster.ts'
import type {DataLogOptions, RunningNode} from '../../../src/node/options.ts'

/** Each step of this takes its time on a busy machine: nodes join, snapshots travel, disks sync. */
const PATIENCE = {timeout: 120_000}

function waitFor<T>(what: string, condition: () => Promise<T | undefined>): Promise<T> {
  return wait(what, condition, {timeoutMs: 50_000})
}

function dataLog(dir: string, ack: 'async' | 'sync' = 'async', more: Partial<DataLogOptions> = {}): object {
  const common = {segmentBytes: 1024 * 1024, isDaily: false, isCompressed: false}
  return {isVoterOnly: true, dataLog: {dir, ack, ...common, ...more}}
}

async function info(node: RunningNode, field: string): Promise<string | undefined> {
  const text = String(await (await connectTo(node)).call('INFO', 'datalog'))
  return new RegExp(`^${field}:(.*)\r$`, 'm').exec(text)?.[1]
}

async function untilWhole(node: RunningNode): Promise<void> {
  await waitFor('it follows every bucket', async () =>
    (await info(node, 'log_buckets_whole')) === '16384' ? true : undefined,
  )
}

/** Waits until the entries that the log has received so far are on its disk. */
async function untilDurable(node: RunningNode): Promise<void> {
  const written = Number(await info(node, 'log_entries_written'))
  await waitFor('its entries are durable', async () =>
    Number(await info(node, 'log_entries_durable')) >= written ? true : undefined,
  )
}

/** The values in the bucket of this key, as a replay would bring them. */
async function valuesIn(dir: string, key: string, summary: object = {}): Promise<string[]> {
  const rebuilt = await rebuildLog(await openLogReader(dir))
  try {
    expect(rebuilt.summary).toMatchObject(summary)
    const bucket = bucketOf(key)
    const store = await rebuilt.load(partitionOf(bucket))
    return [...store.keys(bucket)].map(({node}) => valueOf(store, node).toString())
  } finally {
    await rebuilt.close()
  }
}

async function tailOf(node: RunningNode): Promise<string[]> {
  const remote = await RemoteLog.connect(node.address, {})
  const lines: string[] = []
  const tail = new Tail({images: false}, new PersonLines((line) => lines.push(line)))
  for await (const entry of remote.entries({})) tail.take(entry)
  remote.close()
  return lines
}

test('a data log has every change, before and after a restart, and readers see them', PATIENCE, async () => {
  const first = await liveNode()
  const dir = join(makeFolder(), 'log')
  const joined = {...dataLog(dir), join: [first.address]}
  const log = await liveNode(joined)
  await untilWhole(log)
  const client = await connectTo(first)
  for (const value of ['1', '2']) await client.call('SET', 'key', value)
  await waitFor('they are written', async () => ((await info(log, 'log_records_total')) === '2' ? true : undefined))
  await log.stop('test')
  await client.call('SET', 'key', '3')
  // Of which cluster it is, it knows.
  const again = await liveNode(dataLog(dir))
  await client.call('SET', 'key', '4')
  const lines = await waitFor('the last one is written', async () => {
    const found = await tailOf(again)
    return found.some((line) => line.endsWith('set "key" "4"')) ? found : undefined
  })
  for (const value of ['1', '2', '3', '4'])
    expect(lines.filter((line) => line.endsWith(`set "key" "${value}"`))).toHaveLength(1)
  expect(String(await client.call('DATALOG', 'READ', '0', '0'))).toMatch(/^-ERR this node keeps no data log/)
  await again.stop('test')
  const {findings, totals} = await verifyLog(dir)
  expect(findings).toEqual([])
  expect(totals).toMatchObject({records: 4, gaps: 0})
})

test('a data log goes on when its whole cluster was stopped, itself first, and started again', PATIENCE, async () => {
  const folder = makeFolder()
  const ports = [await freePort(), await freePort()] as const
  const dir = join(folder, 'log')
  const saving = (name: string): object => ({dataDir: join(folder, name), saveFile: join(folder, name, 'kv.save')})
  const first = {port: ports[0], ...saving('first')}
  const second = {port: ports[1], ...saving('second'), join: [{host: HOST, port: ports[0]}]}
  const log = {...dataLog(dir), join: ports.map((port) => ({host: HOST, port}))}
  const founder = await liveNode(first)
  await (await connectTo(founder)).call('SET', 'key', 'before')
  const joiner = await liveNode(second)
  const logger = await liveNode(log)
  await untilWhole(logger)
  for (const node of [logger, founder, joiner]) expect(await node.stop('test')).toMatchObject({exitCode: 0})
  // With the flags that they always have.
  const last = await liveNode(second)
  expect(last.keysLoaded).toBe(1)
  const again = await liveNode(log)
  await untilWhole(again)
  const client = await connectTo(last)
  expect(await client.call('GET', 'key')).toBe('$6\r\nbefore\r\n')
  expect(await client.call('SET', 'key', 'after')).toBe('+OK\r\n')
  // As a record, or with the new snapshot of its bucket.
  await waitFor('it is written', async () => ((await valuesIn(dir, 'key')).join() === 'after' ? true : undefined))
  await again.stop('test')
  expect((await verifyLog(dir)).findings).toEqual([])
  expect(await valuesIn(dir, 'key', {unknown: [], unfinished: []})).toEqual(['after'])
})

test('old files go though it misses nothing: it asks for new images', PATIENCE, async () => {
  const first = await liveNode()
  const dir = join(makeFolder(), 'log')
  const log = await liveNode({...dataLog(dir, 'async', {keepBytes: 1024 * 1024}), join: [first.address]})
  await untilWhole(log)
  const client = await connectTo(first)
  const value = 'x'.repeat(200_000)
  let written = 0
  await waitFor('the first file is gone', async () => {
    await client.call('SET', 'key', `${++written} ${value}`)
    // On a busy machine the client would outrun the log, and each batch of snapshots would wait behind that backlog.
    await untilDurable(log)
    return existsSync(join(dir, '0000000001.kvlog')) ? undefined : true
  })
  expect(await info(log, 'log_gaps_total')).toBe('0')
  await log.stop('test')
  expect((await verifyLog(dir)).findings).toEqual([])
  expect(await valuesIn(dir, 'key', {unknown: [], unfinished: [], gaps: []})).toEqual([`${written} ${value}`])
})

test('a synchronous one is counted on when it is in step, and no more when it is gone', PATIENCE, async () => {
  const first = await liveNode()
  const log = await liveNode({...dataLog(join(makeFolder(), 'log'), 'sync'), join: [first.address]})
  await waitFor('it is counted on', async () => ((await info(log, 'log_counted_on')) === '1' ? true : undefined))
  const client = await connectTo(first)
  expect(await client.call('SET', 'key', 'value')).toBe('+OK\r\n')
  expect(await info(log, 'log_records_total')).toBe('1')
  expect(await info(log, 'log_entries_durable')).toBe(await info(log, 'log_entries_written'))
  await log.stop('test')
  expect(await client.call('SET', 'key', 'after')).toBe('+OK\r\n')
})

test('without a cluster to keep the log of it does not start', PATIENCE, async () => {
  await expect(liveNode(dataLog(join(makeFolder(), 'log')))).rejects.toMatchObject({code: 'E_JOIN'})
  await expect(liveNode({isVoterOnly: true})).rejects.toMatchObject({code: 'E_JOIN'})
})

test('the folder of a node that runs is refused', PATIENCE, async () => {
  const first = await liveNode()
  const dir = join(makeFolder(), 'log')
  await liveNode({...dataLog(dir), join: [first.address]})
  await expect(liveNode({...dataLog(dir), join: [first.address]})).rejects.toMatchObject({code: 'E_DATA_DIR_IN_USE'})
})

test('when its files cannot be written it stops, with exit code 1, and the cluster goes on', PATIENCE, async () => {
  const first = await liveNode()
  const dir = join(makeFolder(), 'log')
  // Small segments: the next one cannot be made in a folder that is gone.
  const log = await liveNode({...dataLog(dir, 'sync'), join: [first.address]})
  await untilWhole(log)
  rmSync(dir, {recursive: true})
  const client = await connectTo(first)
  const value = 'x'.repeat(200_000)
  for (let i = 0; i < 20; i++) expect(await client.call('SET', `key${i}`, value)).toBe('+OK\r\n')
  expect(await log.stopped).toMatchObject({exitCode: 1})
  expect(await client.call('SET', 'key', 'after')).toBe('+OK\r\n')
})
