/** The data logs that do not have all data yet. */
import {memberName, type ClusterState} from '../../tools/cluster/cluster-state.ts'
import {bucketsLacking} from '../../tools/cluster/data-logs.ts'
import {shellAddress} from '../../tools/text/shell-quote.ts'
import {counted} from '../../tools/text/units.ts'
import type {Witness} from '../../tools/cluster/witnesses.ts'
import type {Problem} from './problem.ts'

export function logProblems({members}: ClusterState, witnesses: readonly Witness[]): Problem[] {
  return members.flatMap((member) => {
    const count = member.log === undefined || member.isDown ? 0 : bucketsLacking(member, witnesses)
    if (count === 0) return []
    const text = `The data log of ${memberName(member)} is still getting its snapshots of ${counted(count, 'bucket')}. Until it has them, a flush cannot be undone.`
    return {
      kind: 'log-incomplete',
      severity: 'risk',
      text,
      command: `kv cluster check --wait --node ${shellAddress(member)}`,
    }
  })
}
