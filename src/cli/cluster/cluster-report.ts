/** Formats a cluster as tables and lines for people. Programs get the state itself. */
import type {ChalkInstance} from 'chalk'
import {BUCKET_COUNT} from '../../constants.ts'
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {rangesWithin, shortRanges} from '../../tools/text/ranges.ts'
import {addressOf, countOf, isAlone, memberById, memberName, shortId} from '../../tools/cluster/cluster-state.ts'
import {levelsOf, versionOf} from './upgrade.ts'
import {personalHint} from '../../tools/text/shell-quote.ts'
import {renderTable, type Column} from '../output/table.ts'
import {formatBytes, formatCount} from '../../tools/text/units.ts'
import type {ClusterState, MemberState, RebalancePlan} from '../../tools/cluster/cluster-state.ts'
import {rootCauses} from '../check/root-cause.ts'
import type {Problem} from '../check/problem.ts'

const HEAVY_SHOWN = 3

/** The first columns of every table of nodes. `memberCells` fills them. */
export const MEMBER_COLUMNS: readonly Column[] = [
  {title: 'NODE', rank: 2},
  {title: 'ADDRESS'},
  {title: 'ROLE', rank: 3},
  {title: 'STATE', rank: 1},
  {title: 'MASTERS', align: 'right', rank: 4},
  {title: 'COPIES', align: 'right', rank: 10},
]

/** `healthy`, or what it is instead. */
export function healthOf(problems: readonly Problem[]): 'healthy' | 'at risk' | 'unhealthy' {
  if (problems.length === 0) return 'healthy'
  return problems.some(({severity}) => severity === 'outage') ? 'unhealthy' : 'at risk'
}

/** The head of `kv cluster status`: names and values in two columns. */
export function summaryLines(state: ClusterState, problems: readonly Problem[], style: ChalkInstance): string {
  const health = healthOf(problems)
  const colour = {healthy: style.green, 'at risk': style.yellow, unhealthy: style.red}[health]
  const served = servedCount(state)
  const [worst] = problems
  // Show the outage's first sentence, which has its cause and what to do.
  const why = worst?.severity === 'outage' ? `: ${worst.text.split(/\.(?: |$)/)[0]}` : ''
  const facts: [string, string][] = [
    ['health', style.bold(colour(health)) + why],
    ...agreementFacts(state, style),
    ['buckets', `${formatCount(served)} of ${formatCount(BUCKET_COUNT)} served, ${copiesText(state)}`],
    ['under way', movesText(state)],
  ]
  if (state.heavy) facts.push(['heavy', heavyText(state.heavy)])
  return facts.map(([name, value]) => `${style.dim(name.padEnd(9))}  ${value}`).join('\n')
}

function agreementFacts(state: ClusterState, style: ChalkInstance): [string, string][] {
  if (state.product)
    return [['cluster', `${state.product}, epoch ${formatCount(state.revision)}; a bucket is a hash slot`]]
  const leader = memberById(state, state.leader)
  return [
    ['cluster', isAlone(state) ? 'none: this node serves everything by itself' : state.clusterId],
    ['leader', isAlone(state) ? '-' : leader ? memberName(leader) : style.red('none')],
    ['level', levelText(state)],
    ['map', `revision ${formatCount(state.revision)}, term ${formatCount(state.term)}`],
  ]
}

/** The heaviest buckets: they are why nodes that are in balance have different numbers of buckets. */
function heavyText(heavy: NonNullable<ClusterState['heavy']>): string {
  const shown = heavy.toSorted((a, b) => b.bytes - a.bytes).slice(0, HEAVY_SHOWN)
  const rest = heavy.length > shown.length ? ` and ${formatCount(heavy.length - shown.length)} more` : ''
  return shown.map(({bucket, bytes}) => `bucket ${bucket} (${formatBytes(bytes)})`).join(', ') + rest
}

function levelText(state: ClusterState): string {
  const {now, newest, late} = levelsOf(state)
  if (newest === now) return `${now}`
  const who =
    late.length === 0 ? 'every node supports' : `${late.length} of ${state.members.length} nodes do not support`
  return `${now}; ${who} ${newest}`
}

/**
 * The number of buckets with a running master. The asked node knows that only while it has a lease, because its map may
 * otherwise be out of date.
 */
function servedCount(state: ClusterState): number {
  const {revision, lost, down, isAdmitted, hasLease} = state
  if (revision === 0 || (!isAlone(state) && !(isAdmitted && hasLease))) return 0
  return BUCKET_COUNT - countOf(lost) - countOf(down)
}

function copiesText({replicas, wantedCopies, underReplicated}: ClusterState): string {
  const wished = replicas + 1
  const copies = wantedCopies === 1 ? '1 copy' : `${wantedCopies} copies`
  const few = countOf(underReplicated)
  if (few > 0) return `${formatCount(few)} with fewer than ${copies}`
  return wantedCopies < wished ? `${copies} of each where ${wished} are configured` : `${copies} of each`
}

/** Describes the moves that are in progress according to the cluster map. */
export function movesText({moves, isBalancing}: ClusterState): string {
  const count = (kind: string): number => moves.reduce((sum, move) => sum + (move.kind === kind ? move.count : 0), 0)
  const parts: string[] = []
  if (count('copy') > 0) parts.push(`${formatCount(count('copy'))} replicas being created`)
  if (count('master') > 0) parts.push(`${formatCount(count('master'))} masters being handed over`)
  if (isBalancing) parts.push('balancing')
  return parts.length === 0 ? 'nothing' : parts.join(', ')
}

/** One row for each member. */
export function membersTable(state: ClusterState, style: ChalkInstance, width: number): string {
  const rows = state.members.map((member) => [
    ...memberCells(state, member, style),
    linkText(state, member),
    versionOf(member),
  ])
  return renderTable(
    [...MEMBER_COLUMNS, {title: 'LINK', rank: 5}, {title: 'VERSION', rank: 6}],
    rows,
    style.bold,
    width,
  )
}

export function memberCells(state: ClusterState, member: MemberState, style: ChalkInstance): string[] {
  return [
    shortId(member.id),
    addressOf(member),
    roleText(state, member),
    stateText(member, style),
    formatCount(member.masters),
    formatCount(member.copies),
  ]
}

/** The member's role in Raft, and whether it keeps data. */
export function roleText(state: ClusterState, {role, isVoterOnly, log, isLogOn, redis}: MemberState): string {
  if (redis?.masterId) return `replica of ${shortId(redis.masterId)}`
  if (isAlone(state)) return 'alone'
  const word = role === 'learner' ? 'non-voter' : role
  if (log !== undefined) return `${word}, log ${log}${log === 'sync' && !isLogOn ? ' (not in sync)' : ''}`
  return isVoterOnly ? `${word}, no data` : word
}

export function stateText({isDown, isAway, isLeaving, stop}: MemberState, style: ChalkInstance): string {
  if (isDown) return isAway ? style.yellow('away') : style.red('down')
  return isLeaving ? style.yellow('leaving') : stop ? style.yellow('stopping') : style.green('up')
}

function linkText({self}: ClusterState, {id, isConnected, unackedBytes}: MemberState): string {
  if (id === self) return 'self'
  if (!isConnected) return 'none'
  return unackedBytes === 0 ? 'ok' : `${formatBytes(unackedBytes)} behind`
}

/** Numbered, each with its command on a line of its own. */
export function problemLines(all: readonly Problem[], style: ChalkInstance): string {
  const problems = rootCauses(all)
  return problems
    .map(({severity, text, command}, i) => {
      const colour = severity === 'outage' ? style.red : style.yellow
      const pad = ' '.repeat(`${i + 1}. `.length)
      return `${colour(`${i + 1}.`)} ${text}\n${pad}${style.bold(shownCommand(command))}`
    })
    .join('\n')
}

/** The command as this reader can paste it. */
export function shownCommand(command: string): string {
  return personalHint(`\`${command}`).slice(1)
}

/** Which buckets each member is master of. */
export function bucketsByNode(state: ClusterState): {member: MemberState; masters: string; replicas: string}[] {
  return state.members.map((member) => {
    const masters: number[] = []
    const replicas: number[] = []
    for (const [first, last, master, others] of state.ranges) {
      const list = master === member.slot ? masters : others.includes(member.slot) ? replicas : undefined
      for (let bucket = first; list && bucket <= last; bucket++) list.push(bucket)
    }
    return {member, masters: formatBuckets(masters), replicas: formatBuckets(replicas)}
  })
}

/** One row for each node, long lists of ranges cut. */
export function bucketsTable(state: ClusterState, style: ChalkInstance, width: number): string {
  const rows = bucketsByNode(state).map(({member, masters}) => [
    shortId(member.id),
    addressOf(member),
    formatCount(member.masters),
    formatCount(member.copies),
    masters || '-',
  ])
  const lost = countOf(state.lost)
  if (lost > 0) rows.push(['-', style.red('lost'), formatCount(lost), '0', state.lost])
  const columns: readonly Column[] = [
    {title: 'NODE', rank: 3},
    {title: 'ADDRESS'},
    {title: 'MASTERS', align: 'right', rank: 1},
    {title: 'COPIES', align: 'right', rank: 2},
    {title: 'MASTER OF', rank: 4, shorten: rangesWithin},
  ]
  return renderTable(columns, rows, style.bold, width)
}

/** One row for each range with the same master and replicas. */
export function rangesTable(state: ClusterState, style: ChalkInstance): string {
  const name = (slot: number): string => {
    const member = state.members.find((one) => one.slot === slot)
    return member ? addressOf(member) : style.red('lost')
  }
  const rows = state.ranges.map(([first, last, master, replicas]) => [
    first === last ? `${first}` : `${first}-${last}`,
    formatCount(last - first + 1),
    name(master),
    replicas.map(name).join(' ') || '-',
  ])
  const columns: readonly Column[] = [
    {title: 'BUCKETS'},
    {title: 'COUNT', align: 'right'},
    {title: 'MASTER'},
    {title: 'REPLICAS'},
  ]
  return renderTable(columns, rows, style.bold)
}

const MOVE_WORDS = {master: 'hand over', copy: 'copy', drop: 'drop'} as const

/** Tables of a rebalance's moves, and of each node's buckets afterwards. */
export function planTables(state: ClusterState, {moves, members}: RebalancePlan, style: ChalkInstance): string {
  if (moves.length === 0) return 'Everything is in balance: nothing would move.'
  const name = (id: string | null): string => {
    const member = memberById(state, id)
    return member ? addressOf(member) : '-'
  }
  const steps = moves.map(({kind, from, to, count, buckets}) => [
    MOVE_WORDS[kind],
    name(from),
    name(to),
    formatCount(count),
    shortRanges(buckets),
  ])
  const columns: readonly Column[] = [
    {title: 'DO'},
    {title: 'FROM'},
    {title: 'TO'},
    {title: 'COUNT', align: 'right'},
    {title: 'BUCKETS'},
  ]
  const ends = members.map(({id, masters, copies}) => {
    const now = memberById(state, id)
    return [name(id), change(now?.masters ?? 0, masters), change(now?.copies ?? 0, copies)]
  })
  const endColumns: readonly Column[] = [
    {title: 'NODE'},
    {title: 'MASTERS', align: 'right'},
    {title: 'COPIES', align: 'right'},
  ]
  return `${renderTable(columns, steps, style.bold)}\n\n${renderTable(endColumns, ends, style.bold)}`
}

function change(before: number, after: number): string {
  return before === after ? formatCount(after) : `${formatCount(before)} -> ${formatCount(after)}`
}
