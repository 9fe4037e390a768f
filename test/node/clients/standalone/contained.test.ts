/**
 * What one request on the standalone port may do to the other nodes.
 *
 * @module-tag ci
 */
import {afterAll, beforeAll, expect, test} from 'vitest'
import {DatabaseNodes} from '../../../support/database-nodes.ts'
import {waitFor} from '../../../support/wait.ts'
import {connectTo, pipeline} from '../../live-node.ts'
import {callOnce} from '../../../support/raw-connection.ts'
import type {RunningNode} from '../../../../src/node/options.ts'

const cluster = new DatabaseNodes()
let master: RunningNode
let entry: RunningNode

beforeAll(async () => {
  await cluster.start(2)
  entry = await cluster.otherThanMasterOf(0)
  master = await cluster.masterOf(0)
})
afterAll(() => cluster.stop())

test('PING answers BUSY on every node while the database does', async () => {
  const [client, runner] = [await connectTo(entry.standalone!.port), await connectTo(entry.standalone!.port)]
  await client.call('CONFIG', 'SET', 'busy-reply-threshold', 300)
  const running = runner.call('EVAL', 'while true do end', 0)
  await waitFor('the database is busy', async () => (await client.call('GET', 'k')).startsWith('-BUSY'))
  expect(await client.call('PING')).toMatch(/^-BUSY/)
  expect(await callOnce(master.standalone!.port, 'PING')).toMatch(/^-BUSY/)
  expect(await callOnce(master.address.port, 'PING')).toBe('+PONG\r\n')
  const other = await pipeline(await connectTo(entry.standalone!.port), [
    ['SELECT', 1],
    ['PING', 'x'],
  ])
  expect(other).toEqual(['+OK\r\n', '$1\r\nx\r\n'])
  expect([await client.call('SCRIPT', 'KILL'), await running]).toEqual(['+OK\r\n', expect.stringContaining('killed')])
  expect(await client.call('PING')).toBe('+PONG\r\n')
})

test('a reply of another node that is too large gives an error, and a smaller one works', async () => {
  const client = await connectTo(entry.standalone!.port)
  await client.call('CONFIG', 'SET', 'slowlog-max-len', 4_000, 'slowlog-log-slower-than', 0)
  const writer = await connectTo(master.standalone!.port)
  const members = Array.from({length: 30}, () => Buffer.alloc(128, 1))
  for (let i = 0; i < 1_600; i++) await writer.call('SMISMEMBER', 'k', ...members)
  expect(await client.call('SLOWLOG', 'GET', -1)).toMatch(/^-ERR the reply is larger than the 32 MB.*\(node 127/)
  expect(await client.call('SLOWLOG', 'GET', 100)).toMatch(/^\*100\r\n/)
})
