/** What INFO and the metrics say about the process and its machine. */
import {machine, release, totalmem, type} from 'node:os'
import {threadCpuUsage} from '../../threads/thread-cpu.ts'
import {memoryUse} from './memory-use.ts'
import type {HostFacts} from '../../core/execution/host.ts'

export const SYSTEM = `${type()} ${release()} ${machine()}`

export const memoryFacts: HostFacts['memory'] = () => {
  const {rss, heapUsed} = memoryUse()
  return {systemBytes: totalmem(), residentBytes: rss, heapBytes: heapUsed}
}

export const cpuFacts: HostFacts['cpu'] = () => ({process: process.cpuUsage(), thread: threadCpuUsage()})
