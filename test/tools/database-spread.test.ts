/**
 * `kv database spread` beside clients that write on both ports.
 *
 * @module-tag ci
 */
import {expect, onTestFinished, test} from 'vitest'
import {ClusterLink} from '../../src/tools/cluster/cluster-link.ts'
import {abortSpread, spread, type SpreadOptions} from '../../src/tools/database/spread.ts'
import {contentOf, runAll} from '../redis-files/content.ts'
import {randomData} from '../redis-files/random-data.ts'
import {DatabaseNodes} from '../support/database-nodes.ts'
import {storedKeys} from './restore/support.ts'
import {callOnce} from '../support/raw-connection.ts'

async function oneNode(): Promise<{port: number; plain: number; options: SpreadOptions}> {
  const cluster = new DatabaseNodes()
  onTestFinished(() => cluster.stop())
  await cluster.start(1)
  const {address, standalone} = cluster.nodes[0]!
  const link = new ClusterLink([address], {})
  onTestFinished(() => link.close())
  const quiet = {signal: new AbortController().signal, confirm: async () => undefined, onProgress: () => undefined}
  return {port: address.port, plain: standalone!.port, options: {link, database: 0, isOffline: false, ...quiet}}
}

test('no copy overwrites a key that a cluster client has written after the first check', async () => {
  const {port, plain, options} = await oneNode()
  await callOnce(plain, 'SET', 'twin', 1)
  const confirm = async (): Promise<void> => void (await callOnce(port, 'SET', 'twin', 5))
  await expect(spread({...options, confirm})).rejects.toThrow('is also the name of a key of the cluster port')
  expect(await callOnce(plain, 'INCR', 'twin')).toBe(':2\r\n')
  expect(await callOnce(port, 'INCR', 'twin')).toBe(':6\r\n')
})

test('a database that was swapped since the check is not spread', async () => {
  const {plain, options} = await oneNode()
  await runAll(
    plain,
    ['SET a 0', 'SELECT 1', 'SET a 1'].map((line) => line.split(' ')),
  )
  const confirm = async (): Promise<void> => void (await callOnce(plain, 'SWAPDB', 0, 1))
  await expect(spread({...options, confirm})).rejects.toThrow('SWAPDB')
  expect(await callOnce(plain, 'INCR', 'a')).toBe(':2\r\n')
})

test.each([false, true])('all types arrive, with the writes since the check (offline: %s)', async (isOffline) => {
  const {plain, options} = await oneNode()
  await callOnce(plain, 'SET', 'flushed', 1)
  let before: unknown
  const confirm = async (): Promise<void> => {
    const data = randomData({seed: 7, keys: 60, parts: 1_500, hasFieldExpiry: true})
    // The spread database cannot have the names that begin like those of database 1.
    await runAll(plain, [['FLUSHDB'], ...data.filter((args) => !args.some((arg) => String(arg).startsWith('{1}')))])
    await runAll(
      plain,
      ['RPUSH q a b', 'LPOP q', 'RENAME q r', 'SET gone 1', 'DEL gone'].map((line) => line.split(' ')),
    )
    before = await contentOf(plain)
  }
  expect((await spread({...options, isOffline, confirm})).keys).toBeGreaterThan(10)
  expect(await contentOf(plain)).toEqual(before)
})

test("an abort deletes the copies, and none of the cluster port's own keys", async () => {
  const {port, plain, options} = await oneNode()
  const sets = (name: string): string[][] =>
    Array.from({length: 500}, (_, i) => ['SET', `${name}{${i}}`, 'v'.repeat(9_000)])
  await runAll(plain, sets('old'))
  await runAll(port, sets('own'))
  const before = await storedKeys([port])
  const stop = new AbortController()
  const onProgress = (step: string): void => void (step === 'copy' && stop.abort())
  await expect(spread({...options, signal: stop.signal, onProgress})).rejects.toThrow('Interrupted')
  expect((await storedKeys([port])).size).toBeGreaterThan(before.size)
  await abortSpread(options)
  expect(await storedKeys([port])).toEqual(before)
})

test('an offline move whose result cannot fit is refused before the database closes', async () => {
  const {plain, options} = await oneNode()
  await runAll(
    plain,
    Array.from({length: 20_000}, (_, i) => ['SET', `key:${i}`, 'v'.repeat(100)]),
  )
  const used = Number(/used_memory:(\d+)/.exec(await callOnce(plain, 'INFO', 'memory'))![1])
  await callOnce(plain, 'CONFIG', 'SET', 'maxmemory', used + 100_000)
  await expect(spread({...options, isOffline: true})).rejects.toThrow('Nothing was changed')
  expect(await callOnce(plain, 'STRLEN', 'key:1')).toBe(':100\r\n')
})
