/**
 * Warns of what the loss of one node would do. These are notes and not problems: the cluster works, and may be meant to
 * be that small or that full. A cluster of one node gets none, because its operator knows.
 */
import {memberById, memberName, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import {MORE_ROOM} from '../cluster/room.ts'
import {counted, formatBytes} from '../../tools/text/units.ts'
import type {LossForecast} from '../../base/monitoring/loss-forecast.ts'

/** A longer list of nodes is cut. */
const NAMES_MAX = 3

export function lossNotes(state: ClusterState, losses: readonly LossForecast[]): string[] {
  const nodes = new Set(state.members.map(({id, core}) => core?.of ?? id))
  if (nodes.size < 2 || state.leader === null) return []
  return [...majorityNotes(state), ...replicaNotes(state), ...memoryNotes(state, losses)]
}

function majorityNotes({members}: ClusterState): string[] {
  const voters = members.filter(({isVoter}) => isVoter)
  const up = voters.filter(({isDown}) => !isDown)
  if (up.length === 0 || (up.length - 1) * 2 > voters.length) return []
  const [why, cure] =
    up.length < voters.length
      ? [`only ${up.length} of ${voters.length} voters are up`, 'Start the voters that are down.']
      : [
          `it has only ${counted(voters.length, 'voter')}`,
          'Add a third node, or a voter: `kv node start --voter-only --join HOST:PORT`.',
        ]
  return [`If ${anyOf(up)} fails, the cluster loses its majority and stops, because ${why}. ${cure}`]
}

function replicaNotes({replicas, members}: ClusterState): string[] {
  const holders = members.filter(({masters}) => masters > 0)
  if (replicas > 0 || holders.length === 0) return []
  return [`If ${anyOf(holders)} fails, its buckets are not served, because the cluster keeps no replicas.`]
}

function memoryNotes(state: ClusterState, losses: readonly LossForecast[]): string[] {
  const members = losses.flatMap(({nodes}) => memberById(state, nodes[0]!) ?? [])
  if (members.length === 0) return []
  const most = formatBytes(Math.max(...losses.map(({bytes}) => bytes)))
  const what = `the other nodes have no memory for up to ${most} of its copies`
  return [`If ${anyOf(members)} fails or leaves, ${what}. ${MORE_ROOM}`]
}

function anyOf(members: readonly MemberState[]): string {
  if (members.length > NAMES_MAX) return `one of ${members.length} nodes, such as ${memberName(members[0]!)},`
  return members.map(memberName).join(' or ')
}
