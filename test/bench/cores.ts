/**
 * What cluster clients get from `kv node start --cores N`. The load is redis-benchmark, a thread for each core. Where
 * it shares the machine's cores with the server, op/s cannot grow: the last column is the rate at which the busiest
 * core would be fully used.
 */
import {execFile} from 'node:child_process'
import {availableParallelism} from 'node:os'
import {promisify} from 'node:util'
import {killMachines, settled, startMachine, type Machine} from '../e2e/support/machine.ts'
import {cpuUs, median} from './processes.ts'
import type {PartOptions} from './options.ts'

const REQUESTS = 2_000_000

/** Operations a second, CPU of all cores for one in us, and operations for a second of the busiest core. */
async function sample(machine: Machine, command: string): Promise<number[]> {
  const pids = (machine.cores ?? [machine]).map(({pid}) => pid)
  const before = pids.map(cpuUs)
  // redis-benchmark takes no cluster of one node. Either way there is about a key for each bucket.
  const [mode, key] = pids.length > 1 ? ['--cluster', 'key:000000000{tag}'] : ['-r 16384', 'key:__rand_int__']
  const request = command === 'SET' ? `SET ${key} ${'x'.repeat(64)}` : `GET ${key}`
  const line = `-h ${machine.host} -p ${machine.port} -n ${REQUESTS} -P 16 -c 48 --csv ${mode} ${request}`
  const {stdout} = await promisify(execFile)('redis-benchmark', line.split(' '))
  const used = pids.map((pid, i) => cpuUs(pid) - before[i]!)
  const rate = Number(/^"[GS]ET.*?","([\d.]+)"/m.exec(stdout)?.[1])
  return [rate, used.reduce((sum, us) => sum + us) / REQUESTS, (REQUESTS * 1e6) / Math.max(...used)]
}

function print(...cells: readonly (string | number)[]): void {
  console.log(cells.map((cell) => String(cell).padStart(13)).join(''))
}

async function measure(cores: number, replicas: number, rounds: number): Promise<void> {
  const machine = await startMachine(['--port', 0, '--cores', cores, '--replicas', replicas])
  await settled(machine, cores)
  for (const command of ['SET', 'GET']) {
    const samples: number[][] = []
    for (let round = 0; round <= rounds; round++) samples.push(await sample(machine, command))
    const of = (i: number, digits = 0): string => median(samples.slice(1).map((one) => one[i]!)).toFixed(digits)
    print(cores, replicas, command, of(0), of(1, 2), of(2))
  }
}

export async function runCores({cores: most = 2, rounds = 3}: PartOptions): Promise<void> {
  console.log(
    `${availableParallelism()} cores for server and load; 48 connections, pipelines of 16, values of 64 bytes`,
  )
  print('cores', 'replicas', 'command', 'op/s', 'CPU us/op', 'op/s by CPU')
  for (const cores of new Set([1, most])) {
    for (const replicas of cores === 1 ? [0] : [0, 1]) {
      await measure(cores, replicas, rounds).finally(killMachines)
    }
  }
}
