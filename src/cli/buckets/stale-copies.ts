/**
 * Finds the stale copies of lost buckets, and orders them served. Each node reports only its own
 * (core/cluster/stale-copies.ts).
 */
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {askMembers} from '../../tools/cluster/witnesses.ts'
import {addressOf, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import {untilState, type WatchOptions} from '../../tools/cluster/wait.ts'
import {lostAmong} from '../node/remove.ts'
import type {Access} from '../../client/connection/access.ts'
import {withCluster, type ConnectFlags} from '../connection/connect.ts'

export interface StaleHolder {
  readonly member: MemberState
  /** Ascending. */
  readonly buckets: readonly number[]
}

/** For each of these buckets, the running node with its newest stale copy. */
export async function findStale(
  state: ClusterState,
  buckets: readonly number[],
  access: Access,
): Promise<StaleHolder[]> {
  const newest = new Map<number, {member: MemberState; epoch: number; seq: number}>()
  for (const {member, state: own} of await askMembers(state, access)) {
    for (const [bucket, epoch, seq] of own?.self === member.id ? (own.staleCopies ?? []) : []) {
      const best = newest.get(bucket)
      if (!best || (epoch - best.epoch || seq - best.seq) > 0) newest.set(bucket, {member, epoch, seq})
    }
  }
  const byMember = Map.groupBy(buckets, (bucket) => newest.get(bucket)?.member)
  return [...byMember].flatMap(([member, own]) => (member ? [{member, buckets: own}] : []))
}

/** Resolves when the node is master of these buckets. Errors: E_TIMEOUT, E_INTERRUPTED, E_REPLY. */
export function serveStale(
  flags: ConnectFlags,
  {member, buckets}: StaleHolder,
  options: Omit<WatchOptions, 'standing'>,
): Promise<true> {
  const standing = (): {text: string; hint: string} => ({
    text: 'some of the buckets still have no master.',
    hint: 'Check with `kv cluster status`; run the same command again to resume.',
  })
  return withCluster({...flags, node: addressOf(member)}, (link) =>
    untilState(link, {...options, standing}, async (state) => {
      const lost = lostAmong(state, buckets)
      if (lost.length === 0) return true
      const {id: node, incarnation} = member
      await link.change({type: 'restore', node, incarnation, buckets: formatBuckets(lost)})
      return undefined
    }),
  )
}
