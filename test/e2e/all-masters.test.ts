/**
 * Cluster clients on three nodes, each of which is master of some buckets and replica of others. A client must find all
 * three masters, reach all keys with its commands for all masters, and never be redirected.
 *
 * @module-tag release
 */
import {Cluster as Ioredis} from 'ioredis'
import {Cluster as Iovalkey} from 'iovalkey'
import {createCluster} from 'redis'
import {afterAll, beforeAll, expect, it, onTestFinished} from 'vitest'
import {connect} from '../../src/client/index.ts'
import {run} from '../support/child.ts'
import {DatabaseNodes} from '../support/database-nodes.ts'
import {needsPrograms} from '../support/programs.ts'
import {waitFor} from '../support/wait.ts'
import {callOnce} from '../support/raw-connection.ts'

const NAMES = Array.from({length: 100}, (_, i) => `item:${i}`)
const RIGHT = {masters: 3, found: 100, counted: 100, left: 0}
const cluster = new DatabaseNodes()
const seed = (): {host: string; port: number} => cluster.nodes[1]!.address
const onAll = (...words: string[]) => Promise.all(cluster.nodes.map(({address}) => callOnce(address.port, ...words)))
const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b)

beforeAll(() => cluster.start(3), 90_000)
afterAll(() => cluster.stop())

/** Runs a client on an empty cluster. */
async function expectRight(use: () => Promise<unknown>): Promise<void> {
  await onAll('FLUSHALL')
  await onAll('CONFIG', 'RESETSTAT')
  expect(await use()).toEqual(RIGHT)
  expect((await onAll('INFO', 'errorstats')).join('')).not.toContain('MOVED')
}

it.each([
  ['redis-py', 'python3-redis', '/usr/bin/python3', 'all_masters.py'],
  ['phpredis', 'php-redis', 'php', 'all_masters.php', 'phpredis'],
  ['Predis', 'php-predis', 'php', 'all_masters.php', 'predis'],
  ['redis-rb', 'ruby-redis', 'ruby', 'all_masters.rb'],
])('%s', async (...[, library, program, file, ...args]) => {
  needsPrograms(library)
  await expectRight(async () => {
    const done = await run(program, [`${import.meta.dirname}/support/${file}`, ...args, String(seed().port)])
    expect(done.exit, done.stdout + done.stderr).toBe(0)
    return JSON.parse(done.stdout) as unknown
  })
})

it.each([
  ['ioredis', Ioredis],
  ['iovalkey', Iovalkey as unknown as typeof Ioredis],
])('%s, reading from replicas', async (_, Cluster) => {
  const client = new Cluster([seed()], {scaleReads: 'slave'})
  onTestFinished(() => client.disconnect())
  await waitFor('it is ready', () => client.status === 'ready')
  await expectRight(async () => {
    await Promise.all(NAMES.map((name) => client.set(name, 1)))
    const masters = client.nodes('master')
    const found = (await Promise.all(masters.map((master) => master.keys('*')))).flat().length
    const counted = sum(await Promise.all(masters.map((master) => master.dbsize())))
    await Promise.all(masters.map((master) => master.flushall()))
    return {masters: masters.length, found, counted, left: sum(await Promise.all(NAMES.map((n) => client.exists(n))))}
  })
})

it.each([false, true])('node-redis with useReplicas %s', async (useReplicas) => {
  const client = createCluster({rootNodes: [{socket: seed()}], useReplicas})
  await client.connect()
  onTestFinished(() => client.destroy())
  await expectRight(async () => {
    await Promise.all(NAMES.map((name) => client.set(name, '1')))
    const masters = await Promise.all(client.masters.map((master) => client.nodeClient(master)))
    const found = (await Promise.all(masters.map((master) => master.keys('*')))).flat().length
    const counted = sum(await Promise.all(masters.map((master) => master.dbSize())))
    await Promise.all(masters.map((master) => master.flushAll()))
    return {masters: masters.length, found, counted, left: sum(await Promise.all(NAMES.map((n) => client.exists(n))))}
  })
})

it("kv's own library scans all masters", async () => {
  await onAll('FLUSHALL')
  const client = await connect(`${seed().host}:${seed().port}`)
  onTestFinished(() => client.close())
  await Promise.all(NAMES.map((name) => client.set(name, '1')))
  const found: unknown[] = []
  for await (const name of client.scan()) found.push(name)
  expect(found).toHaveLength(NAMES.length)
})

it('CLUSTERSCAN finds every key, when a client routes its cursor as a key', async () => {
  const client = new Ioredis([seed()])
  onTestFinished(() => client.disconnect())
  await onAll('FLUSHALL')
  const names = [...NAMES, ...NAMES.map((name) => `{same}${name}`)]
  await Promise.all(names.map((name) => client.set(name, 1)))
  const found: string[] = []
  let cursor = '0'
  do {
    const [next, keys] = (await client.call('CLUSTERSCAN', cursor, 'COUNT', 7)) as [string, string[]]
    found.push(...keys)
    cursor = next
  } while (cursor !== '0')
  expect(found.sort()).toEqual(names.sort())
})

it('redis-cli --cluster call reaches all masters', async () => {
  const address = `${seed().host}:${seed().port}`
  const {stdout} = await run('redis-cli', ['--cluster', 'call', address, 'PING', '--cluster-only-masters'])
  expect(stdout.match(/PONG/g)).toHaveLength(3)
})
