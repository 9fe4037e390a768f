/**
 * The planner's orders for nodes that stop on purpose (map/stops.ts). A restart ends with every bucket where it was, so
 * it sends only the missed changes.
 *
 *   stopping   its masters go to in-sync replicas, and it gets nothing new
 *   away       its missing copies are not made elsewhere
 *   back       it gets the same copies again, then the same masters
 *
 * The planner does not balance meanwhile, because it would fill the gap that the node has left.
 */
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {NO_NODE} from '../map/layout.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'
import type {Absence, Member} from '../map/member.ts'
import type {Orders} from './orders.ts'
import type {Survey} from './survey.ts'

/** Consecutive buckets keep going to the same replica until it has this many more masters than the least loaded one. */
const RANGE_BUCKETS = 64

type Absent = Member & {readonly absence: Absence}

/** True while a node stops on purpose, is away, or gets its buckets back. */
export function hasAbsences({members}: ClusterMap): boolean {
  return members.some(
    (member) => member?.absence !== undefined || (member?.stop && !member.isLeaving && !member.isDown),
  )
}

function absentOf({members}: ClusterMap): Absent[] {
  return members.filter((member): member is Absent => member?.absence !== undefined)
}

/**
 * Gives the orders for planned stops, and returns `away-ended` entries for the nodes that have all their buckets back.
 * Must run before the passes that make copies, so that they skip the buckets that it reserves.
 */
export function planAbsences(survey: Survey, orders: Orders): MapEntry[] {
  const {map} = survey
  relieveStopping(survey, orders)
  const absent = absentOf(map)
  const back = absent.filter(({isDown, stop}) => !isDown && !stop)
  const done = back.filter((member) => survey.usable[member.index] === 0 || giveBack(survey, orders, member) === 0)
  reserve(survey, orders, absent)
  return done.map(({id: node, incarnation}) => ({type: 'away-ended', node, incarnation, isOverdue: false}))
}

/** Moves the masters of stopping nodes to their replicas. A handoff copies no data, so all are ordered at once. */
function relieveStopping(survey: Survey, orders: Orders): void {
  const {map, usable, masters} = survey
  const isStopping = (index: number): boolean => map.members[index]?.stop !== undefined
  if (!survey.nodes.some(isStopping)) return
  for (let bucket = 0, last = NO_NODE; bucket < BUCKET_COUNT; bucket++) {
    const master = map.master[bucket]!
    if (usable[master] === 0 || !isStopping(master) || map.target[bucket] !== NO_NODE || orders.has(bucket)) continue
    const replicas = map.copies(bucket).filter((index) => usable[index] === 1 && !isStopping(index))
    if (replicas.length === 0) continue
    // The same node for neighbouring buckets keeps CLUSTER SLOTS short.
    const fewest = replicas.reduce((best, index) => (masters[index]! < masters[best]! ? index : best))
    if (!replicas.includes(last) || masters[last]! > masters[fewest]! + RANGE_BUCKETS) last = fewest
    orders.add('target', last, bucket)
    survey.moveMaster(master, last)
  }
}

/** Orders a returned member's former copies and then its masters back to it. Returns how many are still outstanding. */
function giveBack(survey: Survey, orders: Orders, {index, absence}: Absent): number {
  const {map, room} = survey
  let open = 0
  for (const bucket of parseBuckets(absence.copies)!) {
    if (survey.isServed[bucket] === 0 || map.isInSync(bucket, index)) continue
    if (map.syncing[bucket] !== index && survey.usableCopies[bucket]! >= survey.wanted) continue
    // The member may have returned without this copy, or with a lower memory limit.
    const lacksMemory = map.syncing[bucket] !== index && !survey.hasMemory(index, bucket)
    if (!lacksMemory || !survey.memory!.isCurrent) open++
    if (lacksMemory || map.syncing[bucket] !== NO_NODE || orders.has(bucket) || room[index]! <= 0) continue
    orders.add('assign', index, bucket)
    survey.addCopy(index, bucket)
  }
  // Restore the copies before the masters: until the member has them all, another failure can lose data.
  if (open > 0) return open
  for (const bucket of parseBuckets(absence.masters)!) {
    const master = map.master[bucket]!
    const isPlaced = survey.homeOf(bucket) !== NO_NODE
    if (survey.isServed[bucket] === 0 || master === index || !map.isInSync(bucket, index) || isPlaced) continue
    open++
    if (map.target[bucket] !== NO_NODE || orders.has(bucket)) continue
    orders.add('target', index, bucket)
    survey.moveMaster(master, index)
  }
  return open
}

/**
 * Reserves the buckets that lack only copies which absent nodes will bring back. A bucket with a copy on a leaving node
 * is not reserved, because that node must not wait.
 */
function reserve(survey: Survey, orders: Orders, absent: readonly Absent[]): void {
  if (absent.length === 0) return
  const {map, usableCopies, leavingCopies, wanted} = survey
  const awaited = new Uint8Array(BUCKET_COUNT)
  for (const {index, absence} of absent) {
    for (const bucket of parseBuckets(absence.copies)!) if (!map.isInSync(bucket, index)) awaited[bucket]!++
  }
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    const lack = wanted - usableCopies[bucket]!
    if (lack > 0 && lack <= awaited[bucket]! && leavingCopies[bucket] === 0) orders.reserve(bucket)
  }
}

/**
 * Ends the waits that have lasted too long. The map has the wall time; the leader's own clock limits the wait if the
 * wall clocks differ.
 */
export class AbsenceTimer {
  /** When this leader first saw each absence, in monotonic ms. */
  readonly #seenAt = new WeakMap<Absence, number>()

  /** Returns `away-ended` entries for the waits that have expired. `now` is in monotonic ms. */
  overdue(map: ClusterMap, now: number, unixMs: number): MapEntry[] {
    return absentOf(map).flatMap(({id: node, incarnation, absence, isDown, stop}) => {
      if (absence.since === undefined || (stop !== undefined && !isDown)) return []
      const seenAt = this.#seenAt.get(absence) ?? now
      this.#seenAt.set(absence, seenAt)
      const isOverdue = Math.max(now - seenAt, unixMs - absence.since) >= absence.waitMs
      return isOverdue ? [{type: 'away-ended', node, incarnation, isOverdue} as const] : []
    })
  }
}
