/**
 * Changes the cluster map when members are given up permanently and the majority is lost with them (survivor.ts).
 *
 *   a survivor has an in-sync copy                          the bucket continues with that copy
 *   none has, but a disk has a copy that fell out of sync   the bucket continues with that older copy, as the operator
 *                                                           has decided
 *   no node has a copy                                      the bucket is lost (rule R8)
 *
 * Every epoch jumps beyond any that the lost members can have reached unknown to the survivors. So nothing that they
 * sent or wrote is valid any more.
 */
import {BUCKET_COUNT, EPOCH_MAX} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from './layout.ts'
import {removeCopies} from './member-loss.ts'
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import type {MapEntry} from './entry.ts'
import type {MapState} from './map-state.ts'

/**
 * Every bucket's epoch jumps by this much in a forced recovery. The lost members cannot have changed a bucket's master
 * that often.
 */
export const EPOCH_LEAP = 1_000_000

type GivenUp = Extract<MapEntry, {type: 'given-up'}>

/** Applies a `given-up` entry. Returns the reason if it is refused, and null otherwise. */
export function giveUp(map: MapState, {nodes, older, mark}: GivenUp): string | null {
  const gone = nodes.map((id) => map.member(id))
  if (gone.includes(null)) return 'no such member'
  if (gone.length === map.members.filter((member) => member !== null).length) return 'no node would be left'
  if (map.epoch.some((epoch) => epoch > EPOCH_MAX - 2 * EPOCH_LEAP)) return 'it was done too often'
  for (const member of gone) {
    removeCopies(map, member!.index, true)
    map.members[member!.index] = null
  }
  while (map.members.at(-1) === null) map.members.pop()
  seatOlder(map, older)
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    map.epoch[bucket]! += EPOCH_LEAP
    map.touch(bucket)
  }
  map.marks = [...map.marks, mark]
  map.givenUp = [...map.givenUp, ...nodes]
  map.isBalancing = true
  return null
}

function seatOlder(map: MapState, older: GivenUp['older']): void {
  for (const {node, buckets} of older) {
    const member = map.member(node)
    if (!member || member.isVoterOnly) continue
    for (const bucket of parseBuckets(buckets) ?? []) {
      const copies = map.copies(bucket)
      // Add every stale copy. The most advanced one becomes master when all nodes are back (recovery.ts).
      if (copies.length < COPIES_MAX && !copies.includes(member.index))
        map.setCopies(bucket, copies[0] ?? member.index, [...copies, member.index])
      if (map.syncing[bucket] === member.index) map.endSyncing(bucket)
      map.target[bucket] = NO_NODE
    }
  }
}
