/**
 * Calls that wait for a key, while the node where they wait stops, dies or hangs.
 *
 * @module-tag release
 */
import {afterAll, afterEach, beforeAll, expect, test} from 'vitest'
import {connect, type KvClient} from '../../src/client/index.ts'
import {sleep, within} from '../support/wait.ts'
import {ProcessCluster, type NodeProcess} from './support/processes.ts'

const CALLS = 200

let cluster: ProcessCluster
let kv: KvClient
let runs = 0

beforeAll(async () => {
  cluster = await ProcessCluster.start(3)
  await cluster.settled(2)
  kv = await connect(
    cluster.ports.map((port) => `127.0.0.1:${port}`),
    {timeoutMs: 30_000, replyTimeoutMs: 2_000},
  )
})
afterAll(async () => {
  await kv?.close()
  await cluster?.stop()
})
afterEach(async () => {
  for (const node of cluster.nodes) if (!node.isRunning) await node.start(cluster.ports)
  await cluster.settled(2)
})

async function ownerOf(key: string): Promise<NodeProcess> {
  const bucket = (await kv.send(['CLUSTER', 'KEYSLOT', key])) as number
  const ranges = (await kv.send(['CLUSTER', 'SLOTS'])) as unknown as [number, number, [string, number]][]
  const port = ranges.find(([first, last]) => first <= bucket && bucket <= last)![2][1]
  return cluster.nodes.find((node) => node.port === port)!
}

test.each([
  ['stops as planned', {}, (node: NodeProcess) => node.stop()],
  ['dies', {}, (node: NodeProcess) => node.kill()],
  ['hangs', {idempotent: true}, async (node: NodeProcess) => node.signal('SIGSTOP')],
])('the node %s: calls wait on where the list is now', async (what, options, end) => {
  // What still waits of a run that failed would take what is meant for the next.
  const key = `waits:${what}:${++runs}`
  const list = kv.list(key)
  const calls = Array.from({length: CALLS}, () => list.shift({waitMs: 0, ...options}))
  const node = await ownerOf(key)
  await sleep(1_000)
  await end(node)
  await expect.poll(() => ownerOf(key), {timeout: 60_000}).not.toBe(node)
  await list.push(Array.from({length: CALLS}, (_, i) => i))
  const values = await within(Promise.all(calls), 60_000, 'all have something')
  expect(new Set(values).size).toBe(CALLS)
  expect(await list.size()).toBe(0)
  node.signal('SIGCONT')
})

test.each([
  ['stops as planned', (node: NodeProcess) => node.stop()],
  ['dies', (node: NodeProcess) => node.kill()],
])('the node %s: readers at the end of a stream, and its group, get the next entry', async (what, end) => {
  const key = `stream:${what}:${++runs}`
  const stream = kv.stream(key)
  await stream.add({is: 'old'})
  await stream.group('g').create({after: '$'})
  const calls = Array.from({length: 20}, () => stream.read('$', {waitMs: 0, count: 1}))
  calls.push(stream.group('g').read('c', {waitMs: 0, count: 1, idempotent: true}))
  const node = await ownerOf(key)
  await sleep(1_000)
  await end(node)
  await stream.add({is: 'new'}, {idempotent: true})
  const batches = await within(Promise.all(calls), 60_000, 'all have something')
  expect(batches.map(([entry]) => entry?.fields.get('is'))).toEqual(calls.map(() => 'new'))
})
