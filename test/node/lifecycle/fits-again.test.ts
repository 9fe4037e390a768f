/**
 * A node that is full of compressed values must take the same data again under the same limit, although files and
 * copies have plain values.
 *
 * @module-tag ci
 */
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {pageText, sessionText} from '../../support/sample-values.ts'
import {kv} from '../../cli/kv-command.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {connectTo, countKeys, liveNode, pipeline} from '../live-node.ts'
import type {NodeOptions, RunningNode} from '../../../src/node/options.ts'
import type {RawConnection} from '../../support/raw-connection.ts'

const LIMIT: Partial<NodeOptions> = {maxMemoryBytes: 4 * 1024 * 1024}
const CACHE: Partial<NodeOptions> = {...LIMIT, maxMemoryPolicy: 'allkeys-lru'}
const valueOf = (i: number): string => (i % 3 === 0 ? pageText(i) : sessionText(i))

async function figure(connection: RawConnection, name: string): Promise<number> {
  return Number(new RegExp(`\\b${name}:(\\d+)`).exec(await connection.call('INFO'))![1])
}

/** Writes until the node refuses, and returns the number of keys. */
async function fillUp(connection: RawConnection): Promise<number> {
  for (let count = 0; ; count += 500) {
    const requests = Array.from({length: 500}, (_, i) => ['SET', `key:${count + i}`, valueOf(count + i)])
    if ((await pipeline(connection, requests)).every((reply) => reply.startsWith('-OOM'))) break
  }
  expect(await figure(connection, 'kv_compression_saved_bytes')).toBeGreaterThan(LIMIT.maxMemoryBytes!)
  return countKeys([connection])
}

async function expectAll(node: RunningNode, keys: number): Promise<void> {
  const connection = await connectTo(node)
  await waitFor('it serves all keys', async () => (await connection.call('DBSIZE')) === `:${keys}\r\n`)
  await waitFor(
    'it is within its limit',
    async () => (await figure(connection, 'used_memory')) <= LIMIT.maxMemoryBytes!,
  )
  expect(await connection.call('GET', 'key:1')).toContain(valueOf(1))
  expect([await figure(connection, 'evicted_keys'), await countKeys([connection])]).toEqual([0, keys])
}

test('after a restart, from its savefile with --load, and in a restore of its backup', async () => {
  const {path} = tempDir('fits')
  const [dataDir, saveFile, backup] = ['data', 'kv.save', 'backup'].map((name) => join(path, name)) as [
    string,
    string,
    string,
  ]
  const first = await liveNode({...LIMIT, dataDir, fsync: 'everysec'})
  const keys = await fillUp(await connectTo(first))
  expect((await kv(['backup', backup, '--node', `127.0.0.1:${first.address.port}`])).exit).toBe(0)
  await first.stop('restart')
  await expectAll(await liveNode({...CACHE, dataDir, fsync: 'everysec'}), keys)

  const restored = await liveNode({...LIMIT, saveFile})
  expect(await kv(['restore', backup, '--node', `127.0.0.1:${restored.address.port}`])).toMatchObject({exit: 0})
  await expectAll(restored, keys)
  await restored.stop('save')
  await expectAll(await liveNode({...CACHE, load: [saveFile]}), keys)
})

test('as a replica that takes over, after it has got copies of the buckets', async () => {
  const first = await liveNode({maxMemoryBytes: 0.85 * LIMIT.maxMemoryBytes!, replicas: 1})
  const connection = await connectTo(first)
  let keys = 0
  for (
    ;
    (await figure(connection, 'used_memory')) + (await figure(connection, 'kv_compression_saved_bytes')) <
    1.5 * LIMIT.maxMemoryBytes!;
    keys += 500
  )
    await pipeline(
      connection,
      Array.from({length: 500}, (_, i) => ['SET', `key:${keys + i}`, valueOf(keys + i)]),
    )
  expect(await countKeys([connection])).toBe(keys)
  const second = await liveNode({...CACHE, join: [{host: '127.0.0.1', port: first.address.port}]})
  await first.stop('leave')
  await expectAll(second, keys)
})
