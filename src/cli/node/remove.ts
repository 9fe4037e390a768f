/** Gives up what is permanently lost: a node that will not return, and the buckets whose last copy it had. */
import {parseBuckets} from '../../base/bucket-ranges.ts'
import {KvError} from '../../errors.ts'
import {BucketTable, findMember, memberById, memberName, shortId} from '../../tools/cluster/cluster-state.ts'
import {shellAddress} from '../../tools/text/shell-quote.ts'
import {formatCount} from '../../tools/text/units.ts'
import {untilState, type WatchOptions} from '../../tools/cluster/wait.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import type {ClusterState, MemberState} from '../../tools/cluster/cluster-state.ts'

interface Removal {
  readonly id: string
  readonly name: string
  readonly lostBuckets: number
  /** A sentence that describes the loss, for the confirmation. */
  readonly text: string
}

/** Errors: E_NOT_FOUND; E_USAGE if the node is up. */
export function planRemoval(state: ClusterState, typed: string): Removal {
  const awaited = state.awaited?.find(({id, address}) => [id, shortId(id), address].includes(typed))
  if (awaited) return {id: awaited.id, name: awaited.address, lostBuckets: 0, text: nothingLost(awaited.address)}
  const member = findMember(state, typed)
  return {id: member.id, name: memberName(member), lostBuckets: member.masters, text: removalText(member)}
}

function nothingLost(name: string): string {
  return `Nothing is lost when ${name} is removed.`
}

function removalText(member: MemberState): string {
  const name = memberName(member)
  if (!member.isDown) {
    throw new KvError(
      'E_USAGE',
      `${name} is up.`,
      `Stop it with \`kv node stop ${shellAddress(member)}\`: it then leaves by itself.`,
    )
  }
  const {masters} = member
  if (masters === 0) return nothingLost(name)
  const what = masters === 1 ? '1 bucket' : `${formatCount(masters)} buckets`
  return `${name} has the only copy of ${what}: if you remove it, their data is lost permanently.`
}

/** Resolves when the cluster has forgotten the node. Errors: E_TIMEOUT, E_INTERRUPTED, E_REPLY. */
export async function removeNode(
  link: ClusterLink,
  id: string,
  options: Omit<WatchOptions, 'standing'>,
): Promise<void> {
  const standing = (): {text: string; hint: string} => ({
    text: 'the node is still a member.',
    hint: 'Check with `kv cluster status`; run the same command again to resume.',
  })
  await untilState(link, {...options, standing}, async (state) => {
    if (!memberById(state, id) && !state.awaited?.some((one) => one.id === id)) return true
    await link.change({type: 'removed', node: id})
    return undefined
  })
}

/** Returns those of `buckets` that are lost. */
export function lostAmong({lost}: ClusterState, buckets: readonly number[]): number[] {
  const all = new Set(parseBuckets(lost))
  return buckets.filter((bucket) => all.has(bucket))
}

/**
 * The node that gets buckets which start empty: the eligible one with the fewest masters. Errors: E_REPLY if there is
 * none.
 */
export function emptiestMember({members}: ClusterState): MemberState {
  const usable = members.filter(({isDown, isLeaving, isVoterOnly}) => !isDown && !isLeaving && !isVoterOnly)
  const [first, ...others] = usable
  if (!first) throw new KvError('E_REPLY', 'No running node can hold buckets.')
  return others.reduce((best, member) => (member.masters < best.masters ? member : best), first)
}

/** Resolves when all of these buckets have a master again. Errors: E_TIMEOUT, E_INTERRUPTED, E_REPLY. */
export async function acceptLoss(
  link: ClusterLink,
  ranges: {readonly buckets: readonly number[]; readonly text: string; readonly nodeId: string},
  options: Omit<WatchOptions, 'standing'>,
): Promise<void> {
  const standing = (): {text: string; hint: string} => ({
    text: 'some of the buckets still have no master.',
    hint: 'Check with `kv cluster status`; run the same command again to resume.',
  })
  await untilState(link, {...options, standing}, async (state) => {
    const table = new BucketTable(state)
    if (ranges.buckets.every((bucket) => table.master[bucket]! >= 0)) return true
    await link.change({type: 'accept-loss', node: ranges.nodeId, buckets: ranges.text})
    return undefined
  })
}
