/**
 * What each kind of fault needs. The check for enough nodes and the fault budget read this table. The drivers implement
 * the faults, and docs/chaos.md describes them.
 */
import type {FaultKind} from './driver.ts'

export interface FaultTraits {
  /** The memory of a process goes with it: the budget allows it only while every bucket has another in-sync copy. */
  readonly losesMemory: boolean
  /** Data nodes that are needed for it to make sense, and for the cluster to go on. */
  readonly nodesMin: number
  /** It needs a second copy of each bucket. */
  readonly needsReplica: boolean
  readonly needsLogNode: boolean
  /** It is not among `all`: --faults must name it. */
  readonly isOnlyNamed?: boolean
}

const PLAIN = {losesMemory: false, nodesMin: 2, needsReplica: false, needsLogNode: false}
const CRASH = {losesMemory: true, nodesMin: 3, needsReplica: true, needsLogNode: false}
const CUT = {...PLAIN, nodesMin: 3}
const LOG = {...PLAIN, nodesMin: 1, needsLogNode: true}

/**
 * The most effective faults come first. Each run begins with them, and a run that is too short for all kinds leaves out
 * the last ones.
 */
export const FAULTS: Readonly<Record<FaultKind, FaultTraits>> = {
  partition: CUT,
  kill: CRASH,
  'log-kill': LOG,
  move: PLAIN,
  pause: CUT,
  'isolate-leader': CUT,
  bounce: CRASH,
  power: CUT,
  busy: CUT,
  'one-way': CUT,
  late: PLAIN,
  join: {...PLAIN, nodesMin: 1},
  stop: PLAIN,
  restart: {...CRASH, losesMemory: false},
  'stop-all': CUT,
  'restart-after-check': CRASH,
  sleep: CUT,
  'disk-full': CUT,
  'kill-in-stop': CRASH,
  wipe: CRASH,
  slow: PLAIN,
  leave: CUT,
  'log-cut': LOG,
  'log-pause': LOG,
}

export const FAULT_KINDS = Object.keys(FAULTS) as readonly FaultKind[]

/** What `all` means for a kv cluster. `named`: kinds that are wanted in any case. */
export function allFaults(
  hasLogNode: boolean,
  named: readonly string[],
  traits: Readonly<Record<FaultKind, FaultTraits>> = FAULTS,
): FaultKind[] {
  return FAULT_KINDS.filter((kind) => {
    const {needsLogNode, isOnlyNamed} = traits[kind]
    return named.includes(kind) || ((hasLogNode || !needsLogNode) && !isOnlyNamed)
  })
}

/**
 * One sentence that says why these faults cannot be done to a cluster of this shape, or null if they can. `hasLogNode`
 * undefined: there may be one.
 */
export function requireNodes(
  faults: readonly FaultKind[],
  nodes: number,
  replicas: number,
  hasLogNode?: boolean,
): string | null {
  for (const kind of faults) {
    const {nodesMin, needsReplica, needsLogNode, losesMemory} = FAULTS[kind]
    // A log node votes: with it two data nodes survive the crash of one.
    const needed = losesMemory && hasLogNode === true ? nodesMin - 1 : nodesMin
    if (nodes < needed) return `The fault ${kind} needs at least ${needed} nodes, and there are ${nodes}.`
    if (needsReplica && replicas === 0)
      return `The fault ${kind} loses data without a replica: --replicas must be 1 or more.`
    if (needsLogNode && hasLogNode === false) return `The fault ${kind} needs a data-log node: --log-node.`
  }
  const [first] = faults
  if (first !== undefined && nodes <= replicas)
    return `With ${replicas} replicas there must be more than ${replicas} nodes, and there are ${nodes}.`
  return null
}

/**
 * Time for one kind of fault, ms: its own, and that until the cluster is calm again, before which nothing may take a
 * memory. With less, faults are in each other's way, and some never come about.
 */
const KIND_MS = 10_000

/** Of all kinds those for which a run of this length has time, at least one; and the others. */
export function fitFaults(
  kinds: readonly FaultKind[],
  durationMs: number,
): {readonly faults: readonly FaultKind[]; readonly leftOut: readonly FaultKind[]} {
  const count = Math.max(1, Math.floor(durationMs / KIND_MS))
  const inOrder = FAULT_KINDS.filter((kind) => kinds.includes(kind))
  return {faults: inOrder.slice(0, count), leftOut: inOrder.slice(count)}
}

/** How long a run must be to have time for so many kinds, ms. */
export function timeFor(kinds: number): number {
  return kinds * KIND_MS
}
