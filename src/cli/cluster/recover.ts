/**
 * `kv cluster recover`: decides which members continue, which are given up, and what that loses. It decides from the
 * survivors' reports, and the survivor with the most advanced log carries it out (core/cluster/survivor.ts).
 */
import {randomBytes} from 'node:crypto'
import {formatAddress} from '../../base/address.ts'
import {formatBuckets, parseBuckets} from '../../base/bucket-ranges.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {Connection} from '../../client/connection/connection.ts'
import {isError} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {shortRanges} from '../../tools/text/ranges.ts'
import {BucketTable, shortId, type ClusterState} from '../../tools/cluster/cluster-state.ts'
import {formatCount} from '../../tools/text/units.ts'
import {untilState, type WatchOptions} from '../../tools/cluster/wait.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import type {Survivor} from './recover-survey.ts'
import type {Access} from '../../client/connection/access.ts'

type Left = Survivor['members'][number]

export interface RecoveryPlan {
  /** The survivor with the most advanced Raft log. The others follow it. */
  readonly from: Survivor
  readonly survivors: readonly Left[]
  readonly givenUp: readonly Left[]
  /** Buckets of which survivors have a copy that was in sync when they last heard of the others. */
  readonly kept: string
  /** Buckets of which survivors have only a stale copy. */
  readonly older: string
  /** Buckets that no survivor has. */
  readonly lost: string
  /** The survivors that hold the stale copies. */
  readonly holders: readonly {readonly node: string; readonly buckets: string}[]
}

/** Errors: E_REPLY if there is nothing to recover, or it cannot be done; E_LEVEL. */
export function planRecovery(survivors: readonly Survivor[]): RecoveryPlan {
  const from = survivors.reduce((best, one) => (isFurther(one, best) ? one : best))
  const isThere = (id: string): boolean => survivors.some(({self}) => self === id)
  const left = from.members.filter(({id}) => isThere(id))
  const givenUp = from.members.filter(({id}) => !isThere(id))
  requireNeed(survivors, from, givenUp)
  const holders = survivors
    .filter(({self}) => left.some(({id, isVoterOnly}) => id === self && !isVoterOnly))
    .map(({self, whole}) => ({node: self, buckets: new Set(parseBuckets(whole) ?? [])}))
  const table = new BucketTable({ranges: from.ranges, moves: [], members: []})
  const lists: Record<'kept' | 'older' | 'lost', number[]> = {kept: [], older: [], lost: []}
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    const isKept = left.some(({slot}) => table.isInSync(bucket, slot))
    const isOlder = holders.some(({buckets}) => buckets.has(bucket))
    lists[isKept ? 'kept' : isOlder ? 'older' : 'lost'].push(bucket)
  }
  const isSeated = new Set(lists.older)
  return {
    ...{from, survivors: left, givenUp},
    ...{kept: formatBuckets(lists.kept), older: formatBuckets(lists.older), lost: formatBuckets(lists.lost)},
    holders: holders
      .map(({node, buckets}) => ({node, buckets: formatBuckets([...buckets].filter((bucket) => isSeated.has(bucket)))}))
      .filter(({buckets}) => buckets !== ''),
  }
}

/** Compares logs as Raft does. A tie goes to the smaller id, so that two operators choose the same survivor. */
function isFurther(a: Survivor, b: Survivor): boolean {
  if (a.log.term !== b.log.term) return a.log.term > b.log.term
  return a.log.index === b.log.index ? a.self < b.self : a.log.index > b.log.index
}

function requireNeed(survivors: readonly Survivor[], from: Survivor, givenUp: readonly Left[]): void {
  const refuse = (text: string, hint: string): never => {
    throw new KvError('E_REPLY', `${text}; nothing was done.`, hint)
  }
  const check = '`kv cluster check` shows what is wrong.'
  if (survivors.some(({leader}) => leader !== null)) refuse('The cluster has a leader and needs no recovery', check)
  if (from.members.length === 0) refuse('This node has no cluster state', 'Ask one that has its old data dir.')
  const voters = from.members.filter(({isVoter}) => isVoter)
  const away = voters.filter(({id}) => givenUp.some((member) => member.id === id))
  const reached = voters.length - away.length
  if (reached * 2 > voters.length)
    refuse(
      `${reached} of ${voters.length} voters are up, which is a majority: they will elect a leader by themselves`,
      check,
    )
  const connected = givenUp.find(({id}) =>
    survivors.some(({members}) => members.some((member) => member.id === id && member.isConnected)),
  )
  if (connected)
    refuse(
      `${nameOf(connected)} does not answer here, but other nodes reach it`,
      'Run this where all of them can be reached, or end that process first.',
    )
  if (!from.canRecover)
    throw new KvError(
      'E_LEVEL',
      'The cluster is at a feature level that does not support recovery; nothing was done.',
      'Restore it as a new cluster from a data log, or from the savefiles of all its nodes: `kv node start --load FILE...`.',
    )
}

export function nameOf(member: Left): string {
  return `${formatAddress(member)} (${shortId(member.id)})`
}

/** Describes the plan, for the operator to confirm. */
export function planLines({from, survivors, givenUp, kept, older, lost}: RecoveryPlan): string[] {
  const names = (members: readonly Left[]): string => members.map(nameOf).join(', ')
  const lines = [
    `Survivors: ${names(survivors)}${survivors.length > 1 ? `, according to ${formatAddress(from.address)}` : ''}`,
    `Removed:   ${names(givenUp)}. They can rejoin only as new nodes, not with their old disks`,
  ]
  if (kept !== '')
    lines.push(
      `Kept:      ${bucketsText(kept)}. Changes made after the survivors lost contact with the others are lost`,
    )
  if (older !== '') lines.push(`Stale:     ${bucketsText(older)}. Only the removed nodes had their latest changes`)
  if (lost !== '') lines.push(`Lost:      ${bucketsText(lost)}. No survivor has them`)
  return lines
}

function bucketsText(ranges: string): string {
  const count = parseBuckets(ranges)!.length
  return `${count === 1 ? '1 bucket' : `${formatCount(count)} buckets`} (${shortRanges(ranges)})`
}

/** Sends the plan to the leading survivor. Errors: E_REPLY if it refuses, as when it still reaches a given-up node. */
export async function orderRecovery({from, givenUp, holders}: RecoveryPlan, access: Access): Promise<void> {
  const mark = randomBytes(4).toString('hex')
  const entry = {type: 'given-up', nodes: givenUp.map(({id}) => id), older: holders, mark}
  const connection = await Connection.connect(from.address, access)
  try {
    const reply = await connection.send(['CLUSTER', 'RECOVER', JSON.stringify(entry)])
    if (isError(reply)) throw new KvError('E_REPLY', `Nothing was done: ${reply.text.replace(/^ERR /, '')}.`)
  } finally {
    connection.close()
  }
}

/** Resolves when all survivors are back in their cluster and serve what they have. Errors: E_TIMEOUT, E_INTERRUPTED. */
export function untilRecovered(
  link: ClusterLink,
  {survivors, givenUp}: RecoveryPlan,
  options: Omit<WatchOptions, 'standing'>,
): Promise<ClusterState> {
  const standing = (): {text: string; hint: string} => ({
    text: 'the cluster has recovered, but not all surviving nodes serve yet.',
    hint: 'Check with `kv cluster check --wait`.',
  })
  return untilState(link, {...options, standing}, async (state) => {
    const isUp = ({id}: Left): boolean => state.members.some((member) => member.id === id && !member.isDown)
    const isOut = ({id}: Left): boolean => state.members.every((member) => member.id !== id)
    const isServing = state.leader !== null && state.isAdmitted && state.hasLease && state.down === ''
    return isServing && survivors.every(isUp) && givenUp.every(isOut) ? state : undefined
  })
}
