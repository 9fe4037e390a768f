/**
 * Lanes to three masters under the worst conditions: nothing runs twice, no reply or right reaches another user, and
 * memory stays bounded.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {DATABASE_PATIENCE_MS} from '../../src/constants.ts'
import {rssBytes} from '../support/process-memory.ts'
import {withConnection} from '../support/raw-connection.ts'
import {sleep, waitFor} from '../support/wait.ts'
import {CountingLoad, ProxyProcess, pipeline, startNodes} from './proxy-process.ts'
import {sha1} from '../../src/base/native/sha1.ts'
import type {ProcessCluster} from '../e2e/support/processes.ts'

const MB = 1024 * 1024
const LONG = {timeout: 400_000}
const ON_LANES = 'kv_proxy_lane_requests_total'

async function start(): Promise<{cluster: ProcessCluster; proxy: ProxyProcess}> {
  const cluster = await startNodes(3, {spread: 0})
  onTestFinished(() => cluster.stop())
  const proxy = await ProxyProcess.start(cluster.nodes.map(({standalonePort}) => standalonePort))
  onTestFinished(() => proxy.stop())
  const client = await proxy.client()
  const reads = Array.from({length: 50}, (_, i) => `GET ${i}`)
  await waitFor('lanes reach all masters', async () => {
    const before = await proxy.metric(ON_LANES)
    await pipeline(client, ...reads)
    return (await proxy.metric(ON_LANES)) === before + reads.length
  })
  return {cluster, proxy}
}

test('300 users keep to their own keys, also when a master dies', LONG, async () => {
  const {cluster, proxy} = await start()
  const users = Array.from({length: 300}, (_, i) => i)
  await pipeline(await proxy.client(), ...users.map((i) => `ACL SETUSER u${i} on >pw${i} ~u${i}:* +incrby +get`))
  const clients = []
  for (const i of users) clients.push(await proxy.client(`AUTH u${i} pw${i}`))
  for (const round of [1, 2, 3]) {
    const done = clients.map(async (client, i) => {
      const requests = [...'abcd'].map((key) => `INCRBY u${i}:${key} ${i}`)
      expect(await pipeline(client, ...requests)).toEqual(requests.map(() => String(round * i)))
      if (round > 1) await expect(pipeline(client, `GET u${i + 1}:a`)).rejects.toThrow(/^NOPERM/)
    })
    await Promise.all([...done, round === 2 && Promise.race(done).then(() => cluster.nodes[1]!.kill())])
  }
  expect(await proxy.metric(ON_LANES)).toBeGreaterThan(4 * users.length)
})

test('bundles, scripts and transactions run once and in order while each node is killed', LONG, async () => {
  const {cluster, proxy} = await start()
  const script = "return redis.call('INCR', KEYS[1])"
  await pipeline(await proxy.client(), ['SCRIPT', 'LOAD', script])
  const [rounds, keys] = [[0, 0, 0, 0], Array.from({length: 20}, (_, i) => i)]
  const kinds: ((key: number) => string[])[] = [
    (key) => [`RPUSH list:${key} x`],
    (key) => [`EVALSHA ${sha1(script)} 1 script:${key}`],
    (key) => ['MULTI', `INCR {tag${key}}a`, `INCR {tag${key}}b`, 'EXEC'],
    (key) => ['MULTI', `INCR from:${key}`, `INCR to:${key}`, 'EXEC'],
  ]
  let isOver = false
  const writers = kinds.map(async (requestsFor, kind) => {
    for (const client = await proxy.client(); !isOver; rounds[kind]!++) {
      const replies = (await pipeline(client, ...keys.flatMap(requestsFor))).flat()
      expect(new Set(replies.filter((one) => one !== 'OK' && one !== 'QUEUED'))).toEqual(
        new Set([`${rounds[kind]! + 1}`]),
      )
    }
  })
  const read = async (): Promise<void> => {
    for (const client = await proxy.client(); !isOver;) {
      const [later] = await pipeline(client, 'LLEN list:19')
      expect(Number((await pipeline(client, 'LLEN list:0'))[0])).toBeGreaterThanOrEqual(Number(later))
    }
  }
  let addedCount = 0
  const addWatching = async (other: string): Promise<void> => {
    for (const client = await proxy.client(); !isOver;) {
      const [, count] = await pipeline(client, 'WATCH count', 'GET count')
      const replies = await pipeline(client, 'MULTI', `SET count ${Number(count) + 1}`, `INCR ${other}`, 'EXEC')
      if (replies.at(-1) !== null) addedCount++
    }
  }
  const clients = Promise.all([...writers, read(), ...['{count}1', 'other:1', 'other:2'].map(addWatching)])
  for (const node of cluster.nodes) {
    const before = [...rounds]
    await Promise.race([clients, waitFor('all go on', () => rounds.every((now, i) => now > before[i]! + 3))])
    await node.kill()
    await node.start(cluster.ports)
    await cluster.settled(2)
  }
  isOver = true
  await clients
  expect(await pipeline(await proxy.client(), 'GET count')).toEqual([`${addedCount}`])
  expect(await proxy.metric(ON_LANES)).toBeGreaterThan(rounds[2]! * keys.length)
})

test('small requests go on beside a reply of 100 MB from their bucket', LONG, async () => {
  const {proxy} = await start()
  const [large, small] = [await proxy.client(`SETRANGE {k}large ${100 * MB} x`), await proxy.client()]
  let length = 0
  const read = pipeline(large, 'GET {k}large').then(([value]) => (length = (value as string).length))
  let count = 0
  while (length === 0) expect(await pipeline(small, 'INCR {k}small')).toEqual([String(++count)])
  expect(await read).toBe(100 * MB + 1)
  expect(count).toBeGreaterThan(10)
  expect(rssBytes(proxy.child.process.pid!)).toBeLessThan(400 * MB)
})

test('a password changes under load, and then the proxy is frozen while a master dies', LONG, async () => {
  const {cluster, proxy} = await start()
  const admin = await proxy.client('ACL SETUSER app on >old ~* +@all')
  const app = await CountingLoad.start(proxy, 'app', ['AUTH app old'], ['AUTH app old'])
  await pipeline(admin, 'ACL SETUSER app resetpass >new')
  await app.progress()
  await app.stop()
  const load = await CountingLoad.start(proxy, 'load', [], [], ['AUTH app new'])
  proxy.child.process.kill('SIGSTOP')
  await cluster.nodes[0]!.kill()
  await sleep(2 * DATABASE_PATIENCE_MS)
  proxy.child.process.kill('SIGCONT')
  await load.progress()
  await load.stop()
})

test('20,000 short connections leave nothing behind', LONG, async () => {
  const {cluster, proxy} = await start()
  const count = async (key: number): Promise<void> => {
    for (let i = 1; i <= 400; i++)
      expect(await withConnection(proxy.port, (client) => pipeline(client, `INCR ${key}`))).toEqual([String(i)])
  }
  await Promise.all(Array.from({length: 50}, (_, key) => count(key)))
  for (const {child} of [proxy, ...cluster.nodes]) expect(rssBytes(child!.process.pid!)).toBeLessThan(350 * MB)
  const client = await proxy.client()
  await waitFor(
    'the nodes have forgotten them',
    async () => (await client.call('CLIENT', 'LIST')).split('\n').length < 12,
  )
})

test('the paused writes of a killed client do not run', LONG, async () => {
  const {cluster, proxy} = await start()
  const admin = await proxy.client('ACL SETUSER app on nopass ~* +@all')
  for (const port of [proxy.port, cluster.nodes[0]!.standalonePort])
    for (const key of 'abc')
      await withConnection(port, async (client) => {
        await pipeline(admin, 'CLIENT PAUSE 60000 WRITE')
        client.write(`AUTH app x\r\nINCR ${key}\r\n`)
        await client.reply()
        await pipeline(admin, 'CLIENT KILL USER app')
        expect(String(await client.untilClosed())).toBe('')
        expect(await pipeline(admin, `GET ${key}`, 'CLIENT UNPAUSE', `GET ${key}`)).toEqual([null, 'OK', null])
      })
})
