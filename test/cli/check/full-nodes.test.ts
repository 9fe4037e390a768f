/**
 * What an operator sees of three nearly full nodes: the warnings, refusals and exit codes of the commands, readiness
 * and metrics.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../../node/folder.ts'
import {connectTo, fill, nodeChild, type NodeChild} from '../../node/live-node.ts'
import {kv} from '../kv-command.ts'
import {HOST, untilAtRest, hasVoters} from '../../support/cluster.ts'
import type {NodeOptions} from '../../../src/node/options.ts'

const KEYS = 4_000
const WAIT = {timeoutMs: 60_000, intervalMs: 100}
const LONG = {timeout: 400_000}

const at = ({port}: NodeChild): string => `${HOST}:${port}`
const call = async (node: NodeChild, ...args: string[]): Promise<string> => (await connectTo(node.port)).call(...args)
const figure = async (node: NodeChild, name: string): Promise<number> =>
  Number(new RegExp(`\\n${name}:(\\d+)`).exec(await call(node, 'INFO'))![1])

async function keyCount(nodes: readonly NodeChild[]): Promise<number> {
  const sizes = await Promise.all(nodes.map((node) => call(node, 'DBSIZE')))
  return sizes.reduce((sum, size) => sum + Number(size.slice(1)), 0)
}

async function run(node: NodeChild, ...args: string[]): Promise<{exit: unknown; text: string}> {
  const {exit, stdout, stderr} = await kv(args, {env: {KV_NODE: at(node)}, timeoutMs: 120_000})
  return {exit, text: stdout + stderr}
}

/**
 * A healthy cluster may still move buckets: a new node is master of none yet, and a sum of DBSIZE misses those on their
 * way.
 */
async function untilHealthy(node: NodeChild): Promise<void> {
  await waitFor('the cluster is healthy', async () => (await run(node, 'cluster', 'check')).exit === 0, WAIT)
  await untilAtRest(node, undefined, WAIT.timeoutMs)
}

async function fullCluster(replicas: number): Promise<{nodes: NodeChild[]; options: Partial<NodeOptions>[]}> {
  const first = await nodeChild({dataDir: makeFolder(), replicas})
  const client = await connectTo(first.port)
  await fill(client, KEYS, 'key:', 4_000)
  const options = [0, 1].map(() => ({dataDir: makeFolder(), join: [{host: HOST, port: first.port}]}))
  const nodes = [first, await nodeChild(options[0]), await nodeChild(options[1])]
  await untilAtRest(client, hasVoters(3), WAIT.timeoutMs)
  const share = (KEYS * 4_000 * (replicas + 1)) / 3
  const uses = (): Promise<number[]> => Promise.all(nodes.map((node) => figure(node, 'used_memory')))
  await waitFor('dropped copies are freed', async () => Math.max(...(await uses())) < 1.2 * share + 2 ** 21, WAIT)
  const limit = String(Math.ceil(Math.max(...(await uses())) / 0.8))
  expect((await run(first, 'config', 'set', 'maxmemory', limit)).exit).toBe(0)
  await waitFor('the check warns', async () => (await run(first, 'cluster', 'check')).text.includes('no memory'), WAIT)
  return {nodes, options}
}

test('moves and stops leave fewer copies or are refused, and the commands say so', LONG, async () => {
  const {nodes} = await fullCluster(1)
  const [first, second, third] = nodes as [NodeChild, NodeChild, NodeChild]
  expect((await run(first, 'cluster', 'check')).exit).toBe(0)
  const move = await run(second, 'buckets', 'move', '0-16383', '--to', at(first))
  expect(move).toEqual({exit: 6, text: expect.stringMatching(/has no room.*Nothing was moved/s)})

  await call(third, 'CONFIG', 'SET', 'min-replicas-to-write', '1')
  expect(await run(first, 'node', 'stop', at(third))).toEqual({exit: 6, text: expect.stringContaining('min-replicas')})
  await call(third, 'CONFIG', 'SET', 'min-replicas-to-write', '0')
  expect(await run(first, 'node', 'stop', at(third))).toEqual({exit: 0, text: expect.stringContaining('no memory')})
  const isShort = async (): Promise<boolean> => (await run(second, 'cluster', 'check')).text.includes('because no node')
  await waitFor('the check names the lack of memory', isShort, WAIT)
  expect((await run(first, 'cluster', 'check', '--wait', '--timeout', '1s')).exit).toBe(124)
  expect(await run(first, 'buckets', 'rebalance')).toEqual({exit: 7, text: expect.stringContaining('stay unbalanced')})
  expect((await run(first, 'events', '--kind', 'memory')).text).toContain('No node has room')

  const adminPort = await freePort()
  const added = await nodeChild({dataDir: makeFolder(), join: [{host: HOST, port: first.port}], adminPort})
  await untilHealthy(first)
  expect(await keyCount([first, second, added])).toBe(KEYS)

  await call(second, 'CONFIG', 'SET', 'maxmemory', '2mb')
  expect(await run(first, 'cluster', 'check')).toEqual({exit: 3, text: expect.stringContaining('writes with OOM')})
  await call(added, 'CONFIG', 'SET', 'min-replicas-to-write', '2')
  expect((await run(first, 'cluster', 'check')).text).toContain('writes with NOREPLICAS')
  const metrics = await (await fetch(`http://${HOST}:${adminPort}/metrics`)).text()
  expect(metrics).toContain('kv_writes_refused{reason="min-replicas"} 1')
})

test('a node that starts while copies find no room becomes ready', LONG, async () => {
  const {nodes, options} = await fullCluster(1)
  const [first, second, third] = nodes as [NodeChild, NodeChild, NodeChild]
  expect((await run(first, 'node', 'stop', at(third))).exit).toBe(0)
  second.process.kill('SIGKILL')
  await second.exited
  const adminPort = await freePort()
  const back = await nodeChild({...options[0], port: second.port, adminPort})
  const readyz = (): Promise<Response> => fetch(`http://${HOST}:${adminPort}/readyz?verbose`)
  await waitFor('it is ready', async () => (await readyz()).status === 200, WAIT)
  expect(await (await readyz()).text()).toContain('have too few copies')
  expect(await keyCount([first, back])).toBe(KEYS)
})

test('a node whose last copies fit nowhere refuses the command, and stops in place on a signal', LONG, async () => {
  const {nodes, options} = await fullCluster(0)
  const [first, second, third] = nodes as [NodeChild, NodeChild, NodeChild]
  expect(await run(first, 'node', 'stop', at(third))).toEqual({exit: 6, text: expect.stringContaining('only copy')})
  third.process.kill('SIGTERM')
  expect(await third.exited).toBe(0)
  for (const node of [first, second])
    expect(await figure(node, 'used_memory')).toBeLessThan(await figure(node, 'maxmemory'))
  const back = await nodeChild({...options[1], port: third.port})
  await untilHealthy(first)
  expect(await keyCount([first, second, back])).toBe(KEYS)
})
