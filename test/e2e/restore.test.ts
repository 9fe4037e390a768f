/**
 * `kv backup` and `kv restore` as an operator runs them, with clusters of processes that have data dirs.
 *
 * @module-tag release
 */
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {tagBucket} from '../../src/base/database-tag.ts'
import {connect} from '../../src/client/index.ts'
import {kv, shell, startKv} from '../cli/kv-command.ts'
import {storedKeys} from '../tools/restore/support.ts'
import {runAll} from '../redis-files/content.ts'
import {send} from '../released/content.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {ProcessCluster} from './support/processes.ts'
import {callOnce} from '../support/raw-connection.ts'
import type {NodeOptions} from '../../src/node/options.ts'

const MB = 1024 * 1024
const lines = (text: string): string[][] => text.split(';').map((line) => line.trim().split(' '))
const nodeFlag = ({ports}: ProcessCluster): string[] => ['--node', `127.0.0.1:${ports.at(-1)!}`]

async function clusterOf(count: number, options: Partial<NodeOptions> = {}): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.start(count, {standalonePort: 0, ...options})
  onTestFinished(() => cluster.stop())
  await cluster.settled(Math.min(count, 2))
  return cluster
}

function fillDatabase({nodes}: ProcessCluster, database: number, keys: number): Promise<void> {
  const sets = Array.from({length: keys}, (_, i) => ['SET', `session:${i}`, String(i).padEnd(4_000), 'EX', 86_400])
  return runAll(nodes[0]!.standalonePort, [['SELECT', database], ...sets])
}

async function fieldOf({ports}: ProcessCluster, name: string): Promise<number[]> {
  const infos = await Promise.all(ports.map((port) => callOnce(port, 'INFO')))
  return infos.map((info) => Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(info)![1]))
}

test(
  'a backup goes through pipes, and its restore outlasts a kill of itself and of a node',
  {timeout: 180_000},
  async () => {
    const [source, target] = await Promise.all([clusterOf(1), clusterOf(3)])
    for (const database of [0, 1, 2]) await fillDatabase(source, database, 1_500)
    const file = join(tempDir('restore').path, 'backup')
    const [from, to] = [source, target].map((cluster) => nodeFlag(cluster).join(' '))
    expect(await shell(`./bin/kv backup - --max-pause 1s ${from} | cat > ${file}`)).toMatchObject({
      ...{exit: 0, stdout: '', stderr: expect.stringContaining('4,500 keys')},
    })
    const unread = await shell(`set -o pipefail; ./bin/kv backup - --max-pause 1s ${from} | true`)
    expect(unread).toMatchObject({exit: 1, stderr: expect.stringContaining('incomplete')})
    const early = await shell(`head -c -1 ${file} | ./bin/kv restore - ${to}`)
    expect(early).toMatchObject({exit: 1, stderr: expect.stringMatching(/on standard input .*truncated/)})

    // Until its restart this node refuses writes, so the restore cannot end before it is killed.
    await callOnce(target.ports[0]!, 'CONFIG', 'SET', 'min-replicas-to-write', 2)
    const killed = startKv(['restore', file, ...nodeFlag(target)])
    await waitFor('the fence is up', async () => (await target.linked((link) => link.state())).restore)
    killed.process.kill('SIGKILL')
    await killed.exited
    await target.nodes[0]!.kill()
    await target.nodes[0]!.start(target.ports)
    await target.settled(2)
    const check = await kv(['cluster', 'check', ...nodeFlag(target)])
    expect(check).toMatchObject({exit: 3, stdout: expect.stringContaining('kv restore --abort')})

    const again = await shell(`cat ${file} | ./bin/kv restore - ${to}`)
    expect(again).toMatchObject({exit: 0, stdout: expect.stringContaining('Restored 4,500 keys')})
    expect(await storedKeys(target.ports)).toEqual(await storedKeys(source.ports))
  },
)

test(
  'a backup of three nodes that are 85 % full is restored into three with the same limit',
  {timeout: 900_000},
  async () => {
    const limit = 64 * MB
    const options = {maxMemoryBytes: limit, maxMemoryPolicy: 'volatile-lru'} as const
    const source = await clusterOf(3, options)
    const plain = (cluster: ProcessCluster): number => cluster.nodes.at(-1)!.standalonePort
    // A new cluster has all three databases on one node, where they do not fit with its other keys.
    const weights = [0, 1, 2].map((tag) => ({bucket: tagBucket(tag), bytes: 20 * MB, usualBytes: 1_300}))
    await source.linked(async (link) => {
      for (const {id} of (await link.state()).members) await link.change({type: 'weights', node: id, weights})
      await waitFor('the sizes are agreed', async () => (await link.state()).heavy?.length === weights.length)
    })
    expect(await kv(['buckets', 'rebalance', ...nodeFlag(source)])).toMatchObject({exit: 0})
    for (const database of [0, 1, 2]) await fillDatabase(source, database, 5_000)
    const client = await connect(`127.0.0.1:${source.ports[0]!}`)
    for (let i = 0; Math.min(...(await fieldOf(source, 'used_memory'))) < 0.85 * limit; i++)
      await Promise.all(Array.from({length: 200}, (_, j) => client.set(`key:${i}:${j}`, 'v'.repeat(1_000))))
    await client.close()
    await send(plain(source), [
      ...lines('SWAPDB 0 1; ACL SETUSER shop on >pw ~shop:* +@all; CONFIG SET notify-keyspace-events Ex timeout 900'),
      ['FUNCTION', 'LOAD', "#!lua name=shop\nredis.register_function('answer', function() return 42 end)"],
    ])
    expect(await kv(['cluster', 'fsync', 'always', ...nodeFlag(source)])).toMatchObject({exit: 0})
    const file = join(tempDir('restore').path, 'backup')
    expect(await kv(['backup', file, '--max-pause', '1s', ...nodeFlag(source)])).toMatchObject({exit: 0})
    const reads = lines(`ACL LIST; FUNCTION LIST WITHCODE; CONFIG GET appendfsync; CONFIG GET notify-keyspace-events;
      CONFIG GET timeout; CONFIG GET maxmemory; DBSIZE; SELECT 1; DBSIZE; SELECT 2; DBSIZE`)
    const expected = [await storedKeys(source.ports), await send(plain(source), reads)]
    await source.stop()

    const target = await clusterOf(3, options)
    const restoring = startKv(['restore', file, ...nodeFlag(target)])
    expect(await restoring.exited, restoring.stderr()).toBe(0)
    expect([await storedKeys(target.ports), await send(plain(target), reads)]).toEqual(expected)
    expect(await fieldOf(target, 'evicted_keys')).toEqual([0, 0, 0])
    await target.settled(2)
  },
)
