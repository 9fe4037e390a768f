/**
 * The rows about CPU time for each request. The servers take turns on one core, and redis-benchmark runs on the other.
 */
import {tagPrefix} from '../../../src/base/database-tag.ts'
import {waitFor} from '../../support/wait.ts'
import {BOTH_CORES, cpuUs, median, pin, redisBenchmark, SERVER_CORE, sum} from '../processes.ts'
import {ask, PATIENCE, withServers, type Server} from '../server.ts'
import {startKvCluster} from './kv-cluster.ts'
import {Values} from './values.ts'
import type {Program} from '../programs.ts'
import type {Row, Run, Section} from './row.ts'

const ROUNDS = 5
/** V8 has compiled a command after so many rounds. A peer gets one. */
const WARM_UP_ROUNDS = 2
const QUICK_DIVISOR = 20
const KEYS = 100_000
const MEMBERS = 1_000_000
/** redis-benchmark replaces this with a random number of 12 digits. */
export const RANDOM = '__rand_int__'

export interface Case {
  readonly name: string
  readonly wanted?: number
  readonly command: readonly string[]
  /** In one round, which takes about 0.4 s. */
  readonly requests: number
  /** RANDOM is below this. */
  readonly range?: number
  /** Creates what the command reads or removes. */
  readonly prepare?: (port: number, requestsInAll: number) => void
}

export interface Setup {
  readonly name: string
  readonly hasLog: boolean
  readonly clients: number
  readonly pipeline: number
  readonly note: string
}

const KEY = `key:${RANDOM}`
const VALUE = new Values().json(64)
/** Every second record has a new id in each request. Equal values would compress to nothing. */
const LARGE_VALUE = new Values()
  .json(4096)
  .replace(/"id":\d*[02468],/g, `"id":${RANDOM},`)
  .slice(0, 4096)
export const SET = ['SET', KEY, VALUE]
const LPUSH = ['LPUSH', 'list', `element:${RANDOM}`]
const GET = {command: ['GET', KEY], prepare: (port: number) => redisBenchmark(port, 4 * KEYS, 200, KEYS, SET)}
const RPOP = {
  command: ['RPOP', 'list'],
  prepare: (port: number, requests: number) =>
    redisBenchmark(port, Math.ceil(requests / 15), 16, KEYS, [...LPUSH, ...Array<string>(15).fill(LPUSH[2]!)]),
}

const WITH_LOG: readonly Case[] = [
  {name: 'SET', wanted: 0.95, command: SET, requests: 80_000},
  {name: 'LPUSH', wanted: 1, command: LPUSH, requests: 112_000},
  {name: 'SET of 4 KB', wanted: 1.2, command: ['SET', KEY, LARGE_VALUE], requests: 12_000, range: 10_000},
]

const IN_MEMORY: readonly Case[] = [
  {name: 'SET', wanted: 0.85, command: SET, requests: 112_000},
  {name: 'GET', wanted: 0.85, ...GET, requests: 144_000},
  {name: 'SET EX', wanted: 0.85, command: [...SET, 'EX', '3600'], requests: 96_000},
  {name: 'HSET', wanted: 0.85, command: ['HSET', KEY, 'field', VALUE], requests: 96_000},
  {name: 'INCR', wanted: 1, command: ['INCR', KEY], requests: 128_000},
  {name: 'LPUSH', wanted: 1, command: LPUSH, requests: 144_000},
  {name: 'RPOP', wanted: 1, ...RPOP, requests: 144_000},
  {name: 'SADD', wanted: 1, command: ['SADD', 'set', `member:${RANDOM}`], requests: 112_000, range: MEMBERS},
  {name: 'ZADD', wanted: 1, command: ['ZADD', 'scores', RANDOM, `member:${RANDOM}`], requests: 48_000, range: MEMBERS},
  {
    name: 'XADD with MAXLEN',
    wanted: 1,
    command: ['XADD', 'stream', 'MAXLEN', '~', '10000', '*', 'field', `value:${RANDOM}`],
    requests: 80_000,
  },
  {name: 'MGET of 10', wanted: 1, ...GET, command: ['MGET', ...Array<string>(10).fill(KEY)], requests: 28_000},
]

const ONE_IN_FLIGHT: readonly Case[] = [
  {name: 'SET', wanted: 1.15, command: SET, requests: 16_000},
  {name: 'GET', wanted: 1.15, ...GET, requests: 16_000},
]

/** kv: three nodes, with the master of database 0 first. A peer: a master and its asynchronous replica. */
export async function startReplicated(start: typeof Server.start, program: Program): Promise<Server[]> {
  if (program.isKv) {
    // The cluster forms faster on both cores.
    const nodes = await startKvCluster(start, program, Array(3).fill({cores: BOTH_CORES}), 1)
    for (const {pid} of nodes) pin(pid, SERVER_CORE)
    const replies = await Promise.all(nodes.map(({clusterPort}) => ask(clusterPort, 'EXISTS', tagPrefix(0))))
    const master = nodes[replies.indexOf(':0\r\n')]!
    return [master, ...nodes.filter((node) => node !== master)]
  }
  const master = await start(program, {hasLog: true, flags: ['--repl-diskless-sync-delay', '0']})
  const replica = await start(program, {hasLog: true, flags: ['--replicaof', '127.0.0.1', `${master.port}`]})
  await waitFor('the replica is in sync', async () => (await ask(replica.port, 'INFO')).includes('link_status:up'))
  return [master, replica]
}

/**
 * CPU µs of these servers for each request of one round. A rewrite of the journal that began in the round belongs to
 * it.
 */
export async function sample(servers: readonly Server[], setup: Setup, one: Case, requests: number): Promise<number> {
  const usedUs = (): number => sum(servers.map(({pid}) => cpuUs(pid)))
  const beforeUs = usedUs()
  redisBenchmark(servers[0]!.port, requests, setup.pipeline, one.range ?? KEYS, one.command, setup.clients)
  for (const server of setup.hasLog ? servers : [])
    await waitFor(`${server.name} has rewritten its journal`, async () => !(await server.isRewriting()), PATIENCE)
  return (usedUs() - beforeUs) / requests
}

async function measure(groups: readonly Server[][], setup: Setup, one: Case, {options}: Run): Promise<number[]> {
  const rounds = options.rounds ?? ROUNDS
  const requests = options.isQuick ? one.requests / QUICK_DIVISOR : one.requests
  for (const servers of groups) {
    const {port, program} = servers[0]!
    const warmUpRounds = program.isKv ? WARM_UP_ROUNDS : 1
    await ask(port, 'FLUSHALL', 'SYNC')
    one.prepare?.(port, (warmUpRounds + rounds) * requests)
    await sample(servers, setup, one, warmUpRounds * requests)
  }
  const samples = groups.map((): number[] => [])
  for (let round = 0; round < rounds; round++) {
    for (const [i, servers] of groups.entries()) samples[i]!.push(await sample(servers, setup, one, requests))
  }
  // A journal is rewritten in only some of the rounds, and a median would leave that work out.
  const average = setup.hasLog ? (values: number[]): number => sum(values) / values.length : median
  return samples.map(average)
}

function cpuSection(setup: Setup, cases: readonly Case[]): Section {
  const rowOf = ({name, wanted}: Case): Row => ({name: `${setup.name}: ${name}`, unit: 'µs', wanted})
  return {
    rows: cases.map(rowOf),
    measure: (run) =>
      withServers(async (start) => {
        run.note(setup.note)
        const groups = await Promise.all(
          run.programs.map(async (program) => [await start(program, {hasLog: setup.hasLog})]),
        )
        for (const one of cases) {
          if (run.wants(rowOf(one))) run.report(rowOf(one), await measure(groups, setup, one, run))
        }
      }),
  }
}

const note =
  'CPU: the time of all threads and child processes for one request, with the servers on one core and redis-benchmark on the other. ' +
  'It has 50 clients with 16 requests in flight each, or one. Values have 64 B. In memory the figure is the median of the rounds. ' +
  'With the journal (`appendonly yes` for the peers) it is the mean, so that rewrites count.'

export const IN_MEMORY_SETUP: Setup = {name: 'CPU in memory', hasLog: false, clients: 50, pipeline: 16, note}

export const CPU_SECTIONS = [
  cpuSection({...IN_MEMORY_SETUP, name: 'CPU with the journal', hasLog: true}, WITH_LOG),
  cpuSection(IN_MEMORY_SETUP, IN_MEMORY),
  cpuSection({...IN_MEMORY_SETUP, name: 'CPU in memory, one in flight', pipeline: 1}, ONE_IN_FLIGHT),
]
