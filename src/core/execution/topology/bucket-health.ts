/**
 * Counts the buckets that lack a master, a live master or replicas. `kv cluster check`, `CLUSTER STATE` and `/readyz`
 * all use it, so that they agree on when a cluster is healthy. It counts once for each revision of the cluster map.
 */
import {NO_NODE} from '../../cluster/map/layout.ts'
import {viewOf, type ClusterView} from './view.ts'
import type {ClusterPort} from '../ports.ts'
import type {ClusterMap} from '../../cluster/map/cluster-map.ts'

export interface Needs {
  /**
   * The copies that each bucket should have: the configured number, limited by the number of nodes that can hold them.
   */
  readonly wantedCopies: number
  /** Buckets whose last copy is gone, ascending. */
  readonly lost: readonly number[]
  /** Buckets that wait for the return of a node. */
  readonly down: readonly number[]
  /** Buckets that are served and have too few copies: the next crash may lose them. */
  readonly underReplicated: readonly number[]
}

const known = new WeakMap<ClusterView, Needs>()

export function needsOf(view: ClusterView): Needs {
  const before = known.get(view)
  if (before) return before
  const needs = countNeeds(view)
  known.set(view, needs)
  return needs
}

/** True if every bucket has a live master and all its copies, so that any one node may fail. */
export function isWhole(view: ClusterView): boolean {
  const {lost, down, underReplicated} = needsOf(view)
  return view.revision > 0 && lost.length + down.length + underReplicated.length === 0
}

/**
 * True if the member has no copy of any bucket, so that no data depends on whether it is removed from the cluster map.
 */
export function holdsNothing({inSync, syncing}: ClusterMap, index: number): boolean {
  return !inSync.includes(index) && !syncing.includes(index)
}

/**
 * True for a cluster node that is not admitted, at first or after a restart. It serves nothing, and reports what it
 * waits for.
 */
export function isWaiting({cluster}: ClusterPort): boolean {
  return cluster !== null && !cluster.isAdmitted && !cluster.isGone
}

/**
 * The number of buckets with a live master. 0 if this node has no contact with the leader: it is then cut off or the
 * cluster has no majority, so its cluster map may be stale.
 */
export function servedCount(engine: ClusterPort): number {
  const {cluster} = engine
  const isInTouch = cluster === null || cluster.isGone || (cluster.isAdmitted && cluster.isInTouch)
  return isInTouch ? viewOf(engine).okCount : 0
}

function countNeeds(view: ClusterView): Needs {
  const {map} = view
  const holders = map.members.filter((member, index) => map.isUsable(index) || member?.absence).length
  const wantedCopies = Math.min(map.replicas + 1, holders)
  const lost: number[] = []
  const down: number[] = []
  const underReplicated: number[] = []
  for (const {first, last, group} of view.ranges) {
    const isLive = view.isLive(group.master)
    if (isLive && 1 + group.replicas.length >= wantedCopies) continue
    const list = isLive ? underReplicated : group.master === NO_NODE ? lost : down
    for (let bucket = first; bucket <= last; bucket++) list.push(bucket)
  }
  return {wantedCopies, lost, down, underReplicated}
}
