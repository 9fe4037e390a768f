/**
 * Replies that wait until the copies have what they speak of: the client gets them all the same, whatever it does
 * meanwhile.
 *
 * @module-tag ci
 */
import {connect} from 'node:net'
import {afterAll, beforeAll, expect, test} from 'vitest'
import {startKv} from '../../support/kv.ts'
import {within} from '../../support/wait.ts'
import {connectTo, pipeline} from '../live-node.ts'
import {HOST, startCluster} from '../../support/cluster.ts'
import type {TestServer} from '../../support/server.ts'

const STARTUP_MS = 60_000
const nodes: TestServer[] = []

beforeAll(async () => {
  nodes.push(...(await startCluster(2, startKv)))
}, 2 * STARTUP_MS)
afterAll(async () => {
  for (const node of nodes.reverse()) await node.stop()
})

/** Keys of which the first node is master. */
async function ownKeys(): Promise<readonly string[]> {
  const names = Array.from({length: 40}, (_, i) => `key:${i}`)
  const requests = names.map((name) => ['SET', name, 'v'])
  const replies = await pipeline(await connectTo(nodes[0]!.port), requests)
  return names.filter((_, i) => replies[i] === '+OK\r\n')
}

/** Sends a line, says at once that nothing follows, and resolves with all that comes until the node closes. */
function sayAndRead(port: number, line: string): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({port, host: HOST, allowHalfOpen: true})
    let text = ''
    socket.on('data', (bytes) => (text += bytes.toString('latin1')))
    socket.on('error', () => undefined)
    socket.on('close', () => resolve(text))
    socket.on('end', () => socket.destroy())
    socket.end(line)
  })
}

test('a client that half-closes gets its replies, as with `printf ... | nc`', async () => {
  const keys = await ownKeys()
  expect(keys.length).toBeGreaterThan(5)
  for (const key of keys) {
    const text = await within(sayAndRead(nodes[0]!.port, `SET ${key} w\r\n`), 10_000, `the end after SET ${key}`)
    expect(text).toBe('+OK\r\n')
  }
})

test('one reply may be larger than the limit for what a client has not read', async () => {
  const [key] = await ownKeys()
  const client = await connectTo(nodes[0]!.port)
  await client.call('CONFIG', 'SET', 'client-output-buffer-limit', 'normal 1mb 0 0')
  const value = Buffer.alloc(5 * 1024 * 1024, 'v')
  const [set, got] = await pipeline(client, [
    ['SET', key!, value],
    ['GET', key!],
  ])
  expect([set, got!.length]).toEqual(['+OK\r\n', '$5242880\r\n\r\n'.length + value.length])
})
