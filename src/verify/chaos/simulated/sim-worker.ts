/** One thread of `kv chaos --driver sim`. It receives seeds and returns the result of each. */
import {parentPort} from 'node:worker_threads'
import {runSeed} from '../../sim/seed.ts'
import {assert} from '../../../base/assert.ts'
import {ALL_KINDS, type Kind} from '../../workload/kinds.ts'
import type {FsyncMode} from '../../../base/fsync-mode.ts'
import type {CheckerTotals} from '../../checker/history.ts'
import type {InjectedBug} from '../../../base/injected-bugs.ts'

export interface SeedTask {
  readonly seed: number
  /** Virtual seconds with faults. */
  readonly seconds: number
  readonly plants: readonly InjectedBug[]
  /** Undefined: the seed decides. */
  readonly fsync?: FsyncMode
  /** Undefined: all kinds. */
  readonly work?: readonly Kind[]
  readonly nodes?: number
  readonly replicas?: number
  readonly isTraced: boolean
}

export interface SeedResult {
  readonly seed: number
  readonly violations: readonly string[]
  readonly checked: CheckerTotals
  readonly faults: Readonly<Record<string, number>>
  readonly events: number
  /** Every event with its virtual time, if it was asked for. */
  readonly trace: readonly string[]
}

assert(parentPort !== null, 'this file is the body of a worker')
const port = parentPort
port.on('message', (task: SeedTask) => {
  const {seed, seconds, plants, fsync, work = ALL_KINDS, nodes, replicas, isTraced} = task
  const trace: string[] = []
  const {violations, checked, faults, events} = runSeed(seed, {
    seconds,
    kinds: work,
    injectedBugs: new Set(plants),
    ...(fsync !== undefined && {fsync}),
    ...(nodes !== undefined && {nodes}),
    ...(replicas !== undefined && {replicas}),
    ...(isTraced && {trace: (line: string) => void trace.push(line)}),
  })
  port.postMessage({seed, violations, checked, faults, events, trace} satisfies SeedResult)
})
