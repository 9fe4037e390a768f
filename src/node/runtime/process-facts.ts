/** Facts about the process and its machine, for INFO and the metrics. */
import {machine, release, totalmem, type} from 'node:os'
import {threadCpuUsage} from '../../threads/thread-cpu.ts'
import {memoryUse} from './memory-use.ts'
import type {HostFacts} from '../../core/execution/host.ts'

export const SYSTEM = `${type()} ${release()} ${machine()}`

/** A reading opens two files of /proc, which is too slow for every INFO. Redis also samples its RSS this often. */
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

export const cpuFacts: HostFacts['cpu'] = () => ({process: process.cpuUsage(), thread: threadCpuUsage()})
