/**
 * BGREWRITEAOF leaves a log that is as large as the data, and gives back all of it.
 *
 * @module-tag release
 */
import {randomBytes} from 'node:crypto'
import {readdirSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, fill, liveNode, nodeChild, pipeline} from '../live-node.ts'
import {HOST} from '../../support/cluster.ts'
import type {RawConnection} from '../../support/raw-connection.ts'

const STARTED = '+Background append only file rewriting started\r\n'
const KEYS = 2_000

async function figure(client: RawConnection, name: string): Promise<string | undefined> {
  return new RegExp(`\\n${name}:(.*)\\r`).exec(await client.call('INFO', 'persistence'))?.[1]
}

async function untilRewritten(client: RawConnection): Promise<void> {
  await waitFor('it is over', async () => (await figure(client, 'aof_rewrite_in_progress')) === '0', {
    timeoutMs: 40_000,
  })
}

function segmentsOf(dataDir: string): string[] {
  return readdirSync(join(dataDir, 'log')).filter((name) => name.endsWith('.kvlog'))
}

test.each(['everysec', 'always'] as const)('%s: old files go, and a crash then loses nothing', async (fsync) => {
  const options = {port: await freePort(), dataDir: makeFolder(), fsync}
  const node = await nodeChild(options)
  const [client, writer] = [await connectTo(node.port), await connectTo(node.port)]
  // The log compresses its snapshots, and random bytes keep their size.
  const sets = Array.from({length: KEYS}, (_, i) => ['SET', `key:${i}`, randomBytes(1_000)])
  for (let round = 0; round < 10; round++) await pipeline(client, sets)
  const old = segmentsOf(options.dataDir)
  expect(await pipeline(client, [['BGREWRITEAOF'], ['BGREWRITEAOF']])).toEqual([
    STARTED,
    '-ERR Background append only file rewriting already in progress\r\n',
  ])
  const over = new AbortController()
  let count = 0
  const write = async (): Promise<void> => {
    while (!over.signal.aborted) expect(await writer.call('RPUSH', 'list', count)).toBe(`:${++count}\r\n`)
  }
  await Promise.all([untilRewritten(client).finally(() => over.abort()), write()])
  expect([await figure(client, 'aof_rewrites'), await figure(client, 'aof_last_bgrewrite_status')]).toEqual(['1', 'ok'])
  expect(segmentsOf(options.dataDir).filter((name) => old.includes(name))).toEqual([])
  // 20 MB were written; each segment also has a table of all buckets.
  expect(Number(await figure(client, 'aof_current_size'))).toBeLessThan(6e6)
  expect(Number(await figure(client, 'aof_base_size'))).toBeGreaterThan(KEYS * 1_000)

  node.process.kill('SIGKILL')
  await node.exited
  const back = await connectTo((await nodeChild(options)).port)
  expect(await back.call('DBSIZE')).toBe(`:${KEYS + 1}\r\n`)
  expect(await back.call('LLEN', 'list')).toBe(`:${count}\r\n`)
})

test('a rewrite ends while buckets come and go', async () => {
  const first = await nodeChild({dataDir: makeFolder(), replicas: 0})
  const client = await connectTo(first.port)
  await fill(client, 20_000)
  const second = await nodeChild({dataDir: makeFolder(), join: [{host: HOST, port: first.port}]})
  const both = [client, await connectTo(second.port)]
  for (const one of both) await waitFor('it begins', async () => (await one.call('BGREWRITEAOF')) === STARTED)
  for (const one of both) {
    await untilRewritten(one)
    expect(await figure(one, 'aof_rewrites')).toBe('1')
  }
})

test('a node without a log says what would give it one', async () => {
  expect(await (await connectTo(await liveNode())).call('BGREWRITEAOF')).toContain('start it without --memory-only')
  const inMemory = await connectTo(await liveNode({dataDir: makeFolder(), fsync: 'no'}))
  expect(await inMemory.call('BGREWRITEAOF')).toContain('kv cluster fsync')
})
