/** Facts about the process and its machine, for INFO and the metrics. */
import {machine, release, totalmem, type} from 'node:os'
import {memoryUse} from './memory-use.ts'
import type {HostFacts} from '../../core/execution/host.ts'

export const SYSTEM = `${type()} ${release()} ${machine()}`

/** Memory statistics are cached for this long, as in Redis: reading two files of /proc is too slow for every INFO. */
const SAMPLE_MS = 100
let sample: {readonly at: number; readonly facts: ReturnType<HostFacts['memory']>} | null = null

export const memoryFacts: HostFacts['memory'] = () => {
  const at = performance.now()
  if (sample === null || at - sample.at >= SAMPLE_MS) {
    const {rss, heapUsed} = memoryUse()
    sample = {at, facts: {systemBytes: totalmem(), residentBytes: rss, heapBytes: heapUsed}}
  }
  return sample.facts
}

export const cpuFacts: HostFacts['cpu'] = () => ({process: process.cpuUsage(), thread: process.threadCpuUsage()})

/** The limit of the process's container or cgroup, or else the memory of the machine. */
export function usableMemory(): number {
  return Math.min(process.constrainedMemory() || Infinity, totalmem())
}
