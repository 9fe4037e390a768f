/**
 * Nodes that are away on purpose, or are getting their buckets back. Neither needs a repair, but no other node should
 * stop meanwhile.
 */
import {memberName, shortId, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import type {Asked, Problem} from './problem.ts'

export function absenceProblems({members, awaited = []}: ClusterState, {nodeFlag}: Asked): Problem[] {
  const problem = {severity: 'risk', command: `kv cluster check --wait${nodeFlag}`} as const
  const left = awaited.map(({id, address}) => {
    const text = `${address} has left the cluster for a restart, and is not back. Start it again. If it is to stay away: \`kv node remove ${shortId(id)}${nodeFlag}\`.`
    return {...problem, kind: 'node-away', text}
  })
  const absent = members.flatMap((member) => {
    if (member.stop === 'restart')
      return [{...problem, kind: 'node-away', text: `${memberName(member)} is stopping for a restart.`}]
    if (member.isAway) return [{...problem, kind: 'node-away', text: awayText(member)}]
    if (!member.isReturning) return []
    return [{...problem, kind: 'node-returning', text: `${memberName(member)} is back, and is getting its buckets.`}]
  })
  return [...left, ...absent]
}

function awayText(member: MemberState): string {
  const {awayUntil} = member
  const until = awayUntil === undefined ? '' : ` The cluster waits for it until ${new Date(awayUntil).toISOString()}.`
  return `${memberName(member)} has stopped for a restart. Start it again with the same data dir.${until}`
}
