/**
 * Finds a cluster's problems, from the cluster's state and from each node's report on itself. Each problem comes with
 * the command that fixes it. An `outage` keeps clients from some of their data now, and a `risk` does not yet.
 */
import {absenceProblems} from './absence-check.ts'
import {clockProblems} from './clock-check.ts'
import type {Witness} from '../../tools/cluster/witnesses.ts'
import {countOf, isAlone, memberById, memberName, shortId} from '../../tools/cluster/cluster-state.ts'
import {contactProblems} from './contact-check.ts'
import {shellAddress, shellQuote} from '../../tools/text/shell-quote.ts'
import {formatBytes, formatCount} from '../../tools/text/units.ts'
import {redisProblems} from './redis-check.ts'
import {startCommand} from './start-command.ts'
import {indexProblems} from './index-check.ts'
import {logProblems} from './log-check.ts'
import {writeProblems} from './write-check.ts'
import {zoneProblems} from './zone-check.ts'
import {migrationProblems} from './migration-check.ts'
import {restoreProblems} from './restore-check.ts'
import {spreadProblems} from './spread-check.ts'
import {shortRanges} from '../../tools/text/ranges.ts'
import type {ClusterState, MemberState} from '../../tools/cluster/cluster-state.ts'
import type {Problem, Asked} from './problem.ts'

/** The problems that one node's view of the cluster shows. root-cause.ts puts them in order. */
export function problemsOf(state: ClusterState, asked: Asked): Problem[] {
  if (state.product) return redisProblems(state, asked)
  if (isAlone(state)) return []
  const contact = contactProblems(state, asked)
  if (state.revision === 0) return contact
  return [
    ...contact,
    ...migrationProblems(state, asked),
    ...restoreProblems(state, asked),
    ...spreadProblems(state, asked),
    ...bucketProblems(state, asked),
    ...absenceProblems(state, asked),
    ...memberProblems(state, asked),
    ...redundancyProblems(state, asked),
    ...zoneProblems(state, asked),
  ]
}

/** Buckets that are in no node's memory any more may still be in a data log. */
function lostProblem({lost, members}: ClusterState, {nodeFlag, logDir = './log'}: Asked): Problem {
  const what = `The last copy of ${bucketText(lost)} is gone: they are not served.`
  const problem = {kind: 'lost', severity: 'outage', buckets: lost} as const
  const log = members.find((member) => member.log !== undefined)
  // The log node may be down itself.
  const alive = members.find(({isDown}) => !isDown) ?? members[0]!
  const load = (file: string): string =>
    `kv node start --port 0 --join ${shellAddress(alive)} --load ${file} --accept-loss`
  if (!log) {
    const text = `${what} A backup or savefile that has them brings them back, with \`${load('FILE')}\`. \`kv buckets use-stale\` looks for older copies on the nodes. Otherwise they can only start empty.`
    return {...problem, text, command: `kv buckets accept-loss ${lost}${nodeFlag}`}
  }
  const text = `${what} The data log of ${memberName(log)} has them: start one more node with its folder (here ${logDir}) or a copy of it.`
  return {...problem, text, command: load(shellQuote(logDir))}
}

/**
 * Missing replicas are a problem even while they are being created: an operator who stops the next node now may lose
 * data that only it has.
 */
function copiesProblem(state: ClusterState, nodeFlag: string): Problem {
  const {underReplicated, wantedCopies, isBalancing, moves, noRoom} = state
  const isOne = countOf(underReplicated) === 1
  const few = wantedCopies === 2 ? 'one copy' : `fewer than ${wantedCopies} copies`
  const what = `${bucketText(underReplicated)} ${isOne ? 'has' : 'have'} ${few}`
  const problem = {kind: 'under-replicated', severity: 'risk', buckets: underReplicated} as const
  if (state.members.some(({isAway}) => isAway) && !noRoom) {
    const text = `${capital(what)} while a node is away. Do not stop another node now.`
    return {...problem, text, command: `kv cluster check --wait${nodeFlag}`}
  }
  if (noRoom) {
    const later = noRoom.willEvict ? ' Otherwise the nodes evict keys for them when the wait for a node is over.' : ''
    const text = `${capital(what)}, because no node has the memory for about ${formatBytes(noRoom.bytes)} of replicas. Start a stopped node, add one, delete keys, or raise the limit.${later}`
    return {...problem, text, command: `kv config set maxmemory SIZE${nodeFlag}`}
  }
  if (!isBalancing && moves.length === 0 && !state.members.some(({isReturning}) => isReturning)) {
    return {
      ...problem,
      text: `${capital(what)}, and no replica is being created.`,
      command: `kv buckets rebalance${nodeFlag}`,
    }
  }
  const text = `Replicas are being created: ${what}. Do not stop a node now, wait for them.`
  return {...problem, text, command: `kv cluster check --wait${nodeFlag}`}
}

function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

function bucketProblems(state: ClusterState, asked: Asked): Problem[] {
  const {address, nodeFlag} = asked
  const {lost, down, underReplicated} = state
  const problems: Problem[] = []
  if (lost !== '') problems.push(lostProblem(state, asked))
  if (down !== '') {
    const owners = state.members.filter(({isDown, masters}) => isDown && masters > 0)
    const names = owners.map(memberName).join(', ')
    problems.push({
      kind: 'down',
      severity: 'outage',
      text: `The only copy of ${bucketText(down)} is on nodes that are down: ${names}. They are not served until those nodes return. Only if their disks are gone, give that data up with \`kv node remove\`.`,
      buckets: down,
      command: owners[0] ? startCommand(owners[0], address) : `kv cluster check --wait${nodeFlag}`,
    })
  }
  if (underReplicated !== '') problems.push(copiesProblem(state, nodeFlag))
  return problems
}

function memberProblems(state: ClusterState, {address, nodeFlag}: Asked): Problem[] {
  const problems: Problem[] = []
  for (const member of state.members) {
    if (member.isAway) continue
    if (member.isDown && member.masters === 0) {
      problems.push({
        kind: 'node-down',
        severity: 'risk',
        text: `${memberName(member)} is down. Start it again as before. If it is gone for good: \`kv node remove ${shortId(member.id)}${nodeFlag}\`.`,
        command: startCommand(member, address),
      })
    } else if (member.log === 'sync' && !member.isLogOn) {
      problems.push({
        kind: 'log-not-in-step',
        severity: 'risk',
        text: `The data log of ${memberName(member)} is not in sync: writes are acknowledged without it.`,
        command: `kv node info ${shellAddress(member)}${nodeFlag}`,
      })
    } else if (!member.isDown && !member.isConnected) {
      problems.push({
        kind: 'no-link',
        severity: 'risk',
        text: `The node that was asked has no connection with ${memberName(member)}.`,
        command: `kv node info ${shellAddress(member)}${nodeFlag}`,
      })
    }
  }
  return problems
}

function redundancyProblems(state: ClusterState, {address}: Asked): Problem[] {
  const usable = state.members.filter((one) => (!one.isDown || one.isAway) && !one.isLeaving && !one.isVoterOnly)
  const wanted = state.replicas + 1
  if (usable.length >= wanted) return []
  const nodes = usable.length === 1 ? 'is 1 node' : `are ${usable.length} nodes`
  const text =
    `${wanted} copies of each bucket are configured, but there ${nodes} to keep them. ` +
    'Start another node. To keep it for good, give it a fixed --port.'
  return [
    {kind: 'too-few-nodes', severity: 'risk', text, command: `kv node start --port 0 --join ${shellAddress(address)}`},
  ]
}

/** Selects the problems that a table of nodes does not show: outages, and problems of buckets. */
export function hiddenProblems(problems: readonly Problem[]): Problem[] {
  return problems.filter(({severity, buckets}) => severity === 'outage' || buckets !== undefined)
}

/** `12 buckets (0-9,20-21)`. */
function bucketText(ranges: string): string {
  const count = countOf(ranges)
  return `${count === 1 ? 'bucket' : `${formatCount(count)} buckets`} (${shortRanges(ranges)})`
}

const LACKS: readonly (readonly [what: string, danger: string, flag: string])[] = [
  ['password', 'Anyone who can reach them can read and change all data', '--password-file FILE'],
  ['secret', 'Anyone who can reach their peer ports can join and get a copy of the data', '--secret-file FILE'],
]

/** Warns of nodes that other machines can reach without a password or secret. The cluster still counts as healthy. */
export function lacksNotes(witnesses: readonly Witness[]): string[] {
  return LACKS.flatMap(([what, danger, flag]) => {
    const open = witnesses.filter(({state}) => state?.lacks?.includes(what))
    if (open.length === 0) return []
    const names = open.map(({member}) => memberName(member)).join(', ')
    return [`No ${what} on ${names}. ${danger}: start every node with \`${flag}\`.`]
  })
}

/**
 * The problems found in the members' own reports, such as nodes that are unreachable from here, belong to another
 * cluster, follow another leader or have a wrong clock.
 */
export function disagreements(state: ClusterState, witnesses: readonly Witness[]): Problem[] {
  const files = witnesses.flatMap(({member, state: own}) =>
    own?.hasOtherUsersFile ? [usersFileProblem(member, own)] : [],
  )
  const refusals = witnesses.flatMap(({member, state: own}) =>
    own?.self === member.id ? [...indexProblems(member, own), ...writeProblems(member, own)] : [],
  )
  if (isAlone(state)) return [...refusals, ...files]
  const own = witnesses.flatMap((witness) => ownProblems(state, witness))
  return [...refusals, ...own, ...logProblems(state, witnesses), ...clockProblems(witnesses), ...files]
}

function usersFileProblem(member: MemberState, {hasUserDirectives}: ClusterState): Problem {
  if (hasUserDirectives) {
    const text = `The user directives of ${memberName(member)} differ from the cluster's users, and are not used. ACL LOAD makes them the cluster's only users. To keep the cluster's users, remove the directives and restart the node.`
    return {kind: 'acl-file', severity: 'risk', text, command: `kv exec --node ${shellAddress(member)} ACL LIST`}
  }
  const text = `The --acl-file of ${memberName(member)} differs from the cluster's users, and is not used. ACL SAVE writes the cluster's users to the file; ACL LOAD applies the file to the cluster.`
  return {kind: 'acl-file', severity: 'risk', text, command: `kv exec --node ${shellAddress(member)} ACL SAVE`}
}

/** The node cannot write its Raft log. It still serves its buckets, so no other node notices. */
function diskProblem(member: MemberState, why: string): Problem {
  const text = `${memberName(member)} cannot write its Raft log, so it has no vote, and the next crash may stop everything: ${why}.`
  return {kind: 'disk', severity: 'risk', text, command: `kv node info ${shellAddress(member)}`}
}

/** The node cannot write its data. It still serves reads, and other nodes take over the buckets that they can. */
function ownDiskProblem(member: MemberState, why: string): Problem {
  const name = memberName(member)
  const text = `${name} cannot write its data to disk: ${why}. Other nodes take its buckets; where there are none it refuses writes. It recovers by itself when the disk works again.`
  return {kind: 'own-disk', severity: 'risk', text, command: `kv node info ${shellAddress(member)}`}
}

function ownProblems(state: ClusterState, {member, state: own, error}: Witness): Problem[] {
  const name = memberName(member)
  const command = `kv cluster check --node ${shellAddress(member)}`
  const risk = (kind: string, text: string): Problem => ({kind, severity: 'risk', text, command})
  if (error)
    return [risk('no-answer', `${name} does not answer here, though the cluster considers it up: ${error.message}`)]
  if (!own || own.self !== member.id) {
    return [risk('wrong-node', `At the address of ${name} another node answers.`)]
  }
  // A node that is still joining does not know its cluster's id yet.
  if (own.clusterId !== '' && own.clusterId !== state.clusterId)
    return [risk('other-cluster', `${name} belongs to another cluster.`)]
  if (own.diskProblem) return [diskProblem(member, own.diskProblem)]
  if (own.ownDiskProblem) return [ownDiskProblem(member, own.ownDiskProblem)]
  if (!own.isAdmitted) return [risk('not-admitted', `${name} serves nothing: the cluster has not admitted it.`)]
  if (own.leader !== null && own.leader !== state.leader && own.term >= state.term) {
    const leader = memberById(own, own.leader)
    return [risk('other-leader', `${name} follows another leader, ${leader ? memberName(leader) : own.leader}.`)]
  }
  return own.hasLease ? [] : [risk('no-lease', `${name} has no lease from the leader: it answers no requests.`)]
}
