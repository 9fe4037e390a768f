/**
 * What the standalone port costs, on the database's master and one hop away. All servers share one core, the load has
 * the other.
 */
import {printTable, type Cell} from '../report.ts'
import type {PartOptions} from '../options.ts'
import {kvBench} from '../kv-bench.ts'
import {pin, SERVER_CORE} from '../processes.ts'
import {requirePeer} from '../programs.ts'
import {Server} from '../server.ts'
import {compare, cpuRows, KEYS, type Way} from '../ways.ts'
import {withNodes} from './nodes.ts'
import {startTwemproxy} from './twemproxy.ts'

/** At half of what the slowest way takes. Tails vary more than CPU does, so there are more rounds. */
function latencyRow(ways: readonly Way[], rounds: number): Cell[] {
  const run = ({port}: Way, ...more: string[]): ReturnType<typeof kvBench> =>
    kvBench(
      port,
      '--mix',
      'get:1,set:1',
      '--keys',
      `${KEYS}`,
      '--no-load',
      '--prefix',
      'key:',
      '--seconds',
      '3',
      ...more,
    )
  const rate = Math.round(Math.min(...ways.map((way) => run(way).requestsPerSecond)) / 2)
  return [`p99 at ${rate}/s, ms`, ...compare(ways, 2 * rounds, (way) => run(way, '--rate', `${rate}`).latencyMs.p99)]
}

export async function runHop({rounds = 5}: PartOptions): Promise<void> {
  const redis = await Server.start(requirePeer('Redis'))
  const proxy = await startTwemproxy(redis.port)
  await withNodes(2, 0, async ({nodes: [master, entry]}) => {
    const [near, far] = [master!.child!.pid, entry!.child!.pid]
    const ways: Way[] = [
      {name: 'cluster port', port: master!.port, pids: [near]},
      {name: 'standalone port', port: master!.standalonePort, pids: [near]},
      {name: 'one hop', port: entry!.standalonePort, pids: [near, far]},
      {name: redis.name, port: redis.port, pids: [redis.pid]},
    ]
    const all = proxy ? [...ways, {...proxy, pids: [redis.pid, proxy.pid]}] : ways
    for (const pid of all.flatMap(({pids}) => pids)) pin(pid, SERVER_CORE)
    const title = 'Ratios to the cluster port; wanted: standalone port 1.03, one hop 2.2, its p99 2'
    // The proxy does not answer what kv bench asks first.
    const rows = [...cpuRows(all, rounds), [...latencyRow(ways, rounds), ...(proxy ? [NaN] : [])]]
    printTable(title, ['', ...all.map(({name}) => name)], rows)
  }).finally(() => Promise.all([redis.stop(), proxy?.stop()]))
}
