/**
 * Does a busy machine cause failovers? Three nodes take writes through each of them, beside more and more processes
 * that only compute. No node fails, so every failover and every election is a false alarm.
 */
import {spawn, type ChildProcess} from 'node:child_process'
import {setTimeout as sleep} from 'node:timers/promises'
import {BOTH_CORES} from '../processes.ts'
import {kvProgram, type Program} from '../programs.ts'
import {printTable, type Cell} from '../report.ts'
import {ask, withServers} from '../server.ts'
import {startKvCluster} from '../table/kv-cluster.ts'
import {untilCalm} from './our-cluster.ts'
import type {PartOptions} from '../options.ts'

const RIVALS = [8, 32, 96]
const BURN = ['sh', '-c', 'while :; do :; done']
const SETS = ['-c', '20', '-r', '100000', '-t', 'set', '-l', '-q']

async function countEvents(port: number): Promise<number[]> {
  const history = await ask(port, 'CLUSTER', 'EVENTS', '0')
  const count = (kind: string): number => history.split(`"kind":"${kind}"`).length - 1
  if (count('node-joined') === 0) throw new Error(`The history lacks the joins: ${history.slice(0, 200)}`)
  return [count('node-down'), count('election')]
}

/** Failovers and elections, for each number of rivals. */
function measure(program: Program, ms: number): Promise<number[][]> {
  return withServers(async (start) => {
    const nodes = Array.from({length: 3}, () => ({cores: BOTH_CORES}))
    const servers = await startKvCluster(start, program, nodes, 1)
    const ports = servers.map(({clusterPort}) => clusterPort)
    const loads = servers.map(({port}, db) => ['redis-benchmark', '-p', `${port}`, '--dbnum', `${db}`, ...SETS])
    const counts: number[][] = []
    for (const rivals of RIVALS) {
      const before = await countEvents(ports[0]!)
      await beside([...loads, ...Array.from({length: rivals}, () => BURN)], ms)
      await untilCalm({ports})
      counts.push((await countEvents(ports[0]!)).map((count, i) => count - before[i]!))
    }
    return counts
  })
}

async function beside(commands: readonly string[][], ms: number): Promise<void> {
  const run = (words: string[]): ChildProcess => spawn('taskset', ['-c', BOTH_CORES, ...words], {stdio: 'ignore'})
  const children = commands.map(run)
  const end = (): void => children.forEach((child) => child.kill('SIGKILL'))
  process.once('exit', end)
  await sleep(ms)
  end()
  process.off('exit', end)
}

export async function runBusy({isQuick, before}: PartOptions): Promise<void> {
  const programs = [kvProgram(), ...(before === undefined ? [] : [kvProgram(before, 'before')])]
  const ms = isQuick ? 1_000 : 30_000
  const columns: number[][][] = []
  for (const program of programs) columns.push(await measure(program, ms))
  const rows = RIVALS.map((rivals, i): Cell[] => [`${rivals}`, ...columns.map((column) => column[i]!.join('; '))])
  const head = ['computing processes', ...programs.map(({version}) => version)]
  printTable(`Failovers; elections in ${ms / 1_000} s on two cores`, head, rows)
}
