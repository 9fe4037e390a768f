/**
 * The rows about what users run: three nodes with data dirs, beside a master and its replica. The rows share their
 * servers, which the first one finds cold.
 */
import {dirname, join} from 'node:path'
import {sleep, waitFor} from '../../support/wait.ts'
import {cpuUs, onLoadCore, redisBenchmark, sum} from '../processes.ts'
import {requirePeer} from '../programs.ts'
import {runJobs} from '../scripts.ts'
import {ask, PATIENCE, withServers, type Server} from '../server.ts'
import {SET, startReplicated} from './cpu.ts'
import {pacedLoad} from './paced-load.ts'
import {encodeRequest} from '../../../src/resp/request-encoder.ts'
import type {Prng} from '../../../src/base/prng.ts'
import type {Row, Run, Section} from './row.ts'

const ROUNDS = 3
const QUICK_DIVISOR = 50
const KEYS = 100_000
const RATE = 5_000
const WAIT = ['WAIT', '1', '0']
const IDLE_MS = 5_000

/** The master first. */
type Group = readonly Server[]

interface Way extends Omit<Row, 'unit'> {
  /** In one round, and before the first. A peer warms up with one round at most. */
  readonly count: number
  readonly warmUp: number
  readonly rounds?: number
  /** False: this program cannot do it. */
  readonly prepare?: (group: Group) => Promise<boolean>
  readonly load: (group: Group, count: number) => Promise<unknown> | undefined
}

function isKv(group: Group): boolean {
  return group[0]!.program.isKv
}

/**
 * kv always waits for its replica. A peer's client sends WAIT together with each write, which only Valkey's load
 * generator can do.
 */
function waitingSets(group: Group, count: number, node = 0): undefined {
  if (isKv(group)) return void redisBenchmark(group[node]!.port, count, 1, KEYS, SET)
  const program = join(dirname(requirePeer('Valkey').path), 'valkey-benchmark')
  // It counts each of the two commands as a request.
  redisBenchmark(group[0]!.port, 2 * count, 1, KEYS, ['--', ...SET, ';', ...WAIT], 50, program)
}

function pacedSets(group: Group, count: number): Promise<void> {
  const rest = isKv(group) ? [] : [encodeRequest(WAIT)]
  const make = (random: Prng): Buffer =>
    Buffer.concat([encodeRequest(['SET', `key:${random.below(KEYS)}`, SET[2]!]), ...rest])
  return pacedLoad(group[0]!.port, {perSecond: RATE, count, make, replies: 1 + rest.length})
}

async function setGroupCommit(group: Group, value: string): Promise<boolean> {
  return !isKv(group) || (await ask(group[0]!.port, 'CONFIG', 'SET', 'group-commit', value)) === '+OK\r\n'
}

const sets = (group: Group, count: number): undefined => void redisBenchmark(group[0]!.port, count, 1, KEYS, SET)
const PACED = {count: 2 * RATE, warmUp: 2 * RATE, load: pacedSets}

const WAYS: readonly Way[] = [
  {name: 'the first 100,000 SETs', count: 100_000, warmUp: 0, rounds: 1, load: sets},
  {name: 'SET', wanted: 1.5, count: 100_000, warmUp: 1_000_000, load: sets},
  {name: 'SET, against WAIT 1', wanted: 0.9, count: 100_000, warmUp: 100_000, load: waitingSets},
  {
    name: 'the same through another node',
    wanted: 1.3,
    count: 100_000,
    warmUp: 400_000,
    load: (group, count) => waitingSets(group, count, 1),
  },
  {name: '5,000 SETs a second, against WAIT 1', wanted: 1.7, ...PACED},
  {name: 'the same with group commit', wanted: 1.2, ...PACED, prepare: (group) => setGroupCommit(group, 'yes')},
  {name: 'a BullMQ job', count: 4_000, warmUp: 20_000, load: (group, count) => runJobs(group[0]!.port, count)},
]

const rowOf = ({name, wanted}: Way): Row => ({name: `CPU of three nodes: ${name}`, unit: 'µs', wanted})
const IDLE_ROW: Row = {name: 'CPU of three nodes: an idle node', unit: '%', wanted: 3, kind: 'absolute'}

function usedUs(group: Group): number {
  return sum(group.map(({pid}) => cpuUs(pid)))
}

/** A rewrite of the journal that began in the round belongs to it. */
async function cpuOf(group: Group, way: Way, count: number): Promise<number> {
  const beforeUs = usedUs(group)
  await way.load(group, count)
  for (const server of group)
    await waitFor(`${server.name} has rewritten its journal`, async () => !(await server.isRewriting()), PATIENCE)
  return usedUs(group) - beforeUs
}

async function measure(all: readonly Group[], way: Way, {options}: Run): Promise<number[]> {
  const scaled = (count: number): number => (options.isQuick ? count / QUICK_DIVISOR : count)
  const rounds = way.rounds ?? options.rounds ?? ROUNDS
  const totals = new Map<Group, number>()
  for (const group of all) if ((await way.prepare?.(group)) !== false) totals.set(group, 0)
  for (const group of way.warmUp > 0 ? totals.keys() : [])
    await cpuOf(group, way, scaled(isKv(group) ? way.warmUp : way.count))
  for (let round = 0; round < rounds; round++)
    for (const [group, us] of totals) totals.set(group, us + (await cpuOf(group, way, scaled(way.count))))
  for (const group of all) await setGroupCommit(group, 'no')
  return all.map((group) => (totals.get(group) ?? NaN) / (rounds * scaled(way.count)))
}

async function idleShares(groups: readonly Group[]): Promise<number[]> {
  await sleep(IDLE_MS)
  const before = groups.map(usedUs)
  await sleep(IDLE_MS)
  return groups.map((group, i) => (usedUs(group) - before[i]!) / group.length / IDLE_MS / 10)
}

export const REPLICATED_SECTION: Section = {
  rows: [...WAYS.map(rowOf), IDLE_ROW],
  measure: (run) =>
    withServers(async (start) => {
      run.note(
        'Three nodes: the CPU of all nodes counts, as a mean of the rounds. Each has its journal on, and database 0 has one replica. 50 clients have one request in flight each. ' +
          'The peers run a master and an asynchronous replica, or get `WAIT 1` with each write. After the first row kv is warmed up with a million writes.',
      )
      const groups = await Promise.all(run.programs.map((program) => startReplicated(start, program)))
      for (const way of WAYS.filter((one) => run.wants(rowOf(one))))
        run.report(rowOf(way), await onLoadCore(() => measure(groups, way, run)))
      if (run.wants(IDLE_ROW)) run.report(IDLE_ROW, await idleShares(groups))
    }),
}
