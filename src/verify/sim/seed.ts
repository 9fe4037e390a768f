/** One seed of the simulator: the setup that it determines, and the result of its run. */
import {KINDS, type Kind} from '../workload/kinds.ts'
import {Simulation, type SimulationResult} from './simulation.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {SimulationOptions} from './sim-cluster.ts'
import type {LogMode} from '../../core/cluster/map/member.ts'

const LOGS: readonly (LogMode | undefined)[] = [undefined, 'async', undefined, 'sync']

/**
 * In a third of the seeds, a process's inputs share turns. Those seeds come three in a row, so that they cover each
 * number of replicas.
 */
const turnMsOf = (seed: number): number => (Math.floor(seed / 3) % 3 === 2 ? 2 : 0)

/** The kinds of operation that clients use by default. */
const SEED_KINDS: readonly Kind[] = [...KINDS, 'queue', 'score', 'stream']

/** Long work needs scripts. It runs without a change of versions. */
const LONG = {kinds: [...SEED_KINDS, 'transfer'], isMixed: false} as const

/**
 * Half of the seeds have disks, split evenly between `always` and `everysec`. Within 32 seeds, each kind of data log
 * and each mix of versions meets both modes, and no disks.
 */
export function fsyncOf(seed: number): FsyncMode {
  if ((seed + (seed >> 2) + (seed >> 4)) % 2 === 0) return 'no'
  return ((seed >> 1) + (seed >> 3)) % 2 === 0 ? 'always' : 'everysec'
}

/**
 * Most seeds with disks have nodes that are 70 to 90 % full. Seeds without disks or with mixed versions have no limit,
 * because a leaving node without a log may push others over their limit, and so may an older version.
 */
function fullnessOf({seed, fsync, isMixed, isLong, buckets}: Omit<SimulationOptions, 'seconds'>): number {
  const isPlain = fsync !== 'no' && !isMixed && !isLong && buckets === undefined
  return isPlain && seed % 7 < 5 ? (70 + ((seed * 13) % 21)) / 100 : 0
}

/**
 * Runs one simulation. The seed decides whatever `options` leaves open: 3 to 7 nodes, and one or two replicas. Half of
 * the seeds have a data-log node, and half have disks. A quarter mix two versions of kv, and about half of the others
 * have standalone clients. Half of those have a spread database, and two in three have fences. An exception counts as a
 * violation, because it would have crashed a real node.
 */
export function runSeed(seed: number, options: Partial<SimulationOptions> & {seconds: number}): SimulationResult {
  const log = LOGS[seed % LOGS.length]
  // A quarter of the seeds, in groups that cover every kind of data log.
  const isMixed = Math.floor(seed / LOGS.length) % 4 === 1
  const shape = {nodes: 3 + (seed % 5), replicas: seed % 3 === 0 ? 2 : 1, fsync: fsyncOf(seed)}
  const drawn = {seed, ...shape, isMixed, kinds: SEED_KINDS, turnMs: turnMsOf(seed), ...(log && {log})}
  const chosen = {...drawn, ...(options.isLong && LONG), ...options}
  const {isStandalone = !chosen.isMixed && (seed % 11) % 2 === 0} = options
  const kinds: Kind[] = [...chosen.kinds]
  if (isStandalone && !options.kinds) kinds.push('swap')
  if (!options.kinds && !options.injectedBugs && options.level === undefined) kinds.push('json', 'search')
  const isOpen = options.isStandalone === undefined && options.level === undefined
  const {isSpread = isOpen && isStandalone && seed % 13 < 6} = options
  if (isSpread && !options.kinds && !kinds.includes('transfer')) kinds.push('transfer')
  // A run that names its faults or a bug is about those alone.
  const {hasFences = isOpen && isStandalone && !options.faults && !options.injectedBugs && seed % 17 < 11} = options
  const simulation = new Simulation({fullness: fullnessOf(chosen), ...chosen, isStandalone, isSpread, hasFences, kinds})
  try {
    return simulation.run()
  } catch (error) {
    const {stack = String(error)} = error as Error
    const place = stack.split('\n').find((line) => line.trimStart().startsWith('at ')) ?? ''
    simulation.violated(`the code threw ${String(error)} ${place.trim()}`.trimEnd())
    simulation.trace(stack)
    return simulation.result()
  }
}

/** True if the message only marks the run as inconclusive. */
export function isVoid(violation: string): boolean {
  return /^at [\d.]+ ms: void: /.test(violation)
}
