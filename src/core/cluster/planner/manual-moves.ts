/** The planner's functions for operators: moving masters by hand, and reporting each node's load. */
import {assert} from '../../../base/assert.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from '../map/layout.ts'
import {Orders} from './orders.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'
import type {Member} from '../map/member.ts'

export interface MovePlan {
  /** The entries to propose, in order. Empty without an error if all requested moves are already in progress. */
  readonly entries: MapEntry[]
  /** A human-readable reason why nothing can be done, or null. */
  readonly error: string | null
}

export interface MemberBalance {
  readonly id: string
  readonly index: number
  /** The number of buckets of which the member is master. */
  readonly masters: number
  /** The number of buckets that the member holds in sync, as master or replica. */
  readonly copies: number
  /** The number of buckets that are being copied to the member. */
  readonly syncing: number
}

/**
 * Returns the entries that make a node master of these buckets, and first give it a copy where it has none. Skips a
 * bucket that is lost, whose master is down, or that has no room for another copy. Returns an error if no bucket is
 * left to move.
 */
export function planMove(map: ClusterMap, buckets: readonly number[], toId: string): MovePlan {
  const to = map.member(toId)
  const problem = problemOf(to)
  if (to === null || problem !== null) return {entries: [], error: problem ?? 'no such node'}
  const orders = new Orders(map)
  const blocked: string[] = []
  let moving = 0
  for (const bucket of new Set(buckets)) {
    assert(Number.isInteger(bucket) && bucket >= 0 && bucket < BUCKET_COUNT, 'buckets are checked where they are read')
    const {master, target} = map
    const isThere = master[bucket] === to.index && target[bucket] === NO_NODE
    const obstacle = isThere ? null : obstacleOf(map, bucket, to.index)
    if (obstacle !== null) blocked.push(obstacle)
    else if (!isThere) moving++
    if (!isThere && obstacle === null) orderMove(map, orders, bucket, to.index)
  }
  if (moving > 0) return {entries: orders.entries(), error: null}
  return {entries: [], error: blocked[0] ?? 'no bucket needs to move: that node is master of all of them already'}
}

function problemOf(to: Member | null): string | null {
  if (to === null) return 'no such node'
  if (to.isDown) return 'that node is down'
  if (to.isLeaving) return 'that node is leaving'
  return to.isVoterOnly ? 'that node holds no buckets' : null
}

function obstacleOf(map: ClusterMap, bucket: number, to: number): string | null {
  const master = map.master[bucket]!
  if (master === NO_NODE) return `bucket ${bucket} is lost`
  if (map.members[master]!.isDown) return `the master of bucket ${bucket} is down`
  const needsCopy = !map.isInSync(bucket, to) && map.syncing[bucket] !== to
  return needsCopy && map.copyCount(bucket) >= COPIES_MAX ? `bucket ${bucket} has no room for another copy` : null
}

function orderMove(map: ClusterMap, orders: Orders, bucket: number, to: number): void {
  const coming = map.syncing[bucket]!
  const target = map.target[bucket]!
  if (map.master[bucket] === to) {
    // The node is already master, so cancel the pending handoff to another node.
    orders.add('untarget', target, bucket)
    return
  }
  if (!map.isInSync(bucket, to) && coming !== to) {
    if (coming !== NO_NODE) orders.add('unassign', coming, bucket)
    orders.add('assign', to, bucket)
  }
  if (target !== to) orders.add('target', to, bucket)
}

/** Counts the buckets of each member, in the order of the member indexes. */
export function describeBalance(map: ClusterMap): MemberBalance[] {
  const masters = new Uint32Array(NO_NODE + 1)
  const copies = new Uint32Array(NO_NODE + 1)
  const syncing = new Uint32Array(NO_NODE + 1)
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    masters[map.master[bucket]!]!++
    syncing[map.syncing[bucket]!]!++
  }
  for (const index of map.inSync) copies[index]!++
  return map.members
    .filter((member) => member !== null)
    .map(({id, index}) => ({id, index, masters: masters[index]!, copies: copies[index]!, syncing: syncing[index]!}))
}
