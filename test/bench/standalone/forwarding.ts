/**
 * What a forwarded request costs in two builds. Each has a master, a replica and an entry node, all on one core; the
 * load has the other.
 */
import {UsageError, type PartOptions} from '../options.ts'
import {SERVER_CORE, cpuUs, pin, redisBenchmark, sum} from '../processes.ts'
import {kvProgram, type Program} from '../programs.ts'
import {printTable, type Cell} from '../report.ts'
import {KEYS, compare, type Way} from '../ways.ts'
import {withNodes} from './nodes.ts'
import type {ProcessCluster} from '../../e2e/support/processes.ts'

const SET = ['SET', 'key:__rand_int__', 'v'.repeat(64)]
const GET = ['GET', 'key:__rand_int__']
const LOADS = [
  {name: 'SET, 50 clients', command: SET, clients: 50, pipeline: 1, requests: 40_000},
  {name: 'SET, 50 clients, 16 in flight', command: SET, clients: 50, pipeline: 16, requests: 300_000},
  {name: 'SET, one client', command: SET, clients: 1, pipeline: 1, requests: 6_000},
  {name: 'SET, one connection, 64 in flight', command: SET, clients: 1, pipeline: 64, requests: 150_000},
  {name: 'GET, 50 clients', command: GET, clients: 50, pipeline: 1, requests: 40_000},
  {name: 'SET on the master, 50 clients', command: SET, clients: 50, pipeline: 1, requests: 40_000, isOnMaster: true},
]

function rowOf(load: (typeof LOADS)[number], clusters: ReadonlyMap<Program, ProcessCluster>, rounds: number): Cell[] {
  const {name, command, clients, pipeline, requests, isOnMaster} = load
  const ways = [...clusters].map(([program, {nodes}]): Way => {
    const {standalonePort} = nodes.at(isOnMaster ? 0 : -1)!
    return {name: program.name, port: standalonePort, pids: nodes.map(({child}) => child!.pid)}
  })
  for (const pid of ways.flatMap(({pids}) => pids)) pin(pid, SERVER_CORE)
  const measure = ({port, pids}: Way): number => {
    const began = sum(pids.map(cpuUs))
    redisBenchmark(port, requests, pipeline, KEYS, command, clients)
    return (sum(pids.map(cpuUs)) - began) / requests
  }
  return [name, ...compare(ways, rounds, measure)]
}

export function runForwarding({rounds = 7, only, kv, before}: PartOptions): Promise<void> {
  if (before === undefined) throw new UsageError('Name a built checkout to compare with: --before PATH.')
  const [older, newer] = [kvProgram(before, 'before'), kvProgram(kv)]
  const print = (clusters: ReadonlyMap<Program, ProcessCluster>): Promise<void> => {
    const rows = LOADS.filter(({name}) => only.test(name)).map((load) => rowOf(load, clusters, rounds))
    printTable('CPU of all three nodes for each request, us', ['', older.version, newer.version], rows)
    return Promise.resolve()
  }
  const withCluster = ({path}: Program, work: (cluster: ProcessCluster) => Promise<void>): Promise<void> =>
    withNodes(3, 1, work, {kv: path, dataNodes: 2})
  return withCluster(older, (first) =>
    withCluster(newer, (second) =>
      print(
        new Map([
          [older, first],
          [newer, second],
        ]),
      ),
    ),
  )
}
