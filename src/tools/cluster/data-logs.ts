/** Whether a cluster's data logs have all of its data. Each master knows that for its own buckets. */
import type {Witness} from './witnesses.ts'
import type {MemberState} from './cluster-state.ts'

/** How many buckets of the masters that have answered still lack their snapshot in this data log. */
export function bucketsLacking(log: MemberState, witnesses: readonly Witness[]): number {
  const lacking = ({member, state}: Witness): number =>
    state?.logLags === undefined ? 0 : (state.logLags.find(({id}) => id === log.id)?.buckets ?? member.masters)
  return witnesses.reduce((sum, witness) => sum + lacking(witness), 0)
}
