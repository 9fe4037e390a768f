/**
 * What a spread database costs, beside twemproxy before three Valkeys, and how evenly its nodes share the work. Both
 * sides have logs and one replica.
 */
import {dirname, join} from 'node:path'
import {waitFor} from '../../support/wait.ts'
import {cpuUs, median, onLoadCore, pin, redisBenchmark, SERVER_CORE, sum} from '../processes.ts'
import {kvProgram, requirePeer, type Program} from '../programs.ts'
import {printTable, type Cell} from '../report.ts'
import {runJobs} from '../scripts.ts'
import {ask, withServers, type Server} from '../server.ts'
import {startKvCluster} from '../table/kv-cluster.ts'
import {KEYS, compare, type Way} from '../ways.ts'
import {startProxy} from './proxy.ts'
import {startTwemproxy} from './twemproxy.ts'
import {UsageError, type PartOptions} from '../options.ts'
import type {Child} from '../../support/child.ts'

const KEY = 'key:__rand_int__'
const SET = ['SET', KEY, 'v'.repeat(64)]
const GET = ['GET', KEY]
const keys = (count: number): string[] => Array<string>(count).fill(KEY)
const transaction = (...names: string[]): string[] => [
  '--',
  'MULTI',
  ...names.flatMap((name) => [';', ...SET.with(1, name)]),
  ';',
  'EXEC',
]
const LOADS = [
  {name: 'SET', command: SET, pipeline: 1, requests: 30_000},
  {name: 'SET -P 16', command: SET, pipeline: 16, requests: 120_000},
  {name: 'GET', command: GET, pipeline: 1, requests: 30_000},
  {name: 'GET -P 16', command: GET, pipeline: 16, requests: 120_000},
  {name: 'MGET of 10', command: ['MGET', ...keys(10)], pipeline: 1, requests: 10_000},
  {name: 'MGET of 100', command: ['MGET', ...keys(100)], pipeline: 1, requests: 3_000},
  {name: 'MSET of 100', command: ['MSET', ...keys(100).flatMap((key) => [key, SET[2]!])], pipeline: 1, requests: 1_000},
  {name: 'DEL of 100', command: ['DEL', ...keys(100)], pipeline: 1, requests: 1_000},
  {
    name: 'MULTI in one bucket',
    command: transaction('{__rand_1st__}a', '{__rand_1st__}b'),
    pipeline: 4,
    requests: 5_000,
  },
  {name: 'MULTI over two', command: transaction(KEY, KEY), pipeline: 4, requests: 5_000},
]
type Load = (typeof LOADS)[number]
const SHARDS = 3
const JOBS = 2_000

/** Clients connect to each of the ports in turn. */
interface Ports extends Way {
  readonly ports: readonly number[]
}

async function startKv(start: typeof Server.start, count: number, program = kvProgram()): Promise<Ports> {
  const nodes = Array.from({length: count}, () => ({flags: ['--spread', '0']}))
  const servers = await startKvCluster(start, program, nodes, 1)
  const ports = servers.map(({port}) => port)
  return {name: program.name, port: ports[0]!, ports, pids: servers.map(({pid}) => pid)}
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
  // Only Valkey's program sends a sequence of commands, and it counts each as a request.
  const count = Math.round(requests / ports.length) * (1 + command.filter((word) => word === ';').length)
  const program = command.includes(';') ? join(dirname(requirePeer('Valkey').path), 'valkey-benchmark') : undefined
  for (const port of ports) redisBenchmark(port, count, pipeline, KEYS, command, 50, program)
  return pids.map((pid, i) => (cpuUs(pid) - began[i]!) / requests)
}

function fill({port}: Way): void {
  redisBenchmark(port, 3 * KEYS, 16, KEYS, SET)
}

function printWays(title: string, ways: readonly Ports[], loads: readonly Load[], rounds: number): void {
  ways.forEach(fill)
  const rowOf = (load: Load): Cell[] => [load.name, ...compare(ways, rounds, (way) => sum(cpuOf(way, load)))]
  const head = ['', ...ways.map(({name}) => name)]
  printTable(`${title}: CPU of all processes for each request, with 50 clients, us`, head, loads.map(rowOf))
}

/** The route that the README recommends, beside the one Valkey and its replica that it replaces. */
export function runRoute({rounds = 5, only, before}: PartOptions): Promise<void> {
  return withServers(async (start) => {
    const shard = await startShard(start)
    const {port} = shard[0]!
    const ways: Ports[] = [{name: 'Valkey and a replica', port, ports: [port], pids: shard.map(({pid}) => pid)}]
    const children: Child[] = []
    try {
      for (const program of programsOf(before)) {
        const nodes = await startKv(start, SHARDS, program)
        const proxy = await startProxy(program, nodes.port, children)
        pin(proxy.pids[0]!, SERVER_CORE)
        ways.push({...proxy, ports: [proxy.port], pids: [...proxy.pids, ...nodes.pids]})
      }
      printWays('Through kv proxy', ways, loadsOf(only), rounds)
      if (only.test('BullMQ')) await onLoadCore(() => printJobs(ways, rounds))
    } finally {
      await Promise.all(children.map((child) => child.stop()))
    }
  })
}

/** The first way is Valkey's. The first round warms up. */
async function printJobs([valkey, ...others]: readonly Way[], rounds: number): Promise<void> {
  const ways: (Way & {options: Parameters<typeof runJobs>[2]; jobs?: number})[] = [
    {...valkey!, options: {}},
    {...valkey!, name: 'the same with WAIT 1', options: {waitsForReplica: true}},
    ...others.map((way) => ({...way, name: `${way.name}, with a hash tag`, options: {}})),
    {...others[0]!, name: 'without one', options: {prefix: 'bull'}, jobs: JOBS / 10},
    {...others[0]!, name: 'in an ordinary database', options: {prefix: 'bull', db: 1}},
  ]
  const rates = ways.map((): number[] => [])
  for (let round = 0; round <= rounds; round++)
    for (const [i, {port, options, jobs = JOBS}] of ways.entries()) rates[i]!.push(await runJobs(port, jobs, options))
  const row = ['jobs a second', ...rates.map((own) => median(own.slice(1)))]
  printTable('BullMQ, with one worker that takes 50 jobs at a time', ['', ...ways.map(({name}) => name)], [row])
}

export function programsOf(before: string | undefined): Program[] {
  return [kvProgram(), ...(before ? [kvProgram(before, 'before')] : [])]
}

function loadsOf(only: RegExp): Load[] {
  return LOADS.filter(({name}) => only.test(name))
}

function printCosts(loads: readonly Load[], rounds: number, before: string | undefined): Promise<void> {
  return withServers(async (start) => {
    const shards: Server[][] = []
    while (shards.length < SHARDS) shards.push(await startShard(start))
    const twemproxy = await startTwemproxy(...shards.map(([master]) => master!.port))
    if (!twemproxy) throw new UsageError('twemproxy is missing. Install the package nutcracker.')
    try {
      pin(twemproxy.pid, SERVER_CORE)
      const pids = [twemproxy, ...shards.flat()].map(({pid}) => pid)
      const ways: Ports[] = [{...twemproxy, name: 'twemproxy and Valkey', ports: [twemproxy.port], pids}]
      for (const program of programsOf(before)) ways.push(await startKv(start, SHARDS, program))
      printWays('Through the nodes', ways, loads, rounds)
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

export async function runSpread({rounds = 5, only, before}: PartOptions): Promise<void> {
  // twemproxy has no transactions.
  const loads = loadsOf(only).filter(({command}) => !command.includes('MULTI'))
  await printCosts(loads, rounds, before)
  const rows = [await busiestShares(3, loads), await busiestShares(6, loads)]
  const head = ['', '1/N', ...loads.map(({name}) => name)]
  printTable("The busiest node's share of the CPU, with clients on all nodes", head, rows)
}
