/**
 * `node test/released/record-old-clusters.ts NAME` records one of these fixtures with the programs of 0.1 to 0.9:
 *
 *   crossed       a cluster that has run every release from 0.1 to 0.8, and has crashed before each next one
 *   unfinished    single nodes that have crashed during a migration, a restore or a spread
 *   level-rules   Raft entries whose effect depends on the feature level, with the maps that 0.9 makes of them. It takes
 *                 the path of a checkout of 000cab89, the last commit of 0.9
 */
import {rmSync} from 'node:fs'
import {join} from 'node:path'
import {RaftStore} from '../../src/node/raft-store/raft-store.ts'
import {runAll} from '../redis-files/content.ts'
import {startChild, type Child} from '../support/child.ts'
import {freePort} from '../support/ports.ts'
import {tempDir} from '../support/temp.ts'
import {sleep, waitFor} from '../support/wait.ts'
import {packBinary} from './binary-bundle.ts'
import {packJson} from './bundle.ts'
import {send} from './content.ts'
import {unpackProgram} from './program.ts'
import {Recording} from './record-cluster.ts'
import {HAS, contentOf, unpackCluster} from './stored-cluster.ts'
import {UNFINISHED_KEYS, valueOf} from './unfinished.ts'
import type {ClusterMap} from '../../src/core/cluster/map/cluster-map.ts'
import type {MapEntry} from '../../src/core/cluster/map/entry.ts'

const BY_LEVEL = ['', '41c8c0f', 'db74d29', '3075ddd', 'c5efe25', 'a4b0b8b', '67e6455', '0.7.0', '0.8.0', '0.9.0']
const programOf = (level: number): Recording['program'] => ({kv: unpackProgram(BY_LEVEL[level]!), level})
const SETS = Array.from({length: UNFINISHED_KEYS}, (_, i) => ['SET', `key:${i}`, valueOf(i)])
const QUICKLY = {timeoutMs: 60_000, intervalMs: 2}
const {path} = tempDir('release')

async function recordCrossed(): Promise<void> {
  const cluster = await Recording.in(join(path, 'crash'), 3)
  for (let level = 1; level <= 8; level++) {
    cluster.program = programOf(level)
    await cluster.start(level === 1, level > 1 && level <= HAS.journals ? ['--accept-loss'] : [])
    if (level > 1) {
      await send(cluster.nodes[0]!.port, [['CLUSTER', 'CHANGE', JSON.stringify({type: 'level', level: level + 1})]])
      await cluster.operate('cluster', 'upgrade', '--yes')
    }
    if (level >= HAS.journals) await cluster.write(level, level === HAS.journals ? 0 : level - 1)
    if (level === 8) cluster.describe({content: await contentOf(cluster.nodes, level)})
    await cluster.kill()
  }
  packBinary(path, join(import.meta.dirname, 'crossed.files.zst'))
}

async function loneNode(name: string, level: number): Promise<Recording> {
  const cluster = await Recording.in(join(path, name), 1)
  cluster.program = programOf(level)
  await cluster.start(true, ['--fsync', 'always'])
  return cluster
}

function begin(cluster: Recording, ...words: readonly string[]): Child {
  return startChild(cluster.program.kv, cluster.words(...words), {cwd: cluster.path})
}

async function crash(cluster: Recording, tool: Child, sourcePort?: number): Promise<void> {
  tool.process.kill('SIGKILL')
  await tool.exited
  const [state, info] = await send(cluster.nodes[0]!.port, [['CLUSTER', 'STATE'], ['INFO', 'keyspace']]) // prettier-ignore
  console.log(cluster.path, /"(spread|restore|migration)":\{[^}]*/.exec(state!)?.[0], info)
  await cluster.kill()
  cluster.describe({content: [], ...(sourcePort && {sourcePort})})
}

async function recordMigration(level: number): Promise<void> {
  const cluster = await loneNode(`migration-${level}`, level)
  const port = await freePort()
  const flags = ['--port', `${port}`, '--bind', '127.0.0.1', '--save', '', '--repl-diskless-sync-delay', '0']
  const redis = startChild('redis-server', flags, {cwd: tempDir('redis').path})
  await waitFor('Redis serves', () => redis.stdout().includes('Ready to accept'))
  await runAll(port, SETS.slice(0, -100))
  const follower = begin(cluster, 'migrate', 'start', `redis://127.0.0.1:${port}`, '--dir', 'follower')
  await waitFor('kv follows', () => follower.stderr().includes('Following'))
  await runAll(port, SETS.slice(-100))
  await sleep(2_000)
  await crash(cluster, follower, port)
  await redis.stop()
}

async function usedBytes({nodes}: Recording): Promise<number> {
  return Number(/used_memory:(\d+)/.exec((await send(nodes[0]!.port, [['INFO', 'memory']]))[0]!)![1])
}

async function recordRestore(): Promise<void> {
  const source = await loneNode('source', 8)
  const cluster = await loneNode('restore', 8)
  await runAll(source.nodes[0]!.standalonePort, SETS.slice(0, UNFINISHED_KEYS / 2))
  await runAll(source.nodes[0]!.standalonePort, [['SELECT', 1], ...SETS.slice(UNFINISHED_KEYS / 2)])
  await source.operate('backup', join(cluster.path, 'kv.backup'))
  await source.kill()
  rmSync(source.path, {recursive: true})
  const before = await usedBytes(cluster)
  const tool = begin(cluster, 'restore', 'kv.backup')
  await waitFor('some keys are written', async () => (await usedBytes(cluster)) > before + 500_000, QUICKLY)
  await crash(cluster, tool)
}

async function recordSpread(phase: string, ...flags: readonly string[]): Promise<void> {
  const cluster = await loneNode(`spread-${phase}`, 8)
  const {port, standalonePort} = cluster.nodes[0]!
  await runAll(standalonePort, SETS)
  const tool = begin(cluster, 'database', 'spread', '0', '--yes', ...flags)
  const isUnderWay = async (): Promise<boolean> => {
    const [state, count] = await send(port, [['CLUSTER', 'STATE'], ['DBCOUNT', '0-16383', '0']]) // prettier-ignore
    return state!.includes(`"phase":"${phase}"`) && Number(/"keys":(\d+)/.exec(count!)?.[1]) > UNFINISHED_KEYS / 4
  }
  await waitFor(`the phase ${phase}`, isUnderWay, QUICKLY)
  await crash(cluster, tool)
}

async function recordUnfinished(): Promise<void> {
  await recordMigration(7)
  await recordMigration(8)
  await recordRestore()
  await recordSpread('copying')
  await recordSpread('moving', '--offline')
  packBinary(path, join(import.meta.dirname, 'unfinished.files.zst'))
}

const member = (i: number, level: number, life = 0): object => ({
  ...{id: String(i).repeat(40), incarnation: `${String(i).repeat(15)}${life}${level === 1 ? '' : `000${level}`}`},
  ...{host: `10.0.0.${i}`, port: 7000, peerHost: `10.0.0.${i}`, peerPort: 17_000, isVoterOnly: false, hasDataDir: true},
})
const processOf = (i: number, life = 0): {node: string; incarnation: string} => ({
  node: String(i).repeat(40),
  incarnation: `${String(i).repeat(15)}${life}0009`,
})

/** Two nodes that support level 9, in a cluster at `level`. Both have the buckets 0 to 3. */
function pairAt(level: number): object[] {
  const {node: from, incarnation} = processOf(0)
  const {node} = processOf(1)
  const genesis = {type: 'genesis', clusterId: 'c'.repeat(40), replicas: 1, member: member(0, 9), buckets: '0-3'}
  return [
    {...genesis, ...(level > 1 && {level})},
    {type: 'joined', member: member(1, 9)},
    {type: 'assign', node, buckets: '0-3'},
    {type: 'in-sync', from, incarnation, add: node, groups: [{epoch: 1, buckets: '0-3', assignment: 3}]},
  ]
}

function ruleCases(): [string, object[]][] {
  const [first, second] = [processOf(0), processOf(1)]
  const change = {version: 0, token: '0000000a'}
  const back = (i: number): object => ({
    type: 'returned',
    member: member(i, 9, 1),
    previous: processOf(i).incarnation,
    whole: '0-3',
  })
  const recovered = [
    ...[{type: 'down', ...first, also: [second]}, back(0), back(1)],
    {
      ...{type: 'recovered', revision: 7, nodes: [processOf(0, 1), processOf(1, 1)]},
      ...{masters: [{node: first.node, buckets: '0-3'}], behind: [{node: second.node, buckets: '0-1'}]},
    },
  ]
  const lastDisk = [
    {type: 'disk', ...first, isBad: true},
    ...[first, second].map((one) => ({type: 'leaving', ...one, isLeaving: true})),
    {type: 'target', node: second.node, buckets: '0-3'},
  ]
  const restore = {
    token: 'a',
    revision: 1,
    source: 'f00d',
    name: 'kv.backup',
    startedAt: 1,
    isWriting: true,
    into: null,
  }
  const gated: [number, object][] = [
    [2, {type: 'password', isWanted: true}],
    [3, {type: 'fsync', mode: 'always'}],
    [3, {type: 'disk', ...first, isBad: true}],
    [3, back(1)],
    [3, {type: 'given-up', nodes: [second.node], older: [], mark: '0000000a'}],
    [5, {type: 'pin', node: first.node, buckets: '0'}],
    [5, {type: 'swap-databases', ...change, first: 0, second: 1}],
    [5, {type: 'database-events', ...change, bits: 3}],
    [7, {type: 'settings', ...change, removed: [], added: [{name: 'timeout', value: '30', token: '0000000b'}]}],
    [8, {type: 'stopping', ...second, mode: 'restart', waitMs: 300_000, minCopies: 1}],
    [8, {type: 'cluster-stop', ...second, waitMs: 300_000}],
    [8, {type: 'damaged', from: first.node, incarnation: first.incarnation, groups: [{epoch: 1, buckets: '0'}]}],
    [8, {type: 'lease', grantMs: 300, waitMs: 800}],
    [8, {type: 'restoration', ...change, restore}],
    [8, {type: 'spread', ...change, spread: {tag: 2, databases: 16, phase: 'checking'}}],
  ]
  const crossing = ([level, entry]: [number, object]): [string, object[]] => [
    `${(entry as MapEntry).type} below level ${level}, and at it`,
    [...pairAt(level - 1), entry, {type: 'level', level}, entry],
  ]
  const older = {type: 'joined', member: member(2, 4)}
  return [
    ...gated.map(crossing),
    ...[3, 4].map((level): [string, object[]] => [`recovered at level ${level}`, [...pairAt(level), ...recovered]]),
    ...[8, 9].map((level): [string, object[]] => [
      `all nodes leave at level ${level}`,
      [...pairAt(level), ...lastDisk],
    ]),
    ['a member holds the level back', [...pairAt(1), older, {type: 'level', level: 5}, {type: 'level', level: 4}]],
    ['a process is too old', [...pairAt(5), older, {...back(1), member: member(1, 4, 1)}]],
  ]
}

async function recordRules(): Promise<void> {
  const core = join(process.argv[3]!, 'src/core/cluster/map')
  const old = (await import(join(core, 'cluster-map.ts'))) as {ClusterMap: typeof ClusterMap}
  const {nodes} = await unpackCluster('crossed.files.zst', 'crash')
  const {store, state} = await RaftStore.open(nodes[0]!.dir)
  await store.close()
  const real = state!.entries.filter(({kind}) => kind === 'data').map(({data}) => JSON.parse(data) as object)
  const cases = [...ruleCases(), ['a cluster that rose from level 2 to 8', real] as const].map(([name, entries]) => {
    const start = entries === real ? state!.snapshot!.data : undefined
    const map = start ? old.ClusterMap.fromSnapshot(start) : new old.ClusterMap()
    const steps = (entries as MapEntry[]).map((entry) => ({
      ...{entry, isRefused: map.apply(entry).error !== null},
      ...{level: map.level, syncMode: map.syncMode},
    }))
    const told = steps.map(({entry, isRefused, level}) => `${isRefused ? '!' : ''}${entry.type}@${level}`)
    console.log(name, [...new Set(told.slice(4))].join(' '))
    return {name, start, steps, snapshot: map.toSnapshot()}
  })
  packJson(cases, join(import.meta.dirname, 'level-rules.json.zst'))
}

const RECORDERS = {crossed: recordCrossed, unfinished: recordUnfinished, 'level-rules': recordRules}
await RECORDERS[process.argv[2] as keyof typeof RECORDERS]()
