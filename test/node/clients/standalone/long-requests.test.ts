/**
 * Long scripts and transactions on three nodes, through one that is not the master, with real threads.
 *
 * @module-tag release
 */
import {afterAll, beforeAll, expect, test} from 'vitest'
import {plain, type Plain} from '../../../core/server-support.ts'
import {DatabaseNodes} from '../../../support/database-nodes.ts'
import {encodeCommand, type RawConnection} from '../../../support/raw-connection.ts'
import {parseReply} from '../../../support/resp-split.ts'
import {waitFor} from '../../../support/wait.ts'
import {connectTo} from '../../live-node.ts'
import type {RunningNode} from '../../../../src/node/options.ts'

const cluster = new DatabaseNodes()
let master: RunningNode
let entry: RunningNode

beforeAll(async () => {
  await cluster.start(3)
  entry = await cluster.otherThanMasterOf(0)
  master = await cluster.masterOf(0)
}, 120_000)
afterAll(() => cluster.stop())

async function client(node: RunningNode, database = 0): Promise<RawConnection> {
  const connection = await connectTo(node.standalone!.port)
  await connection.call('SELECT', `${database}`)
  return connection
}

/** Sends the requests together, and gives the last reply. */
async function say(connection: RawConnection, ...requests: string[][]): Promise<Plain> {
  connection.write(Buffer.concat(requests.map((request) => encodeCommand(request))))
  return plain(parseReply((await connection.replies(requests.length, 50_000)).at(-1)!))
}

test('a script of many calls and a large reply runs once', async () => {
  const connection = await client(entry)
  const source = "for i = 1, 6e4 do redis.call('rpush', KEYS[1], i) end return redis.call('lrange', KEYS[1], 0, -1)"
  expect(await say(connection, ['EVAL', source, '1', 'list'])).toHaveLength(60_000)
  expect(await say(connection, ['LLEN', 'list'])).toBe(60_000)
})

test('a long transaction is answered whole, and the connection goes on', async () => {
  const connection = await client(entry)
  const increments = Array.from({length: 10_000}, () => ['INCR', 'n'])
  const replies = await say(connection, ['MULTI'], ...increments, ['SELECT', '1'], ['EXEC'])
  expect(replies).toEqual([...increments.map((_, i) => i + 1), 'OK'])
  expect([await say(connection, ['GET', 'n']), await say(connection, ['SELECT', '0'], ['GET', 'n'])]).toEqual([
    null,
    '10000',
  ])
})

test('an endless script makes only its database BUSY, and is killed from another database and node', async () => {
  const [runner, reader, other] = [await client(entry), await client(entry), await client(master, 1)]
  await say(other, ['CONFIG', 'SET', 'busy-reply-threshold', '50'])
  await say(runner, ['SET', 'k', 'before'])
  const reply = say(runner, ['EVAL', "redis.call('set', KEYS[1], 'half') while true do end", '1', 'k'])
  await waitFor('BUSY', async () => {
    const value = await say(reader, ['GET', 'k'])
    expect(value).not.toBe('half')
    return JSON.stringify(value).includes('BUSY')
  })
  expect(await say(other, ['SET', 'k', 'other'])).toBe('OK')
  expect(await say(await client(entry, 5), ['SCRIPT', 'KILL'])).toBe('OK')
  expect(await reply).toMatch(/^-ERR Script killed by user/)
  expect(await say(reader, ['GET', 'k'])).toBe('before')
  expect(await say(reader, ['SCRIPT', 'KILL'])).toMatch(/^-NOTBUSY/)
})

test('a pipeline that takes many turns keeps its order, and others are served meanwhile', async () => {
  const [busy, other] = [await client(master), await client(master)]
  await say(busy, ['MSET', 'a', 'x'.repeat(300), 'b', 'y'.repeat(300)])
  const rounds = Array.from({length: 500}, () => [
    ['LCS', 'a', 'b', 'LEN'],
    ['INCR', 'round'],
  ])
  const last = say(busy, ...rounds.flat())
  const seen = await waitFor('the pipeline has begun', async () => Number(await say(other, ['GET', 'round'])))
  expect([seen < 500, await last]).toEqual([true, 500])
})
