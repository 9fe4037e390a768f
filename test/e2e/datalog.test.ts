/**
 * The data log with real processes: whatever happens to the nodes of a cluster and to the log node while clients write,
 * what the files give back is what the cluster had. And what is left of a cluster of which all data nodes die at once.
 *
 * @module-tag release
 */
import {cpSync, readdirSync, statSync, truncateSync} from 'node:fs'
import {join} from 'node:path'
import {expect, it, onTestFinished} from 'vitest'
import {Router} from '../../src/client/routing/router.ts'
import {RedisCluster} from '../bench/cluster/redis-cluster.ts'
import {tempDir} from '../support/temp.ts'
import {sleep} from '../support/wait.ts'
import {census, contentsOf, differences, withoutFieldTimes, type Contents} from './support/contents.ts'
import {addLogNode, addressOf, caughtUp, countedOn, kvLog, LagWatch, type LogNode} from './support/log-node.ts'
import {MixedLoad} from './support/mixed-load.ts'
import {moveSome, spreadAgain} from './support/moves.ts'
import {ProcessCluster, type NodeProcess} from './support/processes.ts'
import {VersionLoad} from './support/version-load.ts'

const COPIES = 2
/** What clients must have done between one fault and the next. */
const STEP_OPERATIONS = 300
/** Longer than a lease: the cluster goes on without who is paused for it. */
const PAUSE_MS = 1_500
const LATE_WRITES = 100
const CLIENTS = 32
const RECORDS_MIN = 3_000
/** Less than a lease. */
const LOG_LATE_MS = 300

async function clusterOf(count: number): Promise<ProcessCluster> {
  const nodes = await ProcessCluster.start(count)
  onTestFinished(() => nodes.stop())
  await nodes.settled(Math.min(COPIES, count))
  return nodes
}

/** Replays into a cluster of ours that is new, and returns what that has then. */
async function replayed(dir: string, size: number, exit = 0): Promise<{contents: Contents; said: string}> {
  const fresh = await clusterOf(size)
  const {port} = fresh.nodes[0]!
  const done = await kvLog('replay', dir, '--to', addressOf(port))
  expect({exit: done.exit, stderr: done.exit === exit ? '' : done.stderr}).toEqual({exit, stderr: ''})
  const contents = await contentsOf(port)
  await fresh.stop()
  return {contents, said: `${done.stdout}${done.stderr}`}
}

/** The segment that is written, and its size. */
function lastSegment(dir: string): {readonly name: string; readonly bytes: number} {
  const name = readdirSync(dir)
    .filter((entry) => entry.endsWith('.kvlog'))
    .sort()
    .at(-1)!
  return {name, bytes: statSync(join(dir, name)).size}
}

/**
 * Everything that may happen to the nodes and to the log node, one after the other and some of it at once, while the
 * load goes on.
 */
async function disturb(
  nodes: ProcessCluster,
  data: readonly NodeProcess[],
  log: LogNode,
  load: MixedLoad,
): Promise<void> {
  const recovered = async (): Promise<void> => {
    await nodes.settled(COPIES)
    await load.progress(STEP_OPERATIONS)
  }
  await load.progress(STEP_OPERATIONS)
  await nodes.add()
  await recovered()
  await log.kill()
  await load.progress(STEP_OPERATIONS)
  await log.start(nodes.ports)
  await recovered()
  await data[1]!.kill()
  await load.progress(STEP_OPERATIONS)
  await data[1]!.start(nodes.ports)
  await recovered()
  log.signal('SIGSTOP')
  await sleep(PAUSE_MS)
  log.signal('SIGCONT')
  await recovered()
  await moveSome(nodes, data[0]!.port, 4_000)
  await spreadAgain(nodes)
  await recovered()
  expect(await log.stop()).toBe(0)
  await load.progress(STEP_OPERATIONS)
  await log.start(nodes.ports)
  await recovered()
  log.signal('SIGSTOP')
  await data[2]!.kill()
  await sleep(PAUSE_MS)
  log.signal('SIGCONT')
  await data[2]!.start(nodes.ports)
  await recovered()
}

/** Writes two keys at a time into one bucket, one after the other, so that their order in the log is known. */
async function writeLate(ports: readonly number[], round: number): Promise<void> {
  const client = Router.forTool(ports.map((port) => ({host: '127.0.0.1', port})))
  for (let i = 0; i < LATE_WRITES; i++) {
    const reply = await client.send(['MSET', `{late}:${round}:${i}`, 'x', '{late}:last', `${round}:${i}`], '{late}')
    expect(reply).toBe('OK')
  }
  await client.close()
}

/** A copy of the log in which the last segment ends in the middle of what `writeLate` wrote, at any byte. */
async function cutCopy(dir: string, data: readonly NodeProcess[]): Promise<{cut: string; round: number}> {
  for (let round = 0; ; round++) {
    const before = lastSegment(dir)
    await writeLate(
      data.map(({port}) => port),
      round,
    )
    await caughtUp(data)
    const after = lastSegment(dir)
    // Where a segment ends another cut is meant: that its head is whole is known already.
    if (after.name !== before.name) continue
    const cut = join(tempDir('cut').path, 'log')
    cpSync(dir, cut, {recursive: true})
    truncateSync(join(cut, after.name), Math.floor((before.bytes + after.bytes) / 2))
    return {cut, round}
  }
}

/** Of the keys that `writeLate` wrote there must be the first ones, to the cut, and nothing else may be missing. */
function judgeCut(contents: Contents, whole: Contents, round: number): void {
  const others = (all: Contents): Contents => new Map([...all].filter(([key]) => !key.startsWith('{late}')))
  expect(differences(others(whole), others(contents))).toEqual([])
  const late = [...contents.keys()].filter((key) => key.startsWith(`{late}:${round}:`))
  expect(late.length).toBeGreaterThan(0)
  expect(late.length).toBeLessThan(LATE_WRITES)
  expect(new Set(late)).toEqual(new Set(late.map((_, i) => `{late}:${round}:${i}`)))
  expect(contents.get('{late}:last')?.value).toBe(`${round}:${late.length - 1}`)
}

async function judgeWhole(dir: string, whole: Contents): Promise<void> {
  expect(await kvLog('verify', dir)).toMatchObject({exit: 0, stdout: expect.stringContaining('The log is complete')})
  // Less would be no test.
  const {totals} = JSON.parse((await kvLog('list', dir, '--json')).stdout) as {totals: Record<string, number>}
  expect(totals['segments']).toBeGreaterThan(1)
  expect(totals['gaps']).toBeGreaterThan(0)
  expect(totals['records']).toBeGreaterThan(5_000)
  expect(differences(whole, (await replayed(dir, 2)).contents)).toEqual([])
}

async function judgeCompacted(dir: string, whole: Contents): Promise<void> {
  const compacted = join(tempDir('compacted').path, 'log')
  cpSync(dir, compacted, {recursive: true})
  expect(await kvLog('compact', compacted)).toMatchObject({exit: 0, stdout: expect.stringContaining('records left')})
  expect((await kvLog('verify', compacted)).exit).toBe(0)
  expect(differences(whole, (await replayed(compacted, 1)).contents)).toEqual([])
}

/** What has no equivalent there, fields that expire, is left out and named. */
async function judgeInRedis(dir: string, whole: Contents): Promise<void> {
  const redis = await RedisCluster.start([], 0)
  onTestFinished(() => redis.stop())
  const port = redis.ports[0]!
  const done = await kvLog('replay', dir, '--to', addressOf(port))
  expect(done).toMatchObject({exit: 7, stderr: expect.stringContaining('fields have an expiry')})
  expect(differences(withoutFieldTimes(whole), await contentsOf(port, false))).toEqual([])
}

it('gives back every key, field and time, whatever happened to the cluster and to the log node', async () => {
  const nodes = await clusterOf(3)
  const data = [...nodes.nodes]
  const dir = join(tempDir('log').path, 'log')
  const log = await addLogNode(nodes, dir, '--segment-size', '4mb')
  await nodes.settled(COPIES)
  const load = new MixedLoad({ports: data.map(({port}) => port), clients: 8, pauseMs: 5})
  onTestFinished(() => load.end())
  await disturb(nodes, data, log, load)
  await load.end()
  const all = nodes.nodes.filter((node) => node !== log)
  await caughtUp(all)
  const {cut, round} = await cutCopy(dir, all)
  const whole = await contentsOf(data[0]!.port)
  const {strings, maps, expiring, expiringFields} = census(whole)
  expect(Math.min(strings, maps, expiring, expiringFields, load.transactions)).toBeGreaterThan(50)
  await nodes.stop()

  await Promise.all([
    judgeWhole(dir, whole),
    replayed(cut, 1).then(({contents}) => judgeCut(contents, whole, round)),
    judgeCompacted(dir, whole),
    judgeInRedis(dir, whole),
  ])
}, 300_000)

it(
  'gives back what all data nodes that die at once had acknowledged: with sync all of it, with async all but the lag',
  {timeout: 120_000},
  async () => {
    const nodes = await clusterOf(2)
    const data = [...nodes.nodes]
    const folder = tempDir('log').path
    const sync = await addLogNode(nodes, join(folder, 'sync'), '--log-ack', 'sync')
    const async = await addLogNode(nodes, join(folder, 'async'), '--log-ack', 'async')
    await nodes.settled(COPIES)
    await caughtUp(data, 2)
    await countedOn(sync)
    const ports = data.map(({port}) => port)
    const load = await VersionLoad.start(ports, CLIENTS)
    onTestFinished(() => load.end())
    await load.progress(RECORDS_MIN)
    const watch = await LagWatch.start(data, load)
    // One log is late, but not so late that the cluster goes on without it; what it has not on its disk dies with it.
    async.signal('SIGSTOP')
    await sleep(LOG_LATE_MS)
    await countedOn(sync)
    await Promise.all([...data, async].map((node) => node.kill()))
    await load.end()
    const reported = await watch.end()
    // Else it was late for a second just then, on a slow machine, and nothing was promised.
    await countedOn(sync)
    expect(await sync.stop()).toBe(0)

    const [ofSync, ofAsync] = await Promise.all([replayed(sync.dir, 1), replayed(async.dir, 1)])
    expect(load.judge(ofSync.contents)).toEqual({wrong: [], missing: 0, examples: []})
    const {wrong, missing} = load.judge(ofAsync.contents)
    expect(wrong).toEqual([])
    expect(missing).toBeGreaterThan(0)
    expect(missing).toBeLessThanOrEqual(reported.records + load.acknowledged - reported.acknowledged)
  },
)
