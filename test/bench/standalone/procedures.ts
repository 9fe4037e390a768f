/**
 * Times `kv database spread` and `kv restore --undo` on three nodes with data dirs, while clients write through the
 * proxy.
 */
import assert from 'node:assert/strict'
import {HistoryReader} from '../../../src/tools/cluster/history.ts'
import {kv} from '../../cli/kv-command.ts'
import {ProxyProcess, masterOf, pipeline, startNodes} from '../../proxy/proxy-process.ts'
import {encodeCommand} from '../../support/raw-connection.ts'
import {tempDir} from '../../support/temp.ts'
import {sleep, waitFor} from '../../support/wait.ts'
import {bulkLoad, keysUpTo} from '../bulk-load.ts'
import type {ProcessCluster} from '../../e2e/support/processes.ts'
import type {PartOptions} from '../options.ts'

const VALUE = 'v'.repeat(100)
const LONG = {timeoutMs: 3_600_000}
const keyOf = (i: number): string => `key:${String(i).padStart(9, '0')}`

export function runConversion({keys = 1e6}: PartOptions): Promise<void> {
  return withFilled(keys, async (_, proxy) => {
    await timed(proxy, 'database', 'spread', '0', '--yes')
    await requireKeys(proxy, keys)
  })
}

export function runUndo({keys = 1e6}: PartOptions): Promise<void> {
  return withFilled(keys, async (cluster, proxy) => {
    const dir = tempDir('log').path
    await cluster.add({
      isVoterOnly: true,
      dataLog: {dir, ack: 'sync', segmentBytes: 2 ** 28, isDaily: false, isCompressed: false},
    })
    for (const kind of ['ordinary', 'spread']) {
      if (kind === 'spread') await run(proxy, 'database', 'spread', '0', '--yes')
      await run(proxy, 'cluster', 'check', '--wait', '--timeout', '10m')
      const flushedAt = Date.now()
      await proxy.client('FLUSHDB')
      const {id} = await waitFor('the event', async () =>
        (await cluster.linked((link) => new HistoryReader(link).next())).find(
          (one) => one.kind === 'flush' && one.time >= flushedAt,
        ),
      )
      console.log(`The ${kind} database:`)
      await timed(proxy, 'restore', dir, '--undo', String(id))
      await requireKeys(proxy, keys)
    }
  })
}

async function withFilled(
  keys: number,
  work: (cluster: ProcessCluster, proxy: ProxyProcess) => Promise<void>,
): Promise<void> {
  const cluster = await startNodes(3)
  const proxy = await ProxyProcess.start(cluster.ports)
  try {
    await bulkLoad((await masterOf(cluster, 0)).standalonePort, () => ['SET', VALUE], keysUpTo(keys, keyOf))
    await work(cluster, proxy)
  } finally {
    await Promise.all([proxy.stop(), cluster.stop()])
  }
}

/** The writer's counter is one more. */
async function requireKeys(proxy: ProxyProcess, keys: number): Promise<void> {
  assert.deepEqual(await pipeline(await proxy.client(), 'DBSIZE', `GET ${keyOf(keys - 1)}`), [String(keys + 1), VALUE])
}

async function run({port}: ProxyProcess, ...args: string[]): Promise<string> {
  const {exit, stdout, stderr} = await kv([...args, '--node', `127.0.0.1:${port}`], LONG)
  assert.equal(exit, 0, stderr)
  return stderr + stdout
}

async function timed(proxy: ProxyProcess, ...args: string[]): Promise<void> {
  const over = new AbortController()
  const beganMs = performance.now()
  const writers = [0, 1].map((database) => write(proxy, database, over.signal))
  const lines = await Promise.all([run(proxy, ...args).finally(() => over.abort()), ...writers])
  console.log(`${lines.join('\n')}\nThe command took ${seconds(performance.now() - beganMs)}.\n`)
}

/** Counts every 10 ms, and checks that no increment is lost or doubled. */
async function write(proxy: ProxyProcess, database: number, over: AbortSignal): Promise<string> {
  const client = await proxy.client(`SELECT ${database}`, 'SET counter 0')
  let [count, errors, longestMs] = [0, 0, 0]
  for (let lastMs = performance.now(); !over.aborted; await sleep(10)) {
    client.write(encodeCommand(['INCR', 'counter']))
    const reply = String(await client.reply(LONG.timeoutMs))
    longestMs = Math.max(longestMs, performance.now() - lastMs)
    if (reply.startsWith('-')) errors++
    else {
      assert.equal(reply, `:${++count}\r\n`)
      lastMs = performance.now()
    }
  }
  return `Writer of database ${database}: ${count} writes, ${errors} errors, at most ${seconds(longestMs)} without a write.`
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}
