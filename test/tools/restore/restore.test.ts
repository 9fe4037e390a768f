/**
 * `kv restore` into one node in the test's process: what arrives, what is refused, and what a failure leaves.
 * e2e/restore.test.ts has clusters and pipes.
 */
import {readFileSync, writeFileSync} from 'node:fs'
import {afterAll, beforeAll, describe, expect, test} from 'vitest'
import {problemsOf} from '../../../src/cli/check/cluster-check.ts'
import type {ClusterLink} from '../../../src/tools/cluster/cluster-link.ts'
import {withCluster} from '../../../src/cli/connection/connect.ts'
import {HistoryReader} from '../../../src/tools/cluster/history.ts'
import {flushEvent} from '../../../src/tools/restore/flush-event.ts'
import {restoreRemarks} from '../../../src/cli/restore/restore-report.ts'
import {abortRestore} from '../../../src/tools/restore/restore.ts'
import {startNode} from '../../../src/node/node.ts'
import {liveNode, nodeChild, refusalOf} from '../../node/live-node.ts'
import {contentOf, runAll} from '../../redis-files/content.ts'
import {randomData} from '../../redis-files/random-data.ts'
import {newPath, nodeWithDatabases} from '../../redis-files/support.ts'
import {BACKUP_FIXTURE} from '../../released/backup.ts'
import {send} from '../../released/content.ts'
import {DATABASE_OPTIONS} from '../../support/database-nodes.ts'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {backUp} from '../backup/support.ts'
import {failureOf, interrupted, restoreInto, storedKeys} from './support.ts'
import {callOnce} from '../../support/raw-connection.ts'
import {noise} from '../../support/sample-values.ts'
import type {RunningNode} from '../../../src/node/options.ts'

const MB = 1024 * 1024
const lines = (text: string): string[][] => text.split(';').map((line) => line.trim().split(' '))
const linked = <T>({address}: RunningNode, work: (link: ClusterLink) => Promise<T>): Promise<T> =>
  withCluster({node: `127.0.0.1:${address.port}`}, work)
const SETTINGS = lines('CONFIG GET appendfsync; CONFIG GET notify-keyspace-events; CONFIG GET maxmemory-policy')

let source: RunningNode
let backup: string

beforeAll(async () => {
  source = await startNode({...DATABASE_OPTIONS, hasWatchdog: false, databases: 32})
  const {port} = source.standalone!
  await runAll(port, randomData({seed: 7, keys: 60, parts: 1_500, hasFieldExpiry: true}))
  await send(port, [
    ...lines('SELECT 1; SET swapped yes; SWAPDB 1 2; SCRIPT LOAD return(1); ACL SETUSER shop on >pw ~shop:* +@all'),
    ...lines('CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru notify-keyspace-events Ex appendfsync always'),
  ])
  await runAll(
    source.address.port,
    Array.from({length: 300}, (_, i) => ['SET', `plain:${i}`, Buffer.from(noise(10_000, i), 'latin1')]),
  )
  await waitFor('the mode is agreed', async () => (await callOnce(port, ...SETTINGS[0]!)).includes('always'))
  backup = (await backUp(source.address.port)).path
})
afterAll(() => source.stop('end of test'))

test('the cluster gets all keys, databases, users, functions and settings, and keeps its memory limit', async () => {
  const target = await nodeWithDatabases({maxMemoryBytes: 500 * MB})
  const used = async (): Promise<number> =>
    Number(/used_memory:(\d+)/.exec(await callOnce(target.address.port, 'INFO', 'memory'))![1])
  const usedBefore = await used()
  const result = await restoreInto(target.address.port, backup)
  expect(await contentOf(target.plain)).toEqual(await contentOf(source.standalone!.port))
  expect(await storedKeys([target.address.port])).toEqual(await storedKeys([source.address.port]))
  const reads = [...SETTINGS, ...lines('ACL LIST; FCALL seven 0; SELECT 2; GET swapped')]
  expect(await send(target.plain, reads)).toEqual(await send(source.standalone!.port, reads))
  expect(await callOnce(target.plain, 'CONFIG', 'GET', 'maxmemory')).toContain(String(500 * MB))
  expect(restoreRemarks(result)).toEqual([expect.stringContaining('Did not set maxmemory to 1073741824')])
  expect(((await used()) - usedBefore) / result.memoryBytes).toBeCloseTo(1, 1)
})

test('a cluster that is not empty or too small, and a file that ends early, are refused before any change', async () => {
  const {address} = await nodeWithDatabases({maxMemoryBytes: 2 * MB, maxMemoryPolicy: 'allkeys-lru'})
  const short = newPath('short')
  writeFileSync(short, readFileSync(backup).subarray(0, -1))
  expect(await failureOf(restoreInto(address.port, short))).toMatch(/^E_BACKUP .*truncated/)
  expect(await failureOf(restoreInto(address.port, backup))).toMatch(/^E_TARGET .* would need .*Nothing was written/)
  expect(await send(address.port, lines('DBSIZE; SET mine 1'))).toEqual([':0\r\n', '+OK\r\n'])
  expect(await failureOf(restoreInto(address.port, backup))).toMatch(/^E_TARGET The cluster is not empty: it has 1 key/)
  expect(await send(address.port, lines('DBSIZE; ACL USERS'))).toEqual([':1\r\n', '*1\r\n$7\r\ndefault\r\n'])
})

test('a cache takes a little more than its limit, and evicts that afterwards', {tags: ['ci']}, async () => {
  const {port} = (await nodeWithDatabases()).address
  const {memoryBytes} = await restoreInto(port, backup, {isDryRun: true})
  const used = Number(/used_memory:(\d+)/.exec(await callOnce(port, 'INFO', 'memory'))![1])
  await callOnce(port, 'CONFIG', 'SET', 'maxmemory', Math.round(0.95 * (used + memoryBytes)))
  expect((await restoreInto(port, backup)).remarks).toEqual([expect.stringContaining('evict a few keys')])
  expect(await callOnce(port, 'SET', 'a', 1)).toBe('+OK\r\n')
})

test('a key that arrives while the file is read is not overwritten', {tags: ['release']}, async () => {
  const {address} = await nodeWithDatabases()
  let written: Promise<string> | undefined
  const onProgress = (): void => void (written ??= callOnce(address.port, 'SET', 'plain:1', 'mine'))
  expect(await failureOf(restoreInto(address.port, backup, {onProgress}))).toMatch(/^E_TARGET The cluster is not empty/)
  expect([await written, ...(await send(address.port, lines('GET plain:1; DBSIZE')))]).toEqual([
    ...['+OK\r\n', '$4\r\nmine\r\n', ':1\r\n'],
  ])
})

describe('an interrupted restore', {tags: ['release']}, () => {
  test('keeps clients, backups and other restores out, and the same command finishes it', async () => {
    const target = await nodeWithDatabases()
    const {port} = target.address
    expect(await failureOf(restoreInto(port, backup, interrupted()))).toMatch(/^E_INTERRUPTED .*kv restore --abort/)
    for (const one of [port, target.plain])
      expect(await callOnce(one, 'GET', 'plain:1')).toMatch(/^-TRYAGAIN A restore/)
    const state = await linked(target, (link) => link.state())
    expect(problemsOf(state, {address: target.address, nodeFlag: ''})[0]).toMatchObject({
      kind: 'restore',
      severity: 'outage',
    })
    expect(await failureOf(backUp(port))).toMatch(/^E_BACKUP .*a restore has not finished/)
    expect(await failureOf(restoreInto(port, BACKUP_FIXTURE))).toMatch(/^E_RESTORE .*this is another one/)
    expect(await restoreInto(port, backup)).toMatchObject({isResumed: true})
    expect(await storedKeys([port])).toEqual(await storedKeys([source.address.port]))
  })

  test('is aborted without a trace', async () => {
    const target = await nodeWithDatabases()
    const {port} = target.address
    const abort = (): Promise<unknown> =>
      linked(target, (link) => abortRestore({link, timeoutMs: 60_000, signal: new AbortController().signal}))
    const reads = [...SETTINGS, ...lines('DBSIZE; ACL LIST; FUNCTION LIST; GET plain:1')]
    const before = await send(port, reads)
    await failureOf(restoreInto(port, backup, interrupted()))
    expect(await callOnce(port, 'DBSIZE')).not.toBe(':0\r\n')
    await abort()
    expect(await send(port, reads)).toEqual(before)
    expect(await failureOf(abort())).toMatch(/^E_NOT_FOUND/)
    const events = await linked(target, (link) => new HistoryReader(link).next())
    expect(events.filter(({kind}) => kind === 'restore').map(({cause}) => cause)).toEqual(['started', 'aborted'])
  })
})

test('a backup of 0.7 is restored, and the restore says what it lacks', {tags: ['ci']}, async () => {
  const {port} = (await liveNode()).address
  const result = await restoreInto(port, BACKUP_FIXTURE)
  expect(restoreRemarks(result)).toEqual([expect.stringContaining('no settings and no fsync mode')])
  expect(await storedKeys([port])).toEqual(await storedKeys([(await liveNode({load: [BACKUP_FIXTURE]})).address.port]))
})

test('protected data does not go into an open cluster, and no keys into a database that is missing', async () => {
  const passwordFile = newPath('password')
  writeFileSync(passwordFile, 'secret\n')
  const guarded = await nodeWithDatabases({password: 'secret', databases: 32})
  await send(guarded.plain, lines('AUTH secret; SELECT 20; SET a 1'))
  const {path} = await backUp(guarded.address.port, {}, {'password-file': passwordFile})
  const {port} = (await nodeWithDatabases()).address
  expect(await failureOf(restoreInto(port, path))).toMatch(/^E_TARGET Clients needed a password.*--allow-open/)
  expect(await failureOf(restoreInto(port, path, {allowsOpen: true}))).toMatch(/^E_TARGET .*--databases 21/)
  expect((await refusalOf({load: [path], allowsOpen: true})).hint).toContain('--databases 32')
})

test(
  'a database comes back from a log as it was just before its flush, beside the live ones',
  {tags: ['release']},
  async () => {
    const live = await nodeWithDatabases()
    const dir = newPath('log')
    const dataLog = {dir, ack: 'sync', segmentBytes: 64 * MB, isDaily: false, isCompressed: false} as const
    await liveNode({join: [live.address], isVoterOnly: true, dataLog})
    const isLogged = async (): Promise<boolean> =>
      (await linked(live, (link) => link.state())).members[1]?.isLogOn === true
    await waitFor('writes wait for the log', isLogged)
    await send(live.plain, lines('SELECT 5; SET other 1; SWAPDB 0 1; SELECT 0; RPUSH list a b; SET soon gone PX 1'))
    await callOnce(live.address.port, 'SET', 'stranger{1}', 'stays')
    // In one turn, so that a time could not tell them apart.
    await runAll(live.plain, lines('SET last before; FLUSHDB; SET last after'))
    await send(live.plain, lines('SWAPDB 0 2'))
    const {id, text} = await waitFor('the event', async () =>
      (await linked(live, (link) => new HistoryReader(link).next())).find(({kind}) => kind === 'flush'),
    )
    expect(text).toMatch(/^Database 0 was flushed: \d keys$/)
    const moment = await linked(live, (link) => flushEvent(link, id, 0))
    const {port} = live.address
    expect(await failureOf(restoreInto(port, dir, {...moment, into: 5}))).toMatch(/^E_TARGET Database 5 is not empty/)
    const later = {...moment, before: {positions: [{...moment.before.positions[0]!, seq: 1_000}]}, into: 9}
    expect(await failureOf(restoreInto(port, dir, later))).toMatch(/^E_NOT_FOUND .*ends before that change/)
    expect(await failureOf(linked(live, (link) => flushEvent(link, id, 3)))).toMatch(/^E_USAGE .*not of 3/)

    expect(await restoreInto(port, dir, {...moment, into: 9})).toMatchObject({keys: 2, outlook: null})
    const reads = 'SELECT 9; DBSIZE; GET last; LLEN list; SELECT 2; GET last; SELECT 5; DBSIZE'
    expect((await send(live.plain, lines(reads))).join('').replaceAll('\r\n', ' ')).toBe(
      '+OK :2 $6 before :2 +OK $5 after +OK :1 ',
    )
    await restoreInto(port, dir, {database: 2, into: 10, until: Date.now() + 60_000})
    expect(await send(live.plain, lines('SELECT 10; GET last'))).toEqual(['+OK\r\n', '$5\r\nafter\r\n'])
  },
)

describe('--load', {tags: ['release']}, () => {
  test('takes the settings and the fsync mode, but not the memory limit', async () => {
    const {plain} = await nodeWithDatabases({load: [backup]})
    expect(await send(plain, SETTINGS)).toEqual(await send(source.standalone!.port, SETTINGS))
    expect(await callOnce(plain, 'CONFIG', 'GET', 'maxmemory')).toMatch(/\r\n0\r\n$/)
  })

  test('claims no lost bucket if it would have to evict from them', async () => {
    const options = {port: await freePort(), dataDir: newPath('n'), replicas: 0, fsync: 'no'} as const
    const killed = await nodeChild(options)
    await callOnce(killed.port, 'SET', 'a', 1)
    killed.process.kill('SIGKILL')
    await killed.exited
    const node = await liveNode(options)
    const lost = async (): Promise<string> => (await linked(node, (link) => link.state())).lost
    await waitFor('all buckets are lost', async () => (await lost()) === '0-16383')
    const small = {maxMemoryBytes: 2 * MB, maxMemoryPolicy: 'allkeys-lru'} as const
    const refusal = await refusalOf({join: [node.address], load: [backup], acceptsLoss: true, ...small})
    expect([refusal.code, await lost()]).toEqual(['E_TARGET', '0-16383'])
  })

  test('refuses data that it would have to evict', async () => {
    const refusal = await refusalOf({load: [backup], maxMemoryBytes: 2 * MB, maxMemoryPolicy: 'allkeys-lru'})
    expect(refusal).toMatchObject({code: 'E_TARGET', hint: expect.stringContaining('kv restore')})
  })
})
