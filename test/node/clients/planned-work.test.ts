/**
 * Sentinel clients while their master changes or stops on purpose.
 *
 * @module-tag release
 */
import {setImmediate} from 'node:timers/promises'
import {expect, it, onTestFinished} from 'vitest'
import {connect} from '../../../src/client/index.ts'
import {startChild} from '../../support/child.ts'
import {plainReply} from '../../support/plain-reply.ts'
import {needsPrograms} from '../../support/programs.ts'
import {waitFor} from '../../support/wait.ts'
import {encodeCommand, callOnce, type RawConnection} from '../../support/raw-connection.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, liveNode} from '../live-node.ts'
import {startCluster} from '../../support/cluster.ts'
import type {NodeOptions, RunningNode} from '../../../src/node/options.ts'

const INCR = encodeCommand(['INCR', 'count'])

/** The master of database 0 comes first. */
async function twoNodes(onStop?: 'restart'): Promise<[RunningNode, RunningNode]> {
  const options = (): Partial<NodeOptions> => ({
    standalonePort: 0,
    sentinelPort: 0,
    ...(onStop && {onStop, dataDir: makeFolder()}),
  })
  const [a, b] = (await startCluster(2, (joining) => liveNode({...options(), ...joining}))) as [
    RunningNode,
    RunningNode,
  ]
  return (await callOnce(a.address.port, 'EXISTS', '{0}')).startsWith(':') ? [a, b] : [b, a]
}

async function count(node: RunningNode): Promise<number> {
  return Number(plainReply(await callOnce(node.standalone!.port, 'GET', 'count')))
}

/** Increments until the connection is closed, and returns how many increments were answered. */
async function increment(connection: RawConnection): Promise<number> {
  for (let answered = 0; ; answered++) {
    connection.write(INCR)
    const reply = await connection.reply(30_000).catch(() => null)
    if (reply === null) return answered
    expect(String(reply)).toMatch(/^:/)
  }
}

it.each(['fails over', 'stops'])(
  'a master that %s executes no request that go-redis would send again',
  {tags: ['ci']},
  async (change) => {
    const [master, other] = await twoNodes()
    const events = await connectTo(other.sentinelPort!)
    await events.call('SUBSCRIBE', '+switch-master')
    const pool = await Promise.all(Array.from({length: 6}, () => connectTo(master.standalone!.port)))
    const working = Promise.all(pool.map(increment))
    const stays = await connectTo(master.standalone!.port)
    expect(await stays.call('INFO', 'replication')).toContain(`,port=${other.standalone!.port},state=online`)
    expect(await callOnce(other.standalone!.port, 'WAIT', 1, 0)).toBe(':1\r\n')
    await waitFor('the clients write', async () => (await count(other)) > 100)

    const changing =
      change === 'stops' ? master.stop('test') : callOnce(other.sentinelPort!, 'SENTINEL', 'FAILOVER', 'mymaster')
    expect(String(await events.reply(30_000))).toContain(` ${other.standalone!.port}\r\n`)
    for (const connection of pool) connection.close()
    // It is held, and then served.
    expect(await stays.call('PING')).toBe('+PONG\r\n')
    await changing
    expect(await count(other)).toBe((await working).reduce((a, b) => a + b))
  },
)

it('a stop closes a busy connection after a reply, and not in the middle of a transaction', async () => {
  const [master, other] = await twoNodes()
  const [busy, inTransaction] = [await connectTo(master.standalone!.port), await connectTo(master.standalone!.port)]
  await inTransaction.call('MULTI')
  const stopping = master.stop('test')
  const working = increment(busy)
  while (!busy.closed) expect(await inTransaction.call('PING')).toBe('+QUEUED\r\n')
  expect(await inTransaction.call('EXEC')).toMatch(/^\*\d+\r\n\+PONG/)
  await stopping
  expect(await count(other)).toBe(await working)
})

it("kv's own client loses no pipelined write when its standalone port closes", async () => {
  const [master, other] = await twoNodes('restart')
  const client = await connect(`127.0.0.1:${master.address.port}`, {db: 0})
  onTestFinished(() => client.close())
  const writes: Promise<unknown>[] = []
  let isStopped = false
  const stopping = master.stop('test').then(() => (isStopped = true))
  while (!isStopped) {
    writes.push(client.increment('count').catch((error: Error) => error.message))
    await setImmediate()
  }
  await stopping
  expect((await Promise.all(writes)).filter((reply) => typeof reply !== 'number')).toEqual([])
  expect(await count(other)).toBe(writes.length)
})

it('redis-py with its defaults sees no error when its master restarts', async () => {
  needsPrograms('python3-redis')
  const [master, other] = await twoNodes('restart')
  const script = `${import.meta.dirname}/sentinel_counter.py`
  const client = startChild('/usr/bin/python3', [script, String(master.sentinelPort), String(other.sentinelPort)])
  onTestFinished(() => void client.process.kill('SIGKILL'))
  await waitFor('the client writes', async () => (await count(other)) > 500)
  await master.stop('test')
  const before = await count(other)
  await waitFor('the client writes on', async () => (await count(other)) > before + 500)
  client.process.kill('SIGTERM')
  expect(await client.exited, client.stderr()).toBe(0)
  expect(JSON.parse(client.stdout())).toEqual({answered: await count(other), errors: []})
})
