/**
 * The table of faults. Help texts, reports, the check for enough nodes and the fault budget all come from it. The
 * drivers implement the faults.
 */
import type {FaultKind} from './driver.ts'

export interface FaultTraits {
  /** For people: what is done. */
  readonly does: string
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
 * In the order of what they find (docs/chaos.md): a run that has no time for all has the first ones, and each run
 * begins with them.
 */
export const FAULTS: Readonly<Record<FaultKind, FaultTraits>> = {
  partition: {...CUT, does: 'the nodes fall into two halves, or into a ring in which each hears only its neighbours'},
  kill: {...CRASH, does: 'SIGKILL; after a while it is started again'},
  'log-kill': {...LOG, does: 'SIGKILL of the data-log node, or its power goes; after a while it is started again'},
  move: {...PLAIN, does: 'buckets are moved to another node by hand'},
  pause: {...CUT, does: 'SIGSTOP for 0.5, 1 or 3 times the failure timeout, then SIGCONT'},
  'isolate-leader': {...CUT, does: 'the leader is cut off from all others'},
  bounce: {...CRASH, does: 'SIGKILL, and started again at once, within 50 ms'},
  power: {
    ...CUT,
    does: 'several nodes, or all, lose their power in one moment, and what they had not synced; they come back with what is on their disks',
  },
  busy: {
    ...CUT,
    does: 'the thread that serves clients computes for 1 to 5 s, and sometimes for longer than the cluster waits',
  },
  'one-way': {...CUT, does: 'nothing that one node sends reaches the others, or nothing of theirs reaches it'},
  late: {...PLAIN, does: 'everything to and from a node is held back, then delivered'},
  join: {...PLAIN, nodesMin: 1, does: 'a new node joins, stays for a while, and leaves again'},
  stop: {...PLAIN, does: 'SIGTERM; after its graceful stop it is started again with its data dir'},
  restart: {...CRASH, losesMemory: false, does: 'kv node stop --restart; after a while it is started again'},
  'stop-all': {
    ...CUT,
    does: 'kv cluster stop, or SIGTERM to all; one disk is lost, and the nodes start one after the other',
  },
  'restart-after-check': {
    ...CRASH,
    does: 'SIGKILL of a node, which is started again; when kv cluster check exits 0, SIGKILL of the next one at once',
  },
  sleep: {...CUT, does: 'the machine of a node sleeps: its process is stopped, and its monotonic clock stops'},
  'disk-full': {...CUT, does: 'the disk of a node is full for a while'},
  'kill-in-stop': {
    ...CRASH,
    does: 'SIGTERM, and SIGKILL before its graceful stop ends; after a while it is started again',
  },
  wipe: {...CRASH, does: 'SIGKILL; its data dir is emptied, and it is started again as a new node'},
  slow: {...PLAIN, does: 'the links of a node are slow, or deliver a few bytes at a time'},
  leave: {...CUT, does: 'a node leaves permanently; later one with an empty data dir joins in its place'},
  'log-cut': {...LOG, does: 'the data-log node is cut off from all others'},
  'log-pause': {...LOG, does: 'SIGSTOP of the data-log node for 0.5, 1 or 3 times the failure timeout, then SIGCONT'},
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
