/**
 * A node is stopped or killed at a random moment after `--load`, or after a change of the fsync mode, while a client
 * writes.
 *
 * @module-tag ci
 * @module-tag scaled
 */
import {existsSync} from 'node:fs'
import {join} from 'node:path'
import {beforeAll, expect, onTestFinished, test} from 'vitest'
import {Prng} from '../../src/base/prng.ts'
import {backUp} from '../tools/backup/support.ts'
import {kv} from '../cli/kv-command.ts'
import {fill} from '../node/live-node.ts'
import {VersionedNode} from '../released/program.ts'
import {startChild} from '../support/child.ts'
import {REPO_ROOT, startKv} from '../support/kv.ts'
import {freePort} from '../support/ports.ts'
import {rawConnection, withConnection} from '../support/raw-connection.ts'
import {everyNth, seeds} from '../support/scale.ts'
import {tempDir} from '../support/temp.ts'
import {sleep, waitFor} from '../support/wait.ts'

const KV = join(REPO_ROOT, 'bin/kv')
const KEYS = 60_000
/** The snapshots of so many keys take about half of it. */
const END_MS_MAX = 1_500
let backup: string

beforeAll(async () => {
  const source = await startKv()
  await withConnection(source.port, (connection) => fill(connection, KEYS))
  backup = (await backUp(source.port)).path
  await source.stop()
})

/** Counts up until the node is gone; resolves with the last number that was acknowledged. */
async function countAt(port: number): Promise<number> {
  const connection = await rawConnection(port)
  for (let last = 0; ;) {
    const reply = await connection.call('INCR', 'count').catch(() => null)
    if (reply === null) return last
    if (reply.startsWith(':')) last = Number(reply.slice(1))
  }
}

async function expectAll(port: number, dataDir: string, flags: readonly string[], count: number): Promise<void> {
  const node = new VersionedNode(port, KV, ['node', 'start', '--data-dir', dataDir, ...flags])
  await node.start([])
  onTestFinished(() => node.kill())
  await withConnection(port, async (connection) => {
    expect(Number((await connection.call('INCR', 'count')).slice(1)), 'a violation').toBeGreaterThan(count)
    expect(await connection.call('DBSIZE'), 'a violation').toBe(`:${KEYS + 1}\r\n`)
  })
}

test.each(seeds(1, 2))('after --load, run %i', async (seed) => {
  const [port, dataDir] = [await freePort(), tempDir('loaded').path]
  const note = join(dataDir, 'loading.json')
  const child = startChild(KV, ['node', 'start', '--port', `${port}`, '--data-dir', dataDir, '--load', backup])
  await waitFor('it has read the backup', () => child.stderr().includes('content loaded'), {timeoutMs: 60_000})
  const counted = countAt(port)
  await sleep(new Prng(seed).below(END_MS_MAX))
  child.process.kill(seed % 2 === 0 ? 'SIGTERM' : 'SIGKILL')
  await child.exited
  const count = await counted
  const isUnfinished = existsSync(note) || !existsSync(join(dataDir, 'log'))
  if (isUnfinished) expect(count, 'a violation').toBe(0)
  await expectAll(port, dataDir, isUnfinished ? ['--load', backup] : [], count)
})

test.each(everyNth(2, ['SIGKILL after kv cluster fsync', 'SIGTERM after CONFIG SET']))(
  'after a change of mode: %s',
  async (how) => {
    const [port, dataDir] = [await freePort(), tempDir('loaded').path]
    const node = new VersionedNode(port, KV, [
      'node',
      'start',
      '--data-dir',
      dataDir,
      '--fsync',
      'no',
      '--load',
      backup,
    ])
    await node.start([])
    const counted = countAt(port)
    if (how.startsWith('SIGTERM')) {
      await withConnection(port, (connection) => connection.call('CONFIG', 'SET', 'appendonly', 'yes'))
      expect(await node.stop()).toBe(0)
    } else {
      expect((await kv(['cluster', 'fsync', 'everysec', '-n', `127.0.0.1:${port}`])).exit).toBe(0)
      await node.kill()
    }
    await expectAll(port, dataDir, [], await counted)
  },
)
