/** Pins processes to cores, measures them from outside, and runs redis-benchmark. */
import {spawnSync} from 'node:child_process'
import {readFileSync, readdirSync} from 'node:fs'
import {UsageError} from './options.ts'

export const SERVER_CORE = '0'
export const LOAD_CORE = '1'
export const BOTH_CORES = `${SERVER_CORE},${LOAD_CORE}`
const TICK_US = 10_000
/** taskset's exit code for a program that does not exist. */
const NOT_FOUND = 127

/** By pid. */
const endedThreadsUs = new Map<number, number>()

/** The CPU time of a process so far, in microseconds: all its threads, and its children that have ended. */
export function cpuUs(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  const ticks = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number)
  const threadsUs = sum(threadFiles(pid, 'schedstat').map((text) => Number.parseInt(text) / 1000))
  // schedstat counts nanoseconds, but forgets a thread that has ended. The ticks keep it, but two of them may be
  // rounded away.
  const gapUs = (ticks[11]! + ticks[12]!) * TICK_US - threadsUs
  if (gapUs > (endedThreadsUs.get(pid) ?? -Infinity) + 2 * TICK_US) endedThreadsUs.set(pid, gapUs)
  return threadsUs + endedThreadsUs.get(pid)! + (ticks[13]! + ticks[14]!) * TICK_US
}

/** The CPU time of a process's main thread so far, in microseconds. */
export function mainThreadUs(pid: number): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8')) / 1000
}

/** The file of this name in /proc for each thread of the process. */
export function threadFiles(pid: number, name: string): string[] {
  return readdirSync(`/proc/${pid}/task`).flatMap((thread) => {
    try {
      return [readFileSync(`/proc/${pid}/task/${thread}/${name}`, 'utf8')]
    } catch {
      // The thread has just ended.
      return []
    }
  })
}

/** Keeps all threads of a process on these cores. */
export function pin(pid: number, cores: string): void {
  const {status, stderr} = spawnSync('taskset', ['-acp', cores, String(pid)], {encoding: 'utf8'})
  if (status !== 0) throw new Error(`taskset failed: ${stderr}`)
}

/** Keeps this process, and the processes that it starts, off the servers' core while `work` runs. */
export async function onLoadCore<T>(work: () => Promise<T>): Promise<T> {
  const allowed = /Cpus_allowed_list:\s*(\S+)/.exec(readFileSync('/proc/self/status', 'utf8'))![1]!
  pin(process.pid, LOAD_CORE)
  return work().finally(() => pin(process.pid, allowed))
}

/**
 * redis-benchmark, pinned to the other core. `command`: words of a command, with __rand_int__ for a number below
 * `keys`.
 */
export function redisBenchmark(
  port: number,
  requests: number,
  pipeline: number,
  keys: number,
  command: readonly string[],
  clients = 50,
  program = 'redis-benchmark',
): void {
  const load = `-p ${port} -c ${clients} -n ${requests} -r ${keys} -P ${pipeline} --csv`.split(' ')
  const args = ['-c', LOAD_CORE, program, ...load, ...command]
  const {status, stderr} = spawnSync('taskset', args, {encoding: 'utf8', timeout: 120_000})
  if (status === NOT_FOUND)
    throw new UsageError(`${program} is missing. Install the package redis-tools, or valkey-server.`)
  if (status !== 0) throw new Error(`${program} failed: ${stderr}`)
}

/**
 * Of an even number the mean of the two in the middle: the larger one alone would be the worst of two rounds. NaN for
 * none.
 */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b)
  const half = sorted.length / 2
  return ((sorted[Math.ceil(half) - 1] ?? Number.NaN) + (sorted[Math.floor(half)] ?? Number.NaN)) / 2
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
