/**
 * Asks the cluster to spread masters and copies evenly, and waits until it has. The leader does the planning, so ending
 * the wait does not stop the rebalance.
 */
import {isAlone} from './cluster-state.ts'
import {formatCount} from '../text/units.ts'
import {untilState} from './wait.ts'
import {KvError} from '../../errors.ts'
import type {ClusterLink} from './cluster-link.ts'
import type {ClusterState} from './cluster-state.ts'

export interface RebalanceOptions {
  readonly link: ClusterLink
  readonly timeoutMs: number
  readonly signal: AbortSignal
  /** If false, return as soon as the rebalance has begun. */
  readonly isWaiting: boolean
  readonly onProgress: (state: ClusterState) => void
}

export interface RebalanceResult {
  /** The number of cluster map revisions that the rebalance took. */
  readonly revisions: number
  readonly state: ClusterState
  /** The rebalance ended uneven, because some node has no memory for its share. */
  readonly lacksRoom: boolean
}

/** Errors: E_USAGE for a node without a cluster, E_TIMEOUT, E_INTERRUPTED, E_REPLY. */
export async function rebalance(options: RebalanceOptions): Promise<RebalanceResult> {
  const {link, isWaiting, onProgress} = options
  const first = await link.state()
  requireCluster(first)
  let last = first
  let hasRepeated = false
  const standing = (): {text: string; hint: string} => ({
    text: `${formatCount(underWay(last))} buckets are still moving, and the rebalance continues.`,
    hint: 'Check with `kv cluster status`, or run this again to wait for the end.',
  })
  return untilState(link, {...options, standing}, async (state) => {
    last = state
    onProgress(state)
    const hasBegun = state.isBalancing || state.revision > first.revision
    if (!hasBegun) {
      await link.change({type: 'rebalance'})
      return undefined
    }
    const result = {revisions: state.revision - first.revision, state, lacksRoom: false}
    if (!isWaiting) return result
    if (state.isBalancing || state.moves.length > 0) return undefined
    const {plan} = await link.state({withPlan: true})
    const lacksRoom = plan?.lacksRoom === true
    // Near a memory limit, each new estimate may find room for one more bucket.
    if (!plan || plan.moves.length === 0 || (lacksRoom && hasRepeated)) return {...result, lacksRoom}
    hasRepeated = true
    // The map changed for another reason and our proposal was lost, so propose it again.
    await link.change({type: 'rebalance'})
    return undefined
  })
}

/** Errors: E_USAGE. */
export function requireCluster(state: ClusterState): void {
  if (isAlone(state)) throw new KvError('E_USAGE', 'That node is in no cluster: it has all buckets by itself.')
}

/** The number of buckets whose replica or master is being moved. */
export function underWay({moves}: ClusterState): number {
  return moves.reduce((sum, {count}) => sum + count, 0)
}
