/** Nodes that are away on purpose, or are getting their buckets back. Neither needs a repair, but no other node should stop meanwhile. */
import {memberName, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import type {Asked, Problem} from './problem.ts'

export function absenceProblems({members}: ClusterState, {nodeFlag}: Asked): Problem[] {
  const problem = {severity: 'risk', command: `kv cluster check --wait${nodeFlag}`} as const
  return members.flatMap((member) => {
    if (member.isAway) return [{...problem, kind: 'node-away', text: awayText(member)}]
    if (!member.isReturning) return []
    return [{...problem, kind: 'node-returning', text: `${memberName(member)} is back, and is getting its buckets.`}]
  })
}

function awayText(member: MemberState): string {
  const {awayUntil} = member
  const until = awayUntil === undefined ? '' : ` The cluster waits for it until ${new Date(awayUntil).toISOString()}.`
  return `${memberName(member)} has stopped for a restart. Start it again with the same data dir.${until}`
}
