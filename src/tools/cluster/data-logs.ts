/** Whether a cluster's data logs have all of its data. Each master knows that for its own buckets. */
import {askMembers, type Witness} from './witnesses.ts'
import type {ClusterLink} from './cluster-link.ts'
import type {MemberState} from './cluster-state.ts'

/** How many buckets of the masters that have answered still lack their snapshot in this data log. */
export function bucketsLacking(log: MemberState, witnesses: readonly Witness[]): number {
  const lacking = ({member, state}: Witness): number =>
    state?.logLags === undefined ? 0 : (state.logLags.find(({id}) => id === log.id)?.buckets ?? member.masters)
  return witnesses.reduce((sum, witness) => sum + lacking(witness), 0)
}

/**
 * True if every data-log node of the cluster is up and has a snapshot of every bucket, so that a flush can be undone.
 * Also true if the cluster has no such member yet. Errors: those of `link.state`.
 */
export async function areDataLogsComplete(link: ClusterLink): Promise<boolean> {
  const state = await link.state()
  const logs = state.members.filter(({log}) => log !== undefined)
  if (logs.length === 0) return true
  if (state.down !== '' || logs.some(({isDown}) => isDown)) return false
  const witnesses = await askMembers(state, link.access)
  const haveAllAnswered = witnesses.every(({member, state: own}) => member.masters === 0 || own?.self === member.id)
  return haveAllAnswered && logs.every((log) => bucketsLacking(log, witnesses) === 0)
}
