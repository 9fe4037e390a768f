/** Measures how much this machine can compute right now, and chooses the size of a run that leaves it some room. */
import {once} from 'node:events'
import {availableParallelism} from 'node:os'
import {Worker} from 'node:worker_threads'
import type {ChaosFlags} from './flags.ts'

export interface RunSize {
  readonly nodes: number
  readonly clients: number
  readonly keys: number
  /** Operations per second of all clients together. */
  readonly rate: number
}

/** The size on a machine that has room for more. */
export const FULL_SIZE: RunSize = {nodes: 5, clients: 100, keys: 2_000, rate: 2_000}
const SMALL_SIZE: RunSize = {nodes: 3, clients: 10, keys: 500, rate: 100}

/** No run needs more cores than this, so no more are measured. */
const CORES_MAX = 8
const MEASURE_MS = 400
/** The unit of the measurement: a core of a small cloud server does about this many rounds of `WORK` in a second. */
const ROUNDS_PER_CORE = 100_000
/** Five nodes need this many cores, because two of them may start at once while the others copy buckets. */
const FULL_NODES_CORES = 4
/** The operations per second that take about a fifth of a core, in all processes together. */
const RATE_PER_CORE = {cluster: 400, standalone: 300, proxy: 200}
const RATE_PER_CLIENT = 20

/** Each worker allocates, hashes and parses, as a node does. All start at one moment, so that they compete. */
const WORK = `
  const {parentPort} = require('node:worker_threads')
  parentPort.once('message', (forMs) => {
    const untilMs = performance.now() + forMs
    const map = new Map()
    let rounds = 0
    for (; performance.now() < untilMs; rounds++) {
      const words = Array.from({length: 10}, (_, i) => 'key:' + ((rounds * 10 + i) % 5000))
      for (const word of JSON.parse(JSON.stringify(words))) map.set(word, Buffer.from(word))
    }
    parentPort.postMessage(rounds)
  })`

/** Returns the computing power that is free, in cores. Other processes, CPU quotas and slow cores all lower it. */
export async function measureCores(): Promise<number> {
  const count = Math.min(CORES_MAX, availableParallelism())
  const workers = Array.from({length: count}, () => new Worker(WORK, {eval: true, execArgv: []}))
  await Promise.all(workers.map((worker) => once(worker, 'online')))
  for (const worker of workers) worker.postMessage(MEASURE_MS)
  const rounds = await Promise.all(workers.map(async (worker) => Number((await once(worker, 'message'))[0])))
  return rounds.reduce((sum, one) => sum + one) / (MEASURE_MS / 1000) / ROUNDS_PER_CORE
}

/** The size for a machine with so many free cores. */
export function sizeFor(
  cores: number,
  flags: Pick<ChaosFlags, 'replicas' | 'proxy' | 'standalone' | 'spread'>,
): RunSize {
  const port = flags.proxy ? 'proxy' : flags.standalone || flags.spread ? 'standalone' : 'cluster'
  const within = (field: keyof RunSize, value: number): number =>
    Math.max(SMALL_SIZE[field], Math.min(FULL_SIZE[field], Math.round(value)))
  const rate = within('rate', Math.floor((cores * RATE_PER_CORE[port]) / 100) * 100)
  // Each bucket must have a node left to go to when one of its copies is lost.
  const nodes = within('nodes', cores >= FULL_NODES_CORES ? Infinity : flags.replicas + 2)
  return {nodes, clients: within('clients', rate / RATE_PER_CLIENT), keys: within('keys', rate), rate}
}
