/**
 * The offline upgrade of a cluster below feature level 9, when it does not go as the manual says. The older nodes run
 * 0.9, on the data dirs of earlier releases.
 *
 * @module-tag release
 */
import {readFileSync, readdirSync} from 'node:fs'
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {FEATURE_LEVEL, LEVEL_OLDEST} from '../../src/base/feature-level.ts'
import {BLOCK_HEAD_BYTES} from '../../src/datalog/segment/segment-format.ts'
import {parseFacts, type StoredFacts} from '../../src/node/cluster/cluster-facts.ts'
import {readFrameFile} from '../../src/node/raft-store/load.ts'
import {unpack} from '../released/bundle.ts'
import {send} from '../released/content.ts'
import {VersionedNode, unpackProgram} from '../released/program.ts'
import {LATEST} from '../released/releases.ts'
import {NOW, RunningCluster} from '../released/running-cluster.ts'
import {askMasters} from '../released/stored-cluster.ts'
import {requestsOf} from '../released/types.ts'
import {run, startChild} from '../support/child.ts'
import {freePort} from '../support/ports.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {callOnce} from '../support/raw-connection.ts'
import {Server} from '../cli/start/support.ts'

const LONG = {timeout: 240_000}
const LEVEL_8 = ['0.8.0/cluster.files.zst', 'crash'] as const
const PATIENT = {timeoutMs: 60_000}

const levelIn = async (dir: string): Promise<number> =>
  parseFacts((await readFrameFile(join(dir, 'raft/facts'))) as StoredFacts).level

/** The segments of the journal, by name. */
function segmentsIn(dir: string): Record<string, Buffer> {
  const names = readdirSync(join(dir, 'log')).filter((name) => name.endsWith('.kvlog'))
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(dir, 'log', name))]))
}

async function newNode(kv: string): Promise<VersionedNode> {
  const node = new VersionedNode(await freePort(), kv, ['node', 'start', '--data-dir', tempDir('upgrade').path])
  onTestFinished(async () => void (node.isRunning && (await node.kill())))
  return node
}

test('a node refuses to start while older nodes run its cluster, and names both ways out', LONG, async () => {
  const then = unpackProgram(LATEST)
  const cluster = await RunningCluster.of(...LEVEL_8)
  const [first, second, third] = cluster.nodes as [VersionedNode, VersionedNode, VersionedNode]
  const {dir} = cluster.stored.nodes[2]!
  await cluster.start(then)
  await cluster.expectWhole(8)

  const joining = (await newNode(NOW)).start([first.port])
  await expect(joining).rejects.toThrow(/E_LEVEL.*at feature level 8, and this kv needs 9.*stop all its nodes/s)

  await third.kill()
  const before = segmentsIn(dir)
  const refusal = /E_LEVEL.*an older kv still runs at .*stop all nodes.*start it once with 0\.9/s
  await expect(cluster.start(NOW, [third])).rejects.toThrow(refusal)
  expect([segmentsIn(dir), await levelIn(dir)]).toEqual([before, 8])
  await cluster.start(then, [third])
  await cluster.expectWhole(8)

  // The new nodes would be a majority, and the old one has no lease.
  const others = cluster.all.filter((node) => node !== first)
  await Promise.all(others.map((node) => node.kill()))
  const starts = await Promise.allSettled(others.map((node) => cluster.start(NOW, [node])))
  const named = expect.stringContaining(`an older kv still runs at 127.0.0.1:${first.port},`) as string
  expect(starts).toMatchObject(others.map(() => ({reason: {message: named}})))
  expect(await levelIn(cluster.stored.nodes[1]!.dir)).toBe(8)
  expect(second.isRunning).toBe(false)

  await first.kill()
  await cluster.start()
  await cluster.expectWhole(FEATURE_LEVEL)
  await expect((await newNode(then)).start([first.port])).rejects.toThrow(/reaches only 9: install the version/)
})

test('a node without a majority serves nothing, and exits when the old version starts again', LONG, async () => {
  const then = unpackProgram(LATEST)
  const cluster = await RunningCluster.of('67e6455/cluster.files.zst', 'crash')
  const [first, ...others] = cluster.all as [VersionedNode, ...VersionedNode[]]
  const {dir} = cluster.stored.nodes[0]!
  await cluster.start(NOW, [first])
  expect(await callOnce(first.port, 'GET', 'plain')).toMatch(/^-CLUSTERDOWN/)
  await cluster.start(then, others)
  expect(await first.child!.exited).toBe(1)
  expect(first.child!.stderr()).toMatch(/an older kv still runs at .*stop all nodes/)
  const formats = Object.values(segmentsIn(dir)).map((bytes) => bytes.readUInt16LE(BLOCK_HEAD_BYTES))
  expect([new Set(formats), await levelIn(dir)]).toEqual([new Set([1]), 6])
  await cluster.start(then, [first])
  await cluster.expectWhole(6)
})

const MOMENTS: Readonly<Record<string, (dir: string) => boolean | Promise<boolean>>> = {
  'a node has closed its data dir': async (dir) => (await levelIn(dir)) === FEATURE_LEVEL,
  'a node has stored the entry': (dir) => readFileSync(join(dir, 'raft/log')).includes('isOffline'),
  'a node has written a segment of the new format': (dir) =>
    Object.values(segmentsIn(dir)).some((bytes) => bytes[BLOCK_HEAD_BYTES] === 4),
}

test.for(Object.keys(MOMENTS))('the upgrade goes on after all nodes crash when %s', LONG, async (moment) => {
  const cluster = await RunningCluster.of('67e6455/cluster.files.zst', 'crash')
  const dirs = cluster.stored.nodes.map(({dir}) => dir)
  for (const node of cluster.all) node.begin()
  const firstThere = async (): Promise<VersionedNode | undefined> => {
    for (const [i, dir] of dirs.entries()) if (await MOMENTS[moment]!(dir)) return cluster.nodes[i]
    return undefined
  }
  const node = await waitFor(moment, firstThere, {...PATIENT, intervalMs: 1})
  await cluster.kill()
  await expect(cluster.start(unpackProgram(LATEST), [node])).rejects.toThrow(/level 10, .*only 9: install the version/)
  await cluster.start()
  await cluster.expectWhole(FEATURE_LEVEL)
})

test('a majority upgrades without a node that is down, which follows later', LONG, async () => {
  const cluster = await RunningCluster.of(...LEVEL_8)
  const late = cluster.nodes[2]!
  const others = cluster.all.filter((node) => node !== late)
  await cluster.start(NOW, others)
  const ports = cluster.nodes.slice(0, 2).map(({port}) => port)
  const read = async (): Promise<string> => (await askMasters(ports, [['GET', 'plain']]))[0]!
  await waitFor('the cluster serves', async () => (await read()) === '$5\r\nvalue\r\n', PATIENT)
  expect(await cluster.operate(['cluster', 'upgrade', '--yes'])).toContain('at feature level 10 already')
  await cluster.start(NOW, [late])
  await cluster.expectWhole(FEATURE_LEVEL)
})

test(
  'a node that was down during the upgrade to level 9 joins the nodes of 0.9, and so does a new one',
  LONG,
  async () => {
    const then = unpackProgram(LATEST)
    const cluster = await RunningCluster.of(...LEVEL_8)
    const late = cluster.nodes[2]!
    await cluster.start(then)
    await cluster.expectWhole(8)
    await late.kill()
    await cluster.operate(['cluster', 'upgrade', '--yes'])
    expect(await levelIn(cluster.stored.nodes[2]!.dir)).toBe(8)
    await cluster.start(NOW, [late])
    await cluster.expectWhole(LEVEL_OLDEST)
    const added = await newNode(NOW)
    await added.start([cluster.nodes[0]!.port])
    expect(await callOnce(added.port, 'CLUSTER', 'STATE')).toMatch(/"isAdmitted":true.*"level":9/)
    expect(late.child!.stderr() + added.child!.stderr()).not.toContain('peer refused')
  },
)

test('kv start opens the data dir of a single node of an old release', LONG, async () => {
  const {path} = tempDir('upgrade')
  unpack(new URL('../released/3075ddd/stored.json.zst', import.meta.url), path)
  const port = await freePort()
  const child = startChild(NOW, ['start', '--data-dir', 'lone', '--port', `${port}`, '--nodes', '2'], {cwd: path})
  onTestFinished(async () => void (await child.stop(60_000)))
  const serves = async (): Promise<boolean> => {
    if (child.process.exitCode !== null) throw new Error(child.stdout() + child.stderr())
    return (await callOnce(port, 'PING').catch(() => '')) === '+PONG\r\n'
  }
  await waitFor('kv start serves', serves, {timeoutMs: 120_000})
  expect(await send(port, requestsOf('GET key:299; HLEN large'))).toEqual(['$9\r\nvalue 299\r\n', ':600\r\n'])
  const status = await run(NOW, ['cluster', 'status', '--json', '--node', `127.0.0.1:${port}`])
  expect(JSON.parse(status.stdout)).toMatchObject({level: FEATURE_LEVEL})
})

test('kv start says that the data dir of the latest release keeps its level', LONG, async () => {
  const {path} = tempDir('upgrade')
  unpack(new URL(`../released/${LATEST}/stored.json.zst`, import.meta.url), path)
  const {child} = await Server.start(path, ['--data-dir', 'lone'])
  await waitFor('it names the next step', () => child.stderr().includes('`kv cluster upgrade` enables'))
})
