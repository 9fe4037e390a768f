/**
 * `kv exec` and the console on several nodes, through each kind of port, and on Redis.
 *
 * @module-tag ci
 */
import {expect, onTestFinished, test} from 'vitest'
import {liveNode} from '../../../node/live-node.ts'
import {DatabaseNodes} from '../../../support/database-nodes.ts'
import {needsPrograms} from '../../../support/programs.ts'
import {startRedis} from '../../../support/redis.ts'
import {waitFor} from '../../../support/wait.ts'
import {kv} from '../../kv-command.ts'
import {scanned, sorted, typistAt} from './support.ts'
import {callOnce} from '../../../support/raw-connection.ts'
import {startCluster} from '../../../support/cluster.ts'
import type {RunningNode} from '../../../../src/node/options.ts'

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f']

function settingOf(nodes: readonly RunningNode[], name: string): Promise<(string | undefined)[]> {
  return Promise.all(
    nodes.map(async ({address}) => (await callOnce(address.port, 'CONFIG', 'GET', name)).split('\r\n')[4]),
  )
}

test('a cluster without standalone ports takes keys of several buckets, and CONFIG SET for all nodes', async () => {
  const nodes = await startCluster(2, liveNode)
  const first = nodes[0]!
  const type = await typistAt(first.address.port)
  await type(`MSET ${NAMES.map((name) => `${name} ${name}${name}`).join(' ')}`)
  expect(await type('MGET f none a f')).toEqual(['ff', null, 'aa', 'ff'])
  expect([await sorted(type('KEYS *')), await scanned(type), await type('DEL a b none')]).toEqual([NAMES, NAMES, 2])
  expect(await type('MSET a 1 b')).toMatchObject({error: expect.stringMatching(/^(ERR wrong number|CROSSSLOT)/)})
  expect([await type('SELECT 0'), await type('DBSIZE'), await type('FLUSHDB', 'DBSIZE')]).toEqual(['OK', 4, 0])
  await expect(type('SELECT 1')).rejects.toThrow('needs a standalone port')
  await type('CONFIG SET maxmemory 100mb')
  await waitFor('both nodes have it', async () =>
    (await settingOf(nodes, 'maxmemory')).every((one) => one === '104857600'),
  )
  await type('CONFIG SET requirepass pw')
  for (const {address} of nodes) expect(await callOnce(address.port, 'PING')).toMatch(/^-NOAUTH/)
})

test('three nodes look like one server through either port, also after the first has gone', async () => {
  const cluster = new DatabaseNodes()
  onTestFinished(() => cluster.stop())
  await cluster.start(3)
  const {nodes} = cluster
  const [first, second] = nodes as [RunningNode, RunningNode]
  const typists = [await typistAt(first.address.port), await typistAt(first.standalone!.port)]
  for (const [i, port] of [first.address.port, first.standalone!.port].entries()) {
    const lines = [
      'on all echo hi',
      `on ${second.nodeId.slice(0, 8)} cluster myid`,
      'select 2',
      'on all incr n',
      'node list',
    ]
    const {stdout} = await kv(['repl', '-n', `127.0.0.1:${port}`], {input: lines.join('\n')})
    expect(stdout).toMatch(new RegExp(`^(\\S+\nhi\n){3}${second.nodeId}\nOK\n${i + 1}\nNODE`))
    const value = ['restart', 'leave'][i]!
    const before = await settingOf(nodes, 'on-stop')
    await typists[i]!(`CONFIG SET on-stop ${value}`, `CONFIG SET maxclients ${500 + i}`)
    expect(await settingOf(nodes, 'on-stop')).toEqual([value, before[1], before[2]])
    await waitFor('all have it', async () =>
      (await settingOf(nodes, 'maxclients')).every((one) => one === `${500 + i}`),
    )
  }
  await kv(['exec', '-n', `127.0.0.1:${second.address.port}`, '--this-node', 'CONFIG', 'SET', 'maxclients', '7'])
  expect(await settingOf(nodes, 'maxclients')).toEqual(['501', '7', '501'])
  await typists[0]!('SET counter 0')
  for (const type of typists) await type.session.look()
  await first.stop('the test')
  expect([await typists[0]!('GET counter', 'INCR counter'), await typists[1]!('GET counter', 'INCR counter')]).toEqual([
    1, 2,
  ])
  expect(typists[1]!.notes).toEqual([expect.stringContaining('does not answer any more')])
})

test('Redis gets the commands as they are typed, and none of kv', async () => {
  needsPrograms('redis-server')
  const redis = await startRedis({config: {'cluster-enabled': 'no'}})
  onTestFinished(() => redis.stop())
  const type = await typistAt(redis.port)
  expect(await type('MSET a 1 {3}b 2', 'CONFIG SET maxmemory 9mb', 'SELECT 3', 'SET c 1', 'FLUSHDB')).toBe('OK')
  expect(await type('INFO errorstats')).not.toContain('errorstat_')
  expect(await sorted(type('SELECT 0', 'KEYS *'))).toEqual(['a', '{3}b'])
})
