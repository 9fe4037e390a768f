/**
 * `kv proxy` under the worst conditions: nothing runs twice, no reply reaches another user, and its memory stays
 * bounded.
 *
 * @module-tag release
 */
import {afterEach, expect, test} from 'vitest'
import {DATABASE_PATIENCE_MS} from '../../src/constants.ts'
import {ProcessCluster} from '../e2e/support/processes.ts'
import {rssBytes} from '../support/process-memory.ts'
import {encodeCommand, withConnection, type RawConnection} from '../support/raw-connection.ts'
import {sleep, waitFor} from '../support/wait.ts'
import {CountingLoad, ProxyProcess, masterOf, pipeline, startNodes} from './proxy-process.ts'

const MB = 1024 * 1024
const LONG = {timeout: 240_000}

const running: {stop(): Promise<unknown>}[] = []
afterEach(async () => void (await Promise.all(running.splice(0).map((one) => one.stop()))))

function kept<T extends {stop(): Promise<unknown>}>(one: T): T {
  running.push(one)
  return one
}

async function proxyBefore(cluster: ProcessCluster): Promise<ProxyProcess> {
  return kept(await ProxyProcess.start(cluster.nodes.map(({standalonePort}) => standalonePort)))
}

test('two masters die in a row', LONG, async () => {
  const cluster = kept(await startNodes(5, {replicas: 2}))
  const load = await CountingLoad.start(await proxyBefore(cluster), 'load', [], [])
  await (await masterOf(cluster, 0)).kill()
  await load.progress()
  await (await masterOf(cluster, 0)).kill()
  await load.progress()
  await load.stop()
})

test('the proxy is frozen beyond its patience while the master dies, and is then killed', LONG, async () => {
  const cluster = kept(await startNodes(3))
  const proxy = await proxyBefore(cluster)
  const load = await CountingLoad.start(proxy, 'load', [], [])
  const master = await masterOf(cluster, 0)
  proxy.child.process.kill('SIGSTOP')
  await master.kill()
  await sleep(2 * DATABASE_PATIENCE_MS)
  proxy.child.process.kill('SIGCONT')
  await load.progress()
  await load.stop()

  // The next proxy must not find the receipts of this one.
  expect(await pipeline(await proxy.client(), 'INCR n')).toEqual(['1'])
  await proxy.stop()
  const next = await CountingLoad.start(await proxyBefore(cluster), 'next', [], [])
  await next.stop()
})

test('10,000 connections outlive their node', LONG, async () => {
  const cluster = kept(await startNodes(3, {maxClients: 20_000}))
  const proxy = await proxyBefore(cluster)
  const clients: RawConnection[] = []
  // Fewer where a process may open no more than 20,000 files.
  const count = Number(/"maxClients":(\d+)/.exec(proxy.child.stderr())?.[1] ?? 10_000)
  expect(count).toBeGreaterThan(9_900)
  while (clients.length < count)
    clients.push(
      ...(await Promise.all(Array.from({length: Math.min(250, count - clients.length)}, () => proxy.client('PING')))),
    )
  expect(await withConnection(proxy.port, (connection) => connection.call('PING'))).toMatch(/^-ERR max number/)
  const master = await masterOf(cluster, 0)
  const replies = Promise.all(clients.map((client) => pipeline(client, 'INCR n')))
  await master.kill()
  const counts = (await replies).map(([count]) => Number(count)).sort((a, b) => a - b)
  expect(counts).toEqual(clients.map((_, i) => i + 1))
  expect(rssBytes(proxy.child.pid)).toBeLessThan(400 * MB)
})

test('values of 100 MB pass, and clients that do not read them cost little', LONG, async () => {
  const cluster = kept(await ProcessCluster.start(1, {standalonePort: 0}))
  const {standalonePort} = cluster.nodes[0]!
  const value = Buffer.alloc(100 * MB, 'value')
  await pipeline(await (await proxyBefore(cluster)).client(), ['SET', 'large', value])
  const proxy = await proxyBefore(cluster)
  const before = rssBytes(proxy.child.pid)
  const readers = await Promise.all([1, 2, 3, 4].map(() => proxy.client()))
  for (const reader of readers) reader.socket.pause().write(encodeCommand(['GET', 'large']))
  const stats = (): Promise<string> => withConnection(standalonePort, (one) => one.call('INFO', 'commandstats'))
  await waitFor('the node has answered', async () => (await stats()).includes('cmdstat_get:calls=4,'))
  readers[0]!.socket.resume()
  expect((await readers[0]!.reply(60_000)).subarray(`$${value.length}\r\n`.length, -2).equals(value)).toBe(true)
  expect(rssBytes(proxy.child.pid) - before).toBeLessThan(100 * MB)

  await cluster.nodes[0]!.kill()
  readers[1]!.socket.resume()
  const cut = await readers[1]!.untilClosed(30_000)
  const start = cut.subarray(cut.indexOf('\n') + 1)
  expect([start.length < value.length, start.equals(value.subarray(0, start.length))]).toEqual([true, true])
})

test('a client may write a long pipeline before it reads anything', LONG, async () => {
  const proxy = await proxyBefore(kept(await ProcessCluster.start(1, {standalonePort: 0})))
  const client = await proxy.client()
  const [count, text] = [200_000, 'x'.repeat(100)]
  const requests = Buffer.concat(new Array<Buffer>(count).fill(encodeCommand(['ECHO', text])))
  await new Promise((resolve) => client.socket.pause().write(requests, resolve))
  client.socket.resume().end()
  expect((await client.untilClosed(60_000)).length).toBe(count * `$100\r\n${text}\r\n`.length)
})

test('a client whose password has changed between two attempts is closed, and nothing runs', LONG, async () => {
  const cluster = kept(await startNodes(3))
  const proxy = await proxyBefore(cluster)
  const admin = await proxy.client('ACL SETUSER app on >old ~* +@all')
  const client = await proxy.client('AUTH app old', 'INCR n')
  await pipeline(admin, 'ACL SETUSER app <old >new')
  await (await masterOf(cluster, 0)).kill()
  client.write(encodeCommand(['INCR', 'n']))
  expect(await client.untilClosed(30_000)).toHaveLength(0)
  expect(await pipeline(admin, 'GET n')).toEqual(['1'])
})
