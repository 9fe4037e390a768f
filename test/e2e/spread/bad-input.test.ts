/**
 * Requests over several buckets that are huge, endless or cannot run: all or nothing, and no bucket stays held.
 *
 * @module-tag release
 */
import {afterAll, afterEach, beforeAll, expect, onTestFinished, test} from 'vitest'
import {pipeline, ProxyProcess, startNodes} from '../../proxy/proxy-process.ts'
import {callOnce, type RawConnection} from '../../support/raw-connection.ts'
import {waitFor} from '../../support/wait.ts'
import type {ProcessCluster} from '../support/processes.ts'

/** Each of the three nodes is the master of some. */
const KEYS = Array.from({length: 30}, (_, i) => `key:${i}`)
const setAll = (value: string): string[] => ['MSET', ...KEYS.flatMap((key) => [key, value])]

let cluster: ProcessCluster
let proxy: ProxyProcess
let client: RawConnection

beforeAll(async () => {
  cluster = await startNodes(3, {spread: 0})
  proxy = await ProxyProcess.start(cluster.nodes.map(({standalonePort}) => standalonePort))
  client = await proxy.client(setAll('old').join(' '))
}, 120_000)

afterEach(async () => {
  expect(await pipeline(client, ['MGET', ...KEYS], setAll('old'))).toEqual([KEYS.map(() => 'old'), 'OK'])
})

afterAll(async () => {
  await proxy.stop()
  await cluster.stop()
})

test('a transaction of 100,000 keys commits', async () => {
  const names = Array.from({length: 100_000}, (_, i) => `many:${i}`)
  const replies = await pipeline(client, 'MULTI', ...names.map((name) => `INCR ${name}`), 'EXEC')
  expect(replies.at(-1)).toEqual(names.map(() => '1'))
  expect(await pipeline(client, ['DEL', ...names])).toEqual(['100000'])
})

test('a RENAME of 500 MB into another bucket is refused, and the key stays', async () => {
  await pipeline(client, 'SETRANGE large 499999999 x')
  expect(await client.call('RENAME', 'large', 'key:1')).toMatch(
    /^-ERR a value of more than 128 MB .* Nothing was changed/,
  )
  expect(await pipeline(client, 'STRLEN large', 'DEL large')).toEqual(['500000000', '1'])
})

test('an endless script that holds buckets of every node can be killed, and other buckets go on', async () => {
  const [runner, other] = [await proxy.client(), await proxy.client()]
  const script = "for _, key in ipairs(ARGV) do redis.call('SET', key, 'new') end while true do end"
  await pipeline(other, 'FT.CREATE index PREFIX 1 doc: SCHEMA name TAG', 'SELECT 1', 'SET kept 1', 'SELECT 0')
  const ended = pipeline(runner, ['EVAL', script, 0, ...KEYS]).catch((error: Error) => error.message)
  await waitFor('its keys are busy', async () => (await other.call('GET', KEYS.at(-1)!)).startsWith('-BUSY'))
  for (const words of [['FLUSHALL'], ['DBSIZE'], ['FT.SEARCH', 'index', '*']])
    expect(await other.call(...words)).toMatch(/^-BUSY/)
  expect(await pipeline(await proxy.client('SELECT 1'), 'GET kept')).toEqual(['1'])
  expect(await pipeline(other, 'MSET free:1 a free:2 b', 'DEL free:1 free:2', 'SCRIPT KILL')).toEqual(['OK', '2', 'OK'])
  expect(await ended).toMatch(/killed/i)
})

test('one full node fails the whole write', async () => {
  const limit = (bytes: number): Promise<string> =>
    callOnce(cluster.nodes[2]!.port, 'CONFIG', 'SET', 'maxmemory', bytes)
  await limit(1)
  try {
    expect(await client.call(...setAll('new'))).toMatch(/^-OOM /)
  } finally {
    await limit(0)
  }
  await waitFor('it takes writes again', async () => (await client.call(...setAll('old'))) === '+OK\r\n')
})

test('a user who lacks one key changes none', async () => {
  await pipeline(client, 'ACL SETUSER limited on nopass ~key:* +@all')
  onTestFinished(async () => void (await pipeline(client, 'ACL DELUSER limited')))
  const user = await proxy.client('AUTH limited x')
  expect(await user.call(...setAll('new'), 'secret', 'new')).toMatch(/^-NOPERM /)
  expect(await user.call('EVAL', "return redis.call('RENAME', 'key:1', 'secret')", 0)).toMatch(/^-.*permissions/)
  expect(await user.call('SORT', 'key:list', 'GET', 'secret*')).toMatch(/^-ERR .*ACL/)
})
