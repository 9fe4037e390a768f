/**
 * The manual's procedures for stopping nodes, on three processes with data dirs: restart, stop of the cluster, and what
 * a lost disk costs after each.
 *
 * @module-tag release
 */
import {cpSync, existsSync, renameSync, rmSync} from 'node:fs'
import {expect, test} from 'vitest'
import {stopCluster} from '../../src/cli/cluster/stop.ts'
import {kv, startKv} from '../cli/kv-command.ts'
import {freePort} from '../support/ports.ts'
import {waitFor} from '../support/wait.ts'
import {connectTo, pipeline} from '../node/live-node.ts'
import {ALL, Trio} from './support/trio.ts'
import {callOnce} from '../support/raw-connection.ts'
import {untilAtRest} from '../support/cluster.ts'
import type {ClusterState} from '../../src/tools/cluster/cluster-state.ts'

const OPTIONS = {timeout: 180_000}
const KEYS = Array.from({length: 600}, (_, i) => `key:${i}`)

async function startTrio(...flags: string[]): Promise<Trio> {
  const trio = await Trio.make(...flags)
  await startAll(trio)
  await write(trio, 'first')
  return trio
}

async function startAll(trio: Trio, nodes = ALL): Promise<void> {
  for (const i of nodes) trio.start(i)
  await trio.untilAllAdmitted()
  await untilAtRest(trio.ports[0]!, ({members, down}) => {
    const live = members.filter(({isDown}) => !isDown)
    return down === '' && live.length >= 3 && live.every(({isReturning, masters}) => !isReturning && masters > 0)
  })
}

async function stateAt(trio: Trio, i: number): Promise<ClusterState> {
  const text = await callOnce(trio.ports[i]!, 'CLUSTER', 'STATE')
  return JSON.parse(text.slice(text.indexOf('{'))) as ClusterState
}

/** Sends each request to all live nodes, and returns the replies of the keys' masters. */
async function everywhere(trio: Trio, requests: string[][], via: number): Promise<string[]> {
  const ports = (await stateAt(trio, via)).members.flatMap(({isDown, port}) => (isDown ? [] : [port]))
  const replies = await Promise.all(ports.map(async (port) => pipeline(await connectTo(port), requests)))
  return replies.flat().filter((reply) => !reply.startsWith('-MOVED'))
}

async function write(trio: Trio, value: string, via = 0): Promise<void> {
  const requests = KEYS.map((key) => ['SET', key, value])
  expect(await everywhere(trio, requests, via)).toEqual(KEYS.map(() => '+OK\r\n'))
}

/** How many keys have each value. */
async function values(trio: Trio, via = 0): Promise<Record<string, number>> {
  const requests = KEYS.map((key) => ['GET', key])
  const groups = Map.groupBy(await everywhere(trio, requests, via), (reply) => reply.split('\r\n')[1] || reply)
  return Object.fromEntries([...groups].map(([value, replies]) => [value, replies.length]))
}

function at(trio: Trio, i: number): string {
  return `127.0.0.1:${trio.ports[i]}`
}

test('a restart moves no data, and a second one meanwhile is refused', {...OPTIONS, tags: ['ci']}, async () => {
  const trio = await startTrio()
  const {ranges} = await stateAt(trio, 1)
  const stop = await kv(['node', 'stop', '--restart', at(trio, 0), '--json'])
  expect(JSON.parse(stop.stdout)).toMatchObject({stopped: true, outcome: 'away', note: null})
  expect(existsSync(`${trio.dir(0)}/log/stale.json`)).toBe(true)
  expect(await callOnce(trio.ports[1]!, 'CLUSTER', 'NODES')).toContain(at(trio, 0))
  const second = await kv(['node', 'stop', '--restart', at(trio, 1)])
  expect([second.exit, second.stderr]).toEqual([6, expect.stringContaining('would lose its majority')])
  await write(trio, 'second', 1)
  await startAll(trio, [0])
  expect((await stateAt(trio, 1)).ranges).toEqual(ranges)
  expect(await values(trio)).toEqual({second: KEYS.length})
  expect(await callOnce(trio.ports[0]!, 'INFO', 'replication')).toContain('kv_copies_by_snapshot:0')
  const events = await trio.kv('events', '--json')
  expect(events).toContain('stopped for a restart')
  expect(events).not.toMatch(/node-down|failover/)

  expect(await trio.kv('cluster', 'stop')).toContain('Stopped 3 nodes')
  expect(await Promise.all(ALL.map((i) => trio.exited(i)))).toEqual([0, 0, 0])
  await startAll(trio)
  expect(await values(trio)).toEqual({second: KEYS.length})
})

test.each([
  ['SIGTERM', []],
  ['SIGTERM', ['--on-stop', 'restart']],
  ['kv cluster stop', ['--cores', '2']],
])('after %s to all nodes %j, one lost disk loses nothing', OPTIONS, async (how, flags) => {
  const trio = await startTrio(...flags)
  if (how === 'SIGTERM') await Promise.all(ALL.map((i) => trio.signal(i, 'SIGTERM')))
  else await trio.kv('cluster', 'stop')
  expect(await Promise.all(ALL.map((i) => trio.exited(i)))).toEqual([0, 0, 0])
  await trio.wipe(1)
  await startAll(trio)
  expect(await values(trio)).toEqual({first: KEYS.length})
  expect(trio.clusterIds.size).toBe(1)
})

test('a cluster stop includes a node that was too slow to hear of it', OPTIONS, async () => {
  const trio = await startTrio()
  await trio.signal(2, 'SIGSTOP')
  await waitFor('it counts as down', async () => (await stateAt(trio, 0)).members.some(({isDown}) => isDown))
  // Without HELLO, the command connects to a frozen node too.
  const access = {user: undefined, resp: 2}
  const stopping = stopCluster(await stateAt(trio, 0), access, 60_000)
  expect(await Promise.all([trio.exited(0), trio.exited(1)])).toEqual([0, 0])
  await trio.signal(2, 'SIGCONT')
  expect(await stopping).toMatchObject({stopped: {length: 3}, unconfirmed: []})
  expect(await trio.exited(2)).toBe(0)
  await startAll(trio)
  expect(await values(trio)).toEqual({first: KEYS.length})
})

test.each([[['--cores', '2']], [['--min-replicas', '1']]])(
  'a rolling restart by signals %j refuses no write',
  OPTIONS,
  async (flags) => {
    const trio = await startTrio('--on-stop', 'restart', ...flags)
    for (const i of [0, 1]) {
      await trio.signal(i, 'SIGTERM')
      const other = (i + 1) % 3
      const away = (await stateAt(trio, other)).members.filter(({isDown}) => isDown)
      expect(away.map(({isAway}) => isAway)).toEqual(flags.includes('--cores') ? [true, true] : [true])
      await write(trio, `round${i}`, other)
      await startAll(trio, [i])
    }
    expect(await values(trio)).toEqual({round1: KEYS.length})
  },
)

test('without logs a restart is a plain stop, and a cluster stop is refused', OPTIONS, async () => {
  const trio = await startTrio('--fsync', 'no')
  const all = await kv(['cluster', 'stop', '--node', at(trio, 0)])
  expect([all.exit, all.stderr]).toEqual([6, expect.stringContaining('keeps no logs')])
  const one = await kv(['node', 'stop', '--restart', at(trio, 2)])
  expect([one.exit, one.stdout, one.stderr]).toEqual([
    0,
    expect.stringContaining('left its cluster'),
    expect.stringContaining('plain stop, not a restart: the cluster keeps no logs'),
  ])
  expect(await values(trio)).toEqual({first: KEYS.length})
})

test('an old data dir brings back no old value, and a node that never returns is replaced', OPTIONS, async () => {
  const trio = await startTrio()
  await trio.kv('node', 'stop', '--restart', at(trio, 2))
  cpSync(trio.dir(2), `${trio.dir(2)}.old`, {recursive: true})
  await startAll(trio, [2])
  await write(trio, 'second')
  await trio.kv('node', 'stop', '--restart', at(trio, 2))
  rmSync(trio.dir(2), {recursive: true})
  renameSync(`${trio.dir(2)}.old`, trio.dir(2))
  await startAll(trio, [2])
  expect(await values(trio)).toEqual({second: KEYS.length})

  await trio.kv('config', 'set', 'max-away-seconds', '2')
  await trio.kv('node', 'stop', '--restart', at(trio, 2))
  await untilAtRest(trio.ports[0]!)
  expect(await trio.kv('events')).toContain('no longer waits')
  await startAll(trio, [2])
  expect(await values(trio)).toEqual({second: KEYS.length})
})

test('stale copies of lost buckets are served only on order', OPTIONS, async () => {
  const trio = await startTrio()
  const lostId = (await stateAt(trio, 1)).self
  await trio.kv('node', 'stop', '--restart', at(trio, 0))
  await write(trio, 'second', 1)
  await trio.wipe(1)
  for (const i of [0, 1]) trio.start(i)
  await trio.untilAllAdmitted()
  await trio.kv('node', 'remove', lostId, '--yes')
  // While buckets move to the new node, a key may be redirected by every node that is asked.
  await waitFor('nothing moves', async () => {
    const {isBalancing, moves, lost} = await stateAt(trio, 0)
    return lost !== '' && !isBalancing && moves.length === 0
  })
  const before = await values(trio)
  expect(before['first']).toBeUndefined()
  expect(before['second']).toBeLessThan(KEYS.length)
  const refused = await kv(['buckets', 'use-stale', '--node', at(trio, 2)])
  expect(refused.exit).toBe(6)
  await trio.kv('buckets', 'use-stale', '--yes')
  await startAll(trio, [])
  expect(await values(trio)).toEqual({second: before['second'], first: KEYS.length - before['second']!})
})

test('nodes that have left create no second cluster, and keep their last copies', OPTIONS, async () => {
  const trio = await startTrio()
  for (const i of ALL) await trio.kv('node', 'stop', at(trio, i))
  renameSync(trio.dir(2), `${trio.dir(2)}.away`)
  for (const i of ALL) trio.start(i)
  await trio.untilWaiting(2, 'belongs to a cluster')
  await Promise.all(ALL.map((i) => trio.signal(i, 'SIGKILL')))

  const load = ['node', 'start', '--port', `${await freePort()}`, '--load', trio.dir(1)]
  const stale = await kv(load)
  expect([stale.exit, stale.stderr]).toEqual([2, expect.stringContaining('stale')])
  expect((await kv(['log', 'verify', trio.dir(1)])).exit).toBe(3)
  const loaded = startKv([...load, '--accept-loss', '--json'])
  await waitFor('the stale copies are loaded', () => loaded.stdout().includes(`"keysLoaded":${KEYS.length}`))
  await loaded.stop()

  // Without its data dir and without --bootstrap-expect, node 2 cannot know of the old cluster.
  const empty = startKv(['node', 'start', '--port', `${trio.ports[2]}`, '--json'])
  await waitFor('another cluster runs', () => empty.stdout().includes('"started"'))
  const joined = await kv(['node', 'start', '--port', `${trio.ports[1]}`, '--data-dir', trio.dir(1)])
  expect([joined.exit, joined.stderr]).toEqual([expect.any(Number), expect.stringContaining('belongs to cluster')])
  await empty.stop()

  rmSync(trio.dir(2), {recursive: true})
  renameSync(`${trio.dir(2)}.away`, trio.dir(2))
  expect(existsSync(`${trio.dir(1)}/log.stale`)).toBe(true)
  await startAll(trio)
  expect(await values(trio)).toEqual({first: KEYS.length})
  await waitFor('the stale log is deleted', () => !existsSync(`${trio.dir(1)}/log.stale`))
})
