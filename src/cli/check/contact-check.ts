/**
 * Checks whether the queried node is in contact with its cluster. If not, it reports what the node waits for and which
 * node to start. The node then knows nothing about the rest of the cluster.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {addressOf, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import {shellAddress} from '../../tools/text/shell-quote.ts'
import {startCommand} from './start-command.ts'
import type {Asked, Problem} from './problem.ts'

/** The most nodes that a message lists. Only one or two are missing for a majority. */
const NAMES_MAX = 4

export function contactProblems(state: ClusterState, asked: Asked): Problem[] {
  const name = formatAddress(asked.address)
  if (state.revision === 0 || !state.isAdmitted) return [outsideProblem(state, asked)]
  if (state.leader === null) return [leaderProblem(state, asked)]
  if (state.hasLease) return []
  const text = `${name} has no lease from the leader, so it answers no requests: it may be cut off.`
  return [{kind: 'no-lease', severity: 'outage', text, command: elsewhere(state, asked.address)}]
}

/** The problem of a node that is not admitted. Only a leader can admit it, so without one it waits for other nodes. */
function outsideProblem(state: ClusterState, asked: Asked): Problem {
  const name = formatAddress(asked.address)
  const {joinProblem, leader, revision, waitsFor = []} = state
  const kind = revision === 0 ? 'not-a-member' : 'not-admitted'
  if (leader === null && joinProblem === '' && waitsFor.length > 0) {
    const others = waitsFor.map(formatAddress)
    const text = state.hasLeft
      ? `${name} handed its data to the other nodes when it stopped, and waits for them: start ${others.join(' and ')} as before. The one that stopped last has the data.`
      : `${name} waits for its cluster: start ${listed(others)}. ` +
        `It serves nothing until more than half of the voters run. ${goneText(asked.address)}`
    const first = state.members.find((member) => addressOf(member) === others[0]) ?? waitsFor[0]!
    // A node that has left cannot know which of the others stopped last, so it must not name just one of them.
    const isUnknown = state.hasLeft && waitsFor.length > 1
    const command = isUnknown ? `kv cluster check --wait${asked.nodeFlag}` : startCommand(first, asked.address)
    return {kind, severity: 'outage', text, command}
  }
  if (revision === 0) {
    const why = joinProblem === '' ? '' : `: ${joinProblem}`
    const text = `${name} is not a member of a cluster yet${why}.`
    return {kind, severity: 'outage', text, command: `kv cluster status --node ${shellAddress(asked.address)}`}
  }
  const why = joinProblem === '' ? 'it is starting or rejoining, or was removed' : joinProblem
  return {kind, severity: 'outage', text: `${name} serves nothing: ${why}.`, command: elsewhere(state, asked.address)}
}

function leaderProblem(state: ClusterState, {address, nodeFlag}: Asked): Problem {
  const name = formatAddress(address)
  const voters = state.members.filter(({isVoter}) => isVoter)
  const isReached = ({id, isConnected}: MemberState): boolean => isConnected || id === state.self
  const away = voters.filter((voter) => !isReached(voter))
  const reached = voters.length - away.length
  const problem = {kind: 'no-leader', severity: 'outage'} as const
  const count = `No leader, ${reached} of ${voters.length} voters`
  if (reached * 2 > voters.length || away.length === 0) {
    const text = `${count}: they are electing one, which takes about a second.`
    return {...problem, text, command: `kv cluster check --wait${nodeFlag}`}
  }
  const text = `${count}: start ${listed(away.map(addressOf))}. ${name} serves nothing until it reaches more than half of them. ${goneText(address)}`
  return {...problem, text, command: startCommand(away[0]!, address)}
}

/** The hint on how to recover without the missing nodes. */
function goneText(address: Address): string {
  return `If their disks are permanently lost: \`kv cluster recover --node ${shellAddress(address)}\`.`
}

/** A command that checks through another node, which may see more. Only a node connected to this one is suggested. */
function elsewhere(state: ClusterState, asked: Address): string {
  const other = state.members.find(({id, isDown, isConnected}) => id !== state.self && !isDown && isConnected)
  return `kv cluster check${other ? '' : ' --wait'} --node ${shellAddress(other ?? asked)}`
}

function listed(names: readonly string[]): string {
  return names.length <= NAMES_MAX ? names.join(' or ') : `${names.slice(0, NAMES_MAX).join(' or ')} or others`
}
