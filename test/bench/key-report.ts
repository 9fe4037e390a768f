/**
 * `kv keys` on 5 M keys: how close its total is to `used_memory`, and what it costs other clients. Their latency is
 * measured at a fixed rate, in turn without the command and while it runs.
 */
import {execFile} from 'node:child_process'
import {setTimeout as sleep} from 'node:timers/promises'
import {promisify} from 'node:util'
import {REPO_ROOT} from '../support/paths.ts'
import {startProbe} from './cluster/probe.ts'
import {kvBench} from './kv-bench.ts'
import {LOAD_CORE, median, onLoadCore} from './processes.ts'
import {kvProgram} from './programs.ts'
import {figure, printTable, verdict} from './report.ts'
import {ask, withServers} from './server.ts'
import type {KeysResult} from '../../src/cli/keys/keys-text.ts'
import type {PartOptions} from './options.ts'

const RATE = 5_000
const QUIET_MS = 4_000

export function runKeyReport({keys = 5_000_000, rounds = 3}: PartOptions): Promise<void> {
  return withServers(async (start) => {
    const {clusterPort: port} = await start(kvProgram())
    const size = ['--keys', String(keys), '--value-size', '64', '--prefix', 'key:']
    kvBench(port, '--mix', 'get', '--requests', '1000', '--pipeline', '16', ...size)
    const probed = Array.from({length: 1_000}, (_, i) => `probe:${i}`)
    const probe = await onLoadCore(() => startProbe({ports: [port], keys: probed, value: 'v', rate: RATE}))
    const figures = {quiet: [] as number[], during: [] as number[], seconds: [] as number[], bytes: [] as number[]}
    try {
      await sleep(QUIET_MS)
      for (let round = 0; round < rounds; round++) {
        await probe.take()
        await sleep(QUIET_MS)
        figures.quiet.push((await probe.take()).p99)
        const beganMs = performance.now()
        figures.bytes.push((await runKeys(port)).total.bytes)
        figures.seconds.push((performance.now() - beganMs) / 1_000)
        figures.during.push((await probe.take()).p99)
      }
    } finally {
      await probe.stop()
    }
    const used = Number(/used_memory:(\d+)/.exec(await ask(port, 'INFO', 'memory'))![1])
    const [quiet, during, bytes] = [median(figures.quiet), median(figures.during), median(figures.bytes)]
    printTable(
      `kv keys on ${keys} keys, beside ${RATE} requests/s`,
      ['', 'median', 'rounds', 'bar'],
      [
        ['seconds', figure(median(figures.seconds)), listed(figures.seconds), ''],
        [
          'total / used_memory',
          (bytes / used).toFixed(3),
          '',
          verdict(Math.abs(bytes / used - 1) <= 0.1, 'within 10%'),
        ],
        ['p99 without it, ms', figure(quiet), listed(figures.quiet), ''],
        [
          'p99 while it runs, ms',
          figure(during),
          listed(figures.during),
          verdict(during <= 2 * quiet, 'at most doubled'),
        ],
      ],
    )
  })
}

function listed(values: readonly number[]): string {
  return values.map(figure).join(' ')
}

/** At a low priority: it shares a core with the measuring client, and would run on another machine in production. */
async function runKeys(port: number): Promise<KeysResult> {
  const command = [`${REPO_ROOT}bin/kv`, 'keys', '--node', `127.0.0.1:${port}`, '--json']
  const {stdout} = await promisify(execFile)('taskset', ['-c', LOAD_CORE, 'chrt', '--idle', '0', ...command])
  return JSON.parse(stdout) as KeysResult
}
