/**
 * `kv restore --undo`, `--before-event` and `--replace` on two nodes and a data log. Database 0 is spread.
 *
 * @module-tag release
 */
import {cpSync, readdirSync, rmSync} from 'node:fs'
import {afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi} from 'vitest'
import {tagBucket} from '../../../src/base/database-tag.ts'
import {PLAIN_SUFFIX} from '../../../src/datalog/segment/segment-files.ts'
import {startNode} from '../../../src/node/node.ts'
import {ClusterLink} from '../../../src/tools/cluster/cluster-link.ts'
import {HistoryReader} from '../../../src/tools/cluster/history.ts'
import {spread} from '../../../src/tools/database/spread.ts'
import {ReplayTarget} from '../../../src/tools/replay/target.ts'
import {flushEvent} from '../../../src/tools/restore/flush-event.ts'
import {undoFlush, type UndoOptions, type UndoResult} from '../../../src/tools/restore/undo.ts'
import {connectTo} from '../../node/live-node.ts'
import {runAll} from '../../redis-files/content.ts'
import {DatabaseNodes, DATABASE_OPTIONS} from '../../support/database-nodes.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {backUp} from '../backup/support.ts'
import {failureOf, interrupted, restoreInto, storedKeys} from './support.ts'
import {callOnce} from '../../support/raw-connection.ts'

const cluster = new DatabaseNodes()
const dir = tempDir('log').path
let link: ClusterLink
let ports: number[]
let plain: number

const lines = (text: string): string[][] => text.split(';').map((line) => line.trim().split(' '))
const many = <T>(length: number, make: (i: number) => T): T[] => Array.from({length}, (_, i) => make(i))

async function say(text: string): Promise<string> {
  const client = await connectTo(plain)
  let replies = ''
  for (const line of lines(text)) replies += await client.call(...line)
  return replies
    .replace(/\+OK\r\n|\$\d+\r\n/g, '')
    .replaceAll('\r\n', ' ')
    .trim()
}

/** Every type, keys that take several requests, and keys in the bucket of database 1. */
async function fill(database: number): Promise<void> {
  await runAll(plain, [
    ...lines(
      `SELECT ${database}; SET a 1; SET b 1 EX 9000; SET c 1; SET near{1} 1; SADD set x; ZADD zset 1 x; RPUSH jobs j`,
    ),
    ...lines(
      'HSET hash f 1 g 2; HEXPIRE hash 9000 FIELDS 1 f; EXPIRE hash 9999; XADD log 1-1 f v; XGROUP CREATE log g 0',
    ),
    ['RPUSH', 'long', ...many(3_000, String)],
    ['SET', 'large', 'v'],
  ])
}

/** Few tests do this, because each undo reads the whole log. */
async function enlarge(database: number): Promise<void> {
  await runAll(plain, [
    ['SELECT', `${database}`],
    ['SET', 'large', 'v'.repeat(1_200_000)],
  ])
}

/** Resolves to the id of the flush's first event. */
async function flushed(flush: () => Promise<unknown>, count = 1): Promise<number> {
  const [reader, ids] = [new HistoryReader(link), [] as number[]]
  const beganAt = Date.now()
  await flush()
  await waitFor('the events are agreed', async () => {
    for (const {id, kind, time} of await reader.next()) if (kind === 'flush' && time >= beganAt) ids.push(id)
    return ids.length >= count
  })
  return ids[0]!
}

function undo(event: number, options: Partial<UndoOptions> = {}): Promise<UndoResult> {
  const quiet = {signal: new AbortController().signal, onProgress: () => undefined, announce: async () => undefined}
  return undoFlush({
    link,
    event,
    paths: [dir],
    acceptsLoss: false,
    isDryRun: false,
    timeoutMs: 60_000,
    ...quiet,
    ...options,
  })
}

/** Starts a data log of the cluster, and resolves when writes wait for it. */
async function startLog(nodes: DatabaseNodes, folder: string): Promise<void> {
  const join = [nodes.nodes[0]!.address]
  const dataLog = {dir: folder, ack: 'sync', segmentBytes: 2 ** 22, isDaily: false, isCompressed: false} as const
  nodes.nodes.push(
    await startNode({
      ...DATABASE_OPTIONS,
      hasWatchdog: false,
      join,
      isVoterOnly: true,
      dataLog,
      dataDir: `${folder}/node`,
    }),
  )
  const asking = new ClusterLink(join, {})
  const isOn = async (): Promise<boolean> => (await asking.state()).members.some((one) => one.isLogOn && !one.isDown)
  await waitFor('writes wait for the log', isOn, {timeoutMs: 60_000}).finally(() => asking.close())
}

async function stopLog(): Promise<void> {
  await cluster.nodes.pop()!.stop('test')
  await waitFor('the log is down', async () => (await link.state()).members.every(({log, isDown}) => !log || isDown))
}

beforeAll(async () => {
  await cluster.start(2, {spread: 0, hasWatchdog: false})
  const {address, standalone} = cluster.nodes[0]!
  ports = cluster.nodes.map((node) => node.address.port)
  plain = standalone!.port
  link = new ClusterLink([address], {})
  await startLog(cluster, dir)
}, 120_000)
beforeEach(async () => {
  await callOnce(plain, 'FLUSHALL')
  for (const database of [0, 1, 2]) await fill(database)
})
afterAll(() => (link.close(), cluster.stop()))

test.each(['FLUSHDB', 'FLUSHALL'])('%s in a transaction of the spread database is undone', async (flush) => {
  const before = await storedKeys(ports)
  await undo(await flushed(() => say(`MULTI; GET a; ${flush}; EXEC`)))
  expect(await storedKeys(ports)).toEqual(before)
})

describe.each([0, 1])('database %i', (database) => {
  const inIt = (text: string): Promise<string> => say(`SELECT ${database}; ${text}`)

  test('comes back as it was, and a second run writes nothing', {tags: ['ci']}, async () => {
    await enlarge(database)
    const before = await storedKeys(ports)
    const event = await flushed(() => inIt('FLUSHDB'))
    expect(await undo(event)).toMatchObject({keys: 11, kept: 0, databases: [database]})
    expect(await storedKeys(ports)).toEqual(before)
    await inIt('LPOP jobs')
    expect(await undo(event)).toMatchObject({keys: 0})
  })

  test(
    'keeps what was written or deleted since, and wakes a blocked worker',
    {tags: database === 0 ? ['ci'] : []},
    async () => {
      const event = await flushed(() => inIt('FLUSHDB; SET a new; SET b new; DEL b; HSET hash h 3'))
      const job = inIt('BLPOP jobs 0')
      const announce = async (): Promise<void> => void (await inIt('SET c late; RPUSH long late'))
      expect(await undo(event, {announce})).toMatchObject({keys: 8, kept: 2})
      expect(await inIt('MGET a b c; HLEN hash; LLEN long')).toBe('*3 new $-1 late :1 :1')
      expect(await job).toBe('*2 jobs j')
    },
  )

  test('does not get back what clients tried to delete, before or during the undo', {tags: ['ci']}, async () => {
    await inIt('JSON.SET doc $ 1; SET d 1')
    const event = await flushed(() => inIt('FLUSHDB; DEL a; UNLINK set zset; GETDEL b; JSON.DEL doc; EXPIRE d -1'))
    const announce = async (): Promise<void> => void (await inIt('DEL c long; SET hash new; DEL hash; LPOP jobs'))
    expect(await undo(event, {announce})).toMatchObject({keys: 7, kept: 3})
    expect(await inIt('DBSIZE; EXISTS near{1} jobs log large')).toBe(':4 :4')
    expect((await new HistoryReader(link).next()).find(({cause}) => cause === 'undo-started')?.kind).toBe('restore')
    await waitFor('the end is an event', async () =>
      (await new HistoryReader(link).next()).some(
        ({text}) => text === `The undo of event ${event} brought back 4 keys`,
      ),
    )
  })

  test('does not get back what a later command has replaced by nothing', async () => {
    await inIt('MSET k1 1 k2 1 k3 1 k4 1 k5 1 k6 1 k7 1')
    const commands = [
      ...['GETEX k1 EXAT 1', 'SINTERSTORE k2 {k2}no', 'ZRANGESTORE k3 {k3}no 0 -1', 'SORT {k4}no STORE k4'],
      ...['BITOP OR k5 {k5}no', 'SET k6 v PXAT 1', 'GETEX k7 EX 100'],
    ]
    await undo(await flushed(() => inIt(`FLUSHDB; ${commands.join('; ')}`)))
    expect(await inIt('EXISTS k1 k2 k3 k4 k5 k6; EXISTS k7')).toBe(':0 :1')
  })

  test.each(['FT.DROPINDEX idx DD', 'FT.DROP idx'])('gets its documents and index back after %s', async (drop) => {
    await inIt('FT.CREATE idx PREFIX 1 doc: SCHEMA t TEXT; FT.CREATE other PREFIX 1 x SCHEMA t TEXT')
    await runAll(plain, [['SELECT', `${database}`], ...many(300, (i) => ['HSET', `doc:${i}`, 't', `word ${i}`])])
    await inIt('DEL doc:0')
    const event = await flushed(() => inIt(`${drop}; FT.DROPINDEX other; DEL a doc:1; HSET doc:2 t new`))
    expect((await new HistoryReader(link).next()).find(({id}) => id === event)).toMatchObject({
      text: `The search index idx of database ${database} was dropped with its documents: 299 keys`,
      isLogged: true,
    })
    expect(await undo(event)).toMatchObject({keys: 297, kept: 0, databases: [database]})
    expect(await inIt('EXISTS a doc:0 doc:1; HGET doc:2 t; FT._LIST; FT.SEARCH idx word LIMIT 0 0')).toBe(
      ':0 new *1 +idx *1 :297',
    )
  })

  test('counts each key once although its bucket gets another master during the undo', async () => {
    await runAll(plain, [['SELECT', `${database}`], ...many(600, (i) => ['SET', `page:${i}`, 'v'.repeat(8_000)])])
    const before = await storedKeys(ports)
    const event = await flushed(() => inIt('FLUSHDB'))
    const master = await cluster.masterOf(1)
    const node = cluster.nodes.slice(0, 2).find((one) => one !== master)!.nodeId
    const moved = String(tagBucket(1))
    const announce = async (): Promise<void> => {
      await link.change({type: 'target', node, buckets: moved})
      await waitFor('the bucket has moved', async () => (await cluster.masterOf(1)) !== master)
    }
    expect(await undo(event, {announce})).toMatchObject({keys: 611, kept: 0})
    expect(await storedKeys(ports)).toEqual(before)
  })

  test('is restored beside itself as it was before the first of two flushes', async () => {
    const event = await flushed(() => inIt('FLUSHDB; SET a new; SET z 1; FLUSHDB'), 2)
    await restoreInto(ports[0]!, dir, {...(await flushEvent(link, event, database)), into: 9})
    expect(await say('SELECT 9; DBSIZE; GET a')).toBe(':11 1')
  })

  test('is replaced from a backup, and keeps its kind', async () => {
    const [before, {path}] = [await storedKeys(ports), await backUp(ports[0]!)]
    const asked: number[][] = []
    const confirm = async (...counts: number[]): Promise<void> => void asked.push(counts)
    await inIt('SET a new; SET z 1; RPUSH long more')
    await restoreInto(ports[0]!, path, {database, replacing: {measure: async () => 0, confirm}})
    expect([asked, await storedKeys(ports)]).toEqual([[[database, 12, 11]], before])
  })
})

test.each([
  ['a standalone port', () => say('FLUSHALL'), 3],
  ['the cluster port of each master', () => Promise.all(ports.map((port) => callOnce(port, 'FLUSHALL'))), 4],
] as const)('one command undoes FLUSHALL on %s', async (_, flush, events) => {
  const before = await storedKeys(ports)
  expect(await undo(await flushed(flush, events))).toMatchObject({keys: 33})
  expect(await storedKeys(ports)).toEqual(before)
})

test('the undo of FLUSHDB on the cluster port brings back only what that has deleted', {tags: ['ci']}, async () => {
  const before = await storedKeys(ports)
  const event = await flushed(() => Promise.all(ports.map((port) => callOnce(port, 'FLUSHDB'))), 2)
  expect(await say('DBSIZE; SELECT 1; DBSIZE')).toBe(':0 :11')
  expect(await undo(event)).toMatchObject({keys: 11, kept: 0})
  expect(await storedKeys(ports)).toEqual(before)
})

test('a request that is sent twice does not count its own keys as newer', async () => {
  const event = await flushed(() => say('SELECT 1; FLUSHDB'))
  const {call} = ReplayTarget.prototype as {call: ReplayTarget['call']}
  const spy = vi.spyOn(ReplayTarget.prototype, 'call').mockImplementation(async function (this: ReplayTarget, ...args) {
    await call.apply(this, args)
    return call.apply(this, args)
  })
  expect(await undo(event).finally(() => spy.mockRestore())).toMatchObject({keys: 11, kept: 0})
})

test('a key that a transaction deletes after its flush stays deleted', async () => {
  const event = await flushed(() => say('SELECT 1; MULTI; FLUSHDB; DEL a; SET b 2; DEL b; EXEC'))
  expect(await undo(event)).toMatchObject({keys: 9})
  expect(await say('SELECT 1; EXISTS a b')).toBe(':0')
})

test('a copy of the log that lacks the newest changes is refused', async () => {
  const copy = tempDir('copy').path
  const event = await flushed(() => say('SELECT 1; FLUSHDB'))
  cpSync(dir, copy, {recursive: true, filter: (path) => path === dir || path.endsWith(PLAIN_SUFFIX)})
  await say('SELECT 1; DEL a')
  expect(await failureOf(undo(event, {paths: [copy], timeoutMs: 500}))).toMatch(
    /^E_TARGET The data log lacks the newest/,
  )
})

test('after a gap, the undo refuses only if it would bring back keys of that bucket', async () => {
  const first = await flushed(() => say('SELECT 1; FLUSHDB'))
  await say('SELECT 3; SET rewritten old')
  const [second, third] = [await flushed(() => say('SELECT 2; FLUSHDB')), await flushed(() => say('SELECT 3; FLUSHDB'))]
  await stopLog()
  await say('SELECT 1; SET a new; DEL a; SET b new')
  for (const database of ['1', '3'])
    await runAll(plain, [['SELECT', database], ...many(20, () => ['SET', 'rewritten', 'v'.repeat(900_000)])])
  await startLog(cluster, dir)
  expect(await failureOf(undo(first))).toMatch(
    /^E_TARGET The data log has a gap in 1 bucket \(9842\).* 10 keys .* Nothing was written/,
  )
  expect([await undo(second), await undo(third)]).toMatchObject([{keys: 11}, {keys: 0}])
  expect(await undo(first, {acceptsLoss: true})).toMatchObject({keys: 10, remarks: [expect.stringContaining('a gap')]})
})

test('keys follow their database through SWAPDB', async () => {
  const event = await flushed(() => say('SWAPDB 2 3; SELECT 3; FLUSHDB; SWAPDB 3 4'))
  expect(await undo(event)).toMatchObject({databases: [4]})
  expect(await say('SELECT 4; DBSIZE')).toBe(':11')
})

test('a wrong event, a wrong file and a lack of room are refused, and nothing is written', {tags: ['ci']}, async () => {
  for (const database of [0, 1, 2]) await enlarge(database)
  const {path} = await backUp(ports[0]!)
  const event = await flushed(() => say('FLUSHDB'))
  expect(await failureOf(undo(1))).toMatch(/^E_USAGE Event 1 is not a flush/)
  expect(await failureOf(undo(9_999))).toMatch(/^E_NOT_FOUND/)
  expect(await failureOf(undo(event, {paths: [path]}))).toMatch(/^E_USAGE .* is a backup/)
  await callOnce(ports[1]!, 'CONFIG', 'SET', 'maxmemory', '3mb')
  expect(await failureOf(undo(event))).toMatch(/^E_TARGET .* would need .* Nothing was written/)
  await callOnce(ports[1]!, 'CONFIG', 'SET', 'maxmemory', 0)
  expect(await say('DBSIZE')).toBe(':0')
})

test("another cluster's log and a log that lacks a segment are refused, and nothing is written", async () => {
  const [other, foreign, holed] = [new DatabaseNodes(), tempDir('foreign').path, tempDir('holed').path]
  await other.start(1, {hasWatchdog: false})
  await startLog(other, foreign).finally(() => other.stop())
  for (let database = 3; database < 11; database++) await enlarge(database)
  const event = await flushed(() => say('FLUSHDB'))
  cpSync(dir, holed, {recursive: true, filter: (path) => path === dir || path.endsWith(PLAIN_SUFFIX)})
  rmSync(`${holed}/${readdirSync(holed).sort()[1]}`)
  expect(await failureOf(undo(event, {paths: [foreign]}))).toMatch(/^E_USAGE .* comes from a different cluster/)
  expect(await failureOf(undo(event, {paths: [holed]}))).toMatch(/^E_LOG_MISSING /)
  expect(await say('DBSIZE')).toBe(':0')
})

test('the scan of the log reports a share that rises', async () => {
  for (let i = 0; i < 200; i++) await callOnce(plain, 'INCR', 'counter')
  const shares: number[] = []
  await undo(await flushed(() => say('FLUSHDB')), {
    onProgress: (phase, done, total) => void (phase === 'scan' && shares.push(done / total)),
  })
  expect(shares).toEqual(shares.toSorted((a, b) => a - b))
  expect([shares[0]! <= 1 / 3, shares.at(-1)! > 0.9, shares.at(-1)! <= 1]).toEqual([true, true, true])
})

test('after Ctrl-C the same command continues', async () => {
  await runAll(plain, [['SELECT', '1'], ...many(1_000, (i) => ['SET', `page:${i}`, 'v'.repeat(8_000)])])
  const before = await storedKeys(ports)
  const event = await flushed(() => say('SELECT 1; FLUSHDB'))
  expect(await failureOf(undo(event, interrupted()))).toMatch(/^E_INTERRUPTED .* of 1,011 keys are back/)
  expect((await undo(event)).keys).toBeLessThan(1_011)
  expect(await storedKeys(ports)).toEqual(before)
})

test('a stopped log is refused, because it lacks later deletions', async () => {
  const event = await flushed(() => say('SELECT 1; FLUSHDB'))
  await stopLog()
  expect(await failureOf(undo(event))).toMatch(/^E_TARGET The data log .* is down/)
  expect(await undo(event, {acceptsLoss: true})).toMatchObject({keys: 11})
  await startLog(cluster, dir)
})

test('keys that were written while the log was stopped come back too', async () => {
  await stopLog()
  await say('SET missed 1; DEL a; SELECT 1; SET missed 1; DEL a')
  await startLog(cluster, dir)
  const before = await storedKeys(ports)
  await undo(await flushed(() => say('FLUSHALL'), 3))
  expect(await storedKeys(ports)).toEqual(before)
})

test('a log that began after the flush is refused', async () => {
  const late = tempDir('late').path
  const events = [await flushed(() => say('FLUSHDB')), await flushed(() => say('SELECT 1; FLUSHDB'))]
  await stopLog()
  await startLog(cluster, late)
  for (const event of events)
    expect(await failureOf(undo(event, {paths: [late]}))).toMatch(/^E_NOT_FOUND The log does not have/)
  expect(await say('DBSIZE; SELECT 1; DBSIZE')).toBe(':0 :0')
})

test('a key that was deleted after its database was spread stays deleted', async () => {
  const [nodes, folder] = [new DatabaseNodes(), tempDir('spread').path]
  await nodes.start(1, {hasWatchdog: false})
  const {address, standalone} = nodes.nodes[0]!
  const own = new ClusterLink([address], {})
  onTestFinished(() => (own.close(), nodes.stop()))
  await startLog(nodes, folder)
  await runAll(standalone!.port, lines('MSET a 1 b 1 c 1; FLUSHDB'))
  const {id} = await waitFor('the event', async () =>
    (await new HistoryReader(own).next()).find(({kind}) => kind === 'flush'),
  )
  const quiet = {signal: new AbortController().signal, onProgress: () => undefined, confirm: async () => undefined}
  await spread({link: own, database: 0, isOffline: false, ...quiet})
  await runAll(standalone!.port, lines('DEL a; SET b 2; DEL b'))
  expect(await undo(id, {link: own, paths: [folder]})).toMatchObject({keys: 1})
  expect(await callOnce(standalone!.port, 'KEYS', '*')).toBe('*1\r\n$1\r\nc\r\n')
})
