/**
 * Handles processes that restart with the data of their previous incarnation on disk.
 *
 *   `returned`    A copy in memory is newer than one on disk, so the process loses its copy if a live one exists.
 *                 Otherwise it stays in the in-sync set as *recovering*: it counts as down until the nodes that may
 *                 have more data have had time to return.
 *   `recovered`   The leader has the positions of all nodes that returned (recovery.ts), and names the master of each
 *                 of their buckets.
 *
 * If the disk is not from the incarnation that the map knows, its data is outdated, and the process joins as if it had
 * none.
 *
 * An epoch belongs to one incarnation, so each bucket continues in a new epoch. Otherwise a restarted master could
 * reuse the seqs of unacknowledged changes, while a data log still has the original changes.
 */
import {levelOf, tooOld} from '../../../base/feature-level.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from './layout.ts'
import {removeCopies} from './member-loss.ts'
import {LEVEL_BEHIND} from './replay-rules.ts'
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import {newcomer} from './member.ts'
import {absenceAfterReturn} from './stops.ts'
import type {MapEntry} from './entry.ts'
import type {MapState} from './map-state.ts'

type Returned = Extract<MapEntry, {type: 'returned'}>
type Recovered = Extract<MapEntry, {type: 'recovered'}>

/** Applies a `returned` entry. Returns the reason if it is refused, and null otherwise. */
export function takeBack(map: MapState, entry: Returned): string | null {
  const {member, previous, whole} = entry
  const its = levelOf(member.incarnation)
  if (its < map.level) return tooOld(its, map.level)
  const known = map.member(member.id)
  if (known?.incarnation !== previous || known.isVoterOnly !== member.isVoterOnly)
    return 'its last incarnation was a different one'
  const {index} = known
  const isWhole = new Set(parseBuckets(whole))
  if (map.injectedBugs.has('outsider-serves')) takeOutsider(map, index, isWhole)
  // Mark the member as down, so that `removeCopies` cannot promote it.
  const back = {...newcomer(member, index), ...absenceAfterReturn(known, entry)}
  map.members[index] = {...back, isDown: true, isRecovering: true}
  removeCopies(map, index, (bucket) => !isWhole.has(bucket))
  if (!map.inSync.includes(index)) map.members[index] = back
  if (!back.absence) map.isBalancing = true
  return null
}

/** Injected bug `outsider-serves`: adds the member to the in-sync set of every bucket on its disk. */
function takeOutsider(map: MapState, index: number, buckets: ReadonlySet<number>): void {
  for (const bucket of buckets) {
    const copies = map.copies(bucket)
    const isOut = copies.length > 0 && copies.length < COPIES_MAX && !copies.includes(index)
    if (isOut && map.syncing[bucket] !== index) map.setCopies(bucket, copies[0]!, [...copies, index])
  }
}

/** Applies a `recovered` entry. Returns the reason if it is refused, and null otherwise. */
export function recover(map: MapState, {revision, nodes, masters, behind = []}: Recovered): string | null {
  if (revision !== map.revision) return 'the map has changed since'
  const back = nodes.map(({node, incarnation}) => map.process(node, incarnation))
  if (!back.every((member) => member?.isRecovering)) return 'no such process is recovering any more'
  const successors = successorsOf(map, masters)
  const isBack = new Set(back.map((member) => member!.index))
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    const successor = successors[bucket]!
    const isTheirs = map.copies(bucket).some((index) => isBack.has(index))
    const isRight = isTheirs ? isBack.has(successor) && map.isInSync(bucket, successor) : successor === NO_NODE
    if (!isRight) return `bucket ${bucket} has no copy among them to promote, or needs none`
  }
  for (const member of back) map.members[member!.index] = {...member!, isDown: false, isRecovering: false}
  successors.forEach((successor, bucket) => {
    if (successor === NO_NODE) return
    map.epoch[bucket]!++
    map.target[bucket] = NO_NODE
    map.endSyncing(bucket)
    map.setCopies(bucket, successor, map.copies(bucket))
    map.touch(bucket)
  })
  if (map.level >= LEVEL_BEHIND) takeOutBehind(map, behind)
  // Members that are still down have no newer data than the new masters, so remove their copies.
  for (const other of map.members) if (other?.isDown) removeCopies(map, other.index, false)
  if (back.some((member) => !member!.absence)) map.isBalancing = true
  return null
}

/** Removes the copies that are behind their new master from the in-sync sets, so that no failover promotes them. */
function takeOutBehind(map: MapState, behind: Recovered['masters']): void {
  for (const {node, buckets} of behind) {
    const index = map.member(node)?.index ?? NO_NODE
    for (const bucket of parseBuckets(buckets) ?? []) {
      if (map.master[bucket] === index || !map.isInSync(bucket, index)) continue
      map.removeCopy(bucket, index)
    }
  }
}

/** Returns the member index of each bucket's new master, or NO_NODE where the entry names none. */
function successorsOf(map: MapState, masters: Recovered['masters']): Uint8Array {
  const successors = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  for (const {node, buckets} of masters) {
    const index = map.member(node)?.index ?? NO_NODE
    for (const bucket of parseBuckets(buckets) ?? []) successors[bucket] = index
  }
  return successors
}
