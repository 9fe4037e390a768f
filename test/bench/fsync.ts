/**
 * What `--fsync always` costs: CPU beside `appendfsync always`, and the latency of a write with one replica beside the
 * disk's own.
 */
import {closeSync, fdatasyncSync, openSync, writeSync} from 'node:fs'
import {join} from 'node:path'
import {withConnection, type RawConnection} from '../support/raw-connection.ts'
import {tempDir} from '../support/temp.ts'
import {untilCalm} from './cluster/our-cluster.ts'
import {figure} from './report.ts'
import {withServers} from './server.ts'
import {cpuSection, IN_MEMORY_SETUP, SET, type Setup} from './table/cpu.ts'
import {printSections} from './table/table.ts'
import type {PartOptions} from './options.ts'
import type {Section} from './table/row.ts'

const WRITES = 1_000
const VALUE = 'x'.repeat(64)

const SETUP: Setup = {
  ...IN_MEMORY_SETUP,
  name: 'CPU with fsync always',
  hasLog: true,
  start: async (start, program) => [
    await start(program, {hasLog: true, flags: [program.isKv ? '--fsync' : '--appendfsync', 'always']}),
  ],
}

function percentiles(times: number[]): string {
  times.sort((a, b) => a - b)
  return `p50 ${figure(times[times.length >> 1]!)} ms, p99 ${figure(times[Math.floor(times.length * 0.99)]!)} ms`
}

/** Each write is followed by one to a file, so that both meet the same disk. */
async function timeWrites(client: RawConnection): Promise<string> {
  const file = openSync(join(tempDir('bench').path, 'file'), 'a')
  const [own, disk]: [number[], number[]] = [[], []]
  for (let i = 0; own.length < WRITES; i++) {
    const startedMs = performance.now()
    // The other node has half of the keys.
    if ((await client.call('SET', `key:${i}`, VALUE)) !== '+OK\r\n') continue
    const repliedMs = performance.now()
    own.push(repliedMs - startedMs)
    writeSync(file, VALUE)
    fdatasyncSync(file)
    disk.push(performance.now() - repliedMs)
  }
  closeSync(file)
  return `With one replica, a lone client's SET takes ${percentiles(own)}. An fdatasync of the same disk takes ${percentiles(disk)}.`
}

const LATENCY: Section = {
  rows: [{name: 'latency with one replica', unit: 'ms'}],
  measure: (run) =>
    withServers(async (start) => {
      const kv = run.programs.find(({name}) => name === 'kv')!
      const first = await start(kv, {hasLog: true, flags: ['--fsync', 'always']})
      const second = await start(kv, {hasLog: true, flags: ['--join', `127.0.0.1:${first.clusterPort}`]})
      await untilCalm({ports: [first.clusterPort, second.clusterPort]})
      run.note(await withConnection(first.clusterPort, timeWrites))
    }),
}

export function runFsync(options: PartOptions): Promise<void> {
  const cpu = [
    cpuSection(SETUP, [{name: 'SET', command: SET, requests: 80_000}]),
    cpuSection({...SETUP, pipeline: 1}, [{name: 'SET, one in flight', command: SET, requests: 16_000}]),
  ]
  return printSections([...cpu, LATENCY], options)
}
