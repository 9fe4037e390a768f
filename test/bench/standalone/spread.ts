/** What a spread database costs, beside twemproxy before three Valkeys, and how evenly its nodes share the work. Both sides have logs and one replica. */
import {waitFor} from '../../support/wait.ts'
import {cpuUs, pin, redisBenchmark, SERVER_CORE, sum} from '../processes.ts'
import {kvProgram, requirePeer} from '../programs.ts'
import {printTable, type Cell} from '../report.ts'
import {ask, withServers, type Server} from '../server.ts'
import {startKvCluster} from '../table/kv-cluster.ts'
import {KEYS, compare, type Way} from '../ways.ts'
import {startTwemproxy} from './twemproxy.ts'
import {UsageError, type PartOptions} from '../options.ts'

const KEY = 'key:__rand_int__'
const SET = ['SET', KEY, 'v'.repeat(64)]
const GET = ['GET', KEY]
const MGET = ['MGET', ...Array<string>(100).fill(KEY)]
const LOADS = [
  {name: 'SET', command: SET, pipeline: 1, requests: 30_000},
  {name: 'SET -P 16', command: SET, pipeline: 16, requests: 120_000},
  {name: 'GET', command: GET, pipeline: 1, requests: 30_000},
  {name: 'GET -P 16', command: GET, pipeline: 16, requests: 120_000},
  {name: 'MGET of 100', command: MGET, pipeline: 1, requests: 3_000},
]
type Load = (typeof LOADS)[number]
const SHARDS = 3

/** Clients connect to each of the ports in turn. */
interface Ports extends Way {
  readonly ports: readonly number[]
}

async function startKv(start: typeof Server.start, count: number): Promise<Ports> {
  const nodes = Array.from({length: count}, () => ({flags: ['--spread', '0']}))
  const servers = await startKvCluster(start, kvProgram(), nodes, 1)
  const ports = servers.map(({port}) => port)
  return {name: `kv, ${count} nodes`, port: ports[0]!, ports, pids: servers.map(({pid}) => pid)}
}

/** Returns the master and its replica. */
async function startShard(start: typeof Server.start): Promise<Server[]> {
  const valkey = requirePeer('Valkey')
  const master = await start(valkey, {hasLog: true, flags: ['--repl-diskless-sync-delay', '0']})
  const replica = await start(valkey, {hasLog: true, flags: ['--replicaof', '127.0.0.1', `${master.port}`]})
  await waitFor('the replica', async () => /link_status:up/.test(await ask(replica.port, 'INFO', 'replication')))
  return [master, replica]
}

/** The CPU of each process for one request, in microseconds. */
function cpuOf({ports, pids}: Ports, {command, pipeline, requests}: Load): number[] {
  const began = pids.map(cpuUs)
  for (const port of ports) redisBenchmark(port, Math.round(requests / ports.length), pipeline, KEYS, command)
  return pids.map((pid, i) => (cpuUs(pid) - began[i]!) / requests)
}

function fill({port}: Way): void {
  redisBenchmark(port, 3 * KEYS, 16, KEYS, SET)
}

function printCosts(loads: readonly Load[], rounds: number): Promise<void> {
  return withServers(async (start) => {
    const shards: Server[][] = []
    while (shards.length < SHARDS) shards.push(await startShard(start))
    const twemproxy = await startTwemproxy(...shards.map(([master]) => master!.port))
    if (!twemproxy) throw new UsageError('twemproxy is missing. Install the package nutcracker.')
    try {
      pin(twemproxy.pid, SERVER_CORE)
      const pids = [twemproxy, ...shards.flat()].map(({pid}) => pid)
      const ways = [{...twemproxy, ports: [twemproxy.port], pids}, await startKv(start, SHARDS)]
      ways.forEach(fill)
      const rowOf = (load: Load): Cell[] => [load.name, ...compare(ways, rounds, (way) => sum(cpuOf(way, load)))]
      const head = ['', 'twemproxy and Valkey', 'kv']
      printTable('CPU of all processes for each request, with 50 clients, us', head, loads.map(rowOf))
    } finally {
      await twemproxy.stop()
    }
  })
}

function busiestShares(count: number, loads: readonly Load[]): Promise<Cell[]> {
  return withServers(async (start) => {
    const kv = await startKv(start, count)
    fill(kv)
    const shareOf = (load: Load): number => {
      cpuOf(kv, load)
      const used = cpuOf(kv, {...load, requests: 2 * load.requests})
      return Math.max(...used) / sum(used)
    }
    return [`${count} nodes`, ...[1 / count, ...loads.map(shareOf)].map((share) => share.toFixed(3))]
  })
}

export async function runSpread({rounds = 5, only}: PartOptions): Promise<void> {
  const loads = LOADS.filter(({name}) => only.test(name))
  await printCosts(loads, rounds)
  const rows = [await busiestShares(3, loads), await busiestShares(6, loads)]
  const head = ['', '1/N', ...loads.map(({name}) => name)]
  printTable("The busiest node's share of the CPU, with clients on all nodes", head, rows)
}
