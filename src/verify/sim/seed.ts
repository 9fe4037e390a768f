/** One seed of the simulator: the setup that it determines, and the result of its run. */
import {KINDS, type Kind} from '../workload/kinds.ts'
import {Simulation, type SimulationResult} from './simulation.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {SimulationOptions} from './sim-cluster.ts'
import type {LogMode} from '../../core/cluster/map/member.ts'

const LOGS: readonly (LogMode | undefined)[] = [undefined, 'async', undefined, 'sync']

/**
 * Every third seed, in runs of three so that each number of replicas has some, lets inputs share the turns of a
 * process.
 */
const turnMsOf = (seed: number): number => (Math.floor(seed / 3) % 3 === 2 ? 2 : 0)

/** What clients do if nothing else is said. */
const SEED_KINDS: readonly Kind[] = [...KINDS, 'queue', 'score', 'stream']

/** A server of the first version has no scripts. */
const LONG = {kinds: [...SEED_KINDS, 'transfer'], isMixed: false} as const

/**
 * Every second seed has disks, and these half of the time each mode; so that in 32 seeds every kind of log and of
 * versions meets both, and none.
 */
export function fsyncOf(seed: number): FsyncMode {
  if ((seed + (seed >> 2) + (seed >> 4)) % 2 === 0) return 'no'
  return ((seed >> 1) + (seed >> 3)) % 2 === 0 ? 'always' : 'everysec'
}

/**
 * Most seeds with disks have nodes that are 70 to 90 % full. Not the others: a leaving node without a log may push
 * others over their limit, and so may an older version.
 */
function fullnessOf({seed, fsync, isMixed, isLong, buckets}: Omit<SimulationOptions, 'seconds'>): number {
  const isPlain = fsync !== 'no' && !isMixed && !isLong && buckets === undefined
  return isPlain && seed % 7 < 5 ? (70 + ((seed * 13) % 21)) / 100 : 0
}

/**
 * A whole run in which the seed decides what `options` does not: 3 to 7 nodes, one or two replicas of each bucket, a
 * data-log node in every second, disks in every second, two versions of kv in every fourth, and standalone clients in
 * about half of the others. Half of those have a spread database, and two in three have fences. What the code throws
 * meanwhile is a violation like a wrong answer: a real node would have ended with it.
 */
export function runSeed(seed: number, options: Partial<SimulationOptions> & {seconds: number}): SimulationResult {
  const log = LOGS[seed % LOGS.length]
  // Every fourth, with and without a log.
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

/** Does this violation only say that the run proves nothing? */
export function isVoid(violation: string): boolean {
  return /^at [\d.]+ ms: void: /.test(violation)
}
