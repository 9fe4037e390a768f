/**
 * The needs of each kind of fault, which decide whether a cluster of a given shape can have it. The drivers implement
 * the faults, and docs/chaos.md describes them.
 */
import type {FaultKind} from './driver.ts'

export interface FaultTraits {
  /**
   * The fault destroys a process's memory, so the budget allows it only while every bucket has another in-sync copy.
   */
  readonly losesMemory: boolean
  /** The fewest data nodes with which the fault makes sense and the cluster can keep serving. */
  readonly nodesMin: number
  /** The fault needs a second copy of each bucket. */
  readonly needsReplica: boolean
  readonly needsLogNode: boolean
  /** The fault is not part of `all`, so --faults must name it. */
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

/** The faults that `all` selects for a kv cluster. The kinds in `named` are always included. */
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
 * Returns a sentence on why a cluster of this shape cannot have these faults, or null if it can. If `hasLogNode` is
 * undefined, the cluster may have a data-log node.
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
    if (needsLogNode && hasLogNode === false) return `The fault ${kind} needs a data-log node, which --log-node adds.`
  }
  const [first] = faults
  if (first !== undefined && nodes <= replicas)
    return `With ${replicas} replicas there must be more than ${replicas} nodes, and there are ${nodes}.`
  return null
}

/**
 * The time that one kind of fault needs: its own duration, plus the time until the cluster is calm enough for the next
 * kill. With less time, faults block each other and some never fire.
 */
const KIND_MS = 10_000

/** Splits the kinds into those that fit into a run of this length (at least one) and those that are left out. */
export function fitFaults(
  kinds: readonly FaultKind[],
  durationMs: number,
): {readonly faults: readonly FaultKind[]; readonly leftOut: readonly FaultKind[]} {
  const count = Math.max(1, Math.floor(durationMs / KIND_MS))
  const inOrder = FAULT_KINDS.filter((kind) => kinds.includes(kind))
  return {faults: inOrder.slice(0, count), leftOut: inOrder.slice(count)}
}

/** The run length, in ms, that this many kinds of fault need. */
export function timeFor(kinds: number): number {
  return kinds * KIND_MS
}
