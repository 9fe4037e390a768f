/**
 * The planner's orders about heavy buckets. They are placed by weight, and the other buckets level out what is left
 * (node-weights.ts).
 *
 *   a missing copy   goes to the node with the smallest burden
 *   a copy moves     only if the other buckets cannot level two nodes out, and one at a time
 *   a master moves   to a replica with a smaller burden of masters: that copies nothing
 *
 * Why it terminates: a bucket moves only between nodes whose burdens differ by more than its weight, so the sum of the
 * squares of all burdens falls.
 */
import {COPIES_MAX, NO_NODE} from '../map/layout.ts'
import type {Orders} from './orders.ts'
import type {Survey} from './survey.ts'
import type {HeavyBucket} from './node-weights.ts'

/** A bucket moves only if the two burdens differ by this many times its weight, because weights are estimates. */
const MARGIN = 1.25
/** Two nodes count as level while the larger load is at most this many times the smaller. */
const LEVEL_RATIO = 1.1

interface HeavyMove {
  readonly heavy: HeavyBucket
  readonly to: number
  /** Half of the amount by which the move lowers the sum of the squared burdens. */
  readonly gain: number
}

/** Orders the missing copies of heavy buckets, and a copy in another zone where two share a zone. */
export function placeHeavy(survey: Survey, orders: Orders): void {
  const {map, zones, burdens} = survey
  for (const heavy of burdens.buckets) {
    const {bucket} = heavy
    if (map.syncing[bucket] !== NO_NODE || orders.has(bucket) || map.copyCount(bucket) >= COPIES_MAX) continue
    zones?.look(bucket, NO_NODE)
    const isTooClose = zones?.isTooClose === true && survey.isFree(bucket)
    if (survey.usableCopies[bucket]! >= survey.wanted && !isTooClose) continue
    const takers = takersOf(survey, bucket, NO_NODE).filter((index) => survey.hasMemory(index, bucket))
    assign(survey, orders, heavy, takers.find((index) => survey.formers?.get(index)?.[bucket] === 1) ?? takers[0])
  }
}

/**
 * Orders the next move of a heavy bucket. Returns true if none is left to order. Only then is each node's share of
 * ordinary buckets known.
 */
export function balanceHeavy(survey: Survey, orders: Orders): boolean {
  const {map, burdens, usable} = survey
  const move = bestMove(survey, orders)
  const isOrdered = ({bucket}: HeavyBucket): boolean => orders.has(bucket)
  const isMoving = ({bucket}: HeavyBucket): boolean =>
    usable[map.syncing[bucket]!] === 1 || burdens.victims.get(bucket)!.length > 0
  if (!burdens.buckets.some((heavy) => isOrdered(heavy) || isMoving(heavy))) {
    if (move) assign(survey, orders, move.heavy, move.to)
    else spreadMasters(survey, orders)
  }
  return move === null && !burdens.buckets.some(isOrdered)
}

/** Returns the move of a copy that lowers the sum of the squared burdens most, or null if no move is worthwhile. */
function bestMove(survey: Survey, orders: Orders): HeavyMove | null {
  const {buckets, copies} = survey.burdens
  const total = (index: number): number => copies[index]! + survey.floor[index]!
  let best: HeavyMove | null = null
  for (const heavy of buckets) {
    const {bucket, weight} = heavy
    if (orders.has(bucket) || !survey.isFree(bucket)) continue
    for (const from of survey.map.copies(bucket)) {
      if (from === survey.homeOf(bucket)) continue
      for (const to of takersOf(survey, bucket, from)) {
        const gap = copies[from]! - copies[to]!
        if (total(from) <= LEVEL_RATIO * total(to) || gap < MARGIN * weight) break
        if (!survey.hasMemory(to, bucket)) continue
        const gain = weight * (gap - weight)
        if (gain > (best?.gain ?? 0)) best = {heavy, to, gain}
        break
      }
    }
  }
  return best
}

function spreadMasters(survey: Survey, orders: Orders): void {
  const {buckets, masters} = survey.burdens
  for (const {bucket, weight} of buckets) {
    if (!survey.isSettled(bucket) || survey.homeOf(bucket) !== NO_NODE) continue
    const from = survey.map.master[bucket]!
    const to = survey.map.copies(bucket).reduce((best, index) => (masters[index]! < masters[best]! ? index : best))
    if (masters[from]! - masters[to]! < MARGIN * weight || survey.room[to]! <= 0) continue
    orders.add('target', to, bucket)
    survey.moveMaster(from, to)
    masters[from]! -= weight
    masters[to]! += weight
  }
}

/** Returns the nodes that may get a copy in place of the one on `from`, smallest burden first. */
function takersOf({map, nodes, zones, burdens}: Survey, bucket: number, from: number): number[] {
  zones?.look(bucket, from)
  return nodes
    .filter((index) => !map.isInSync(bucket, index) && (!zones || zones.mayTake(index)))
    .sort((a, b) => burdens.copies[a]! - burdens.copies[b]!)
}

/**
 * Orders the copy, unless the node is busy. The planner then waits, because correcting a worse choice would cost a
 * second copy.
 */
function assign(survey: Survey, orders: Orders, {bucket, weight}: HeavyBucket, to: number | undefined): void {
  if (to === undefined || survey.room[to]! <= 0) return
  orders.add('assign', to, bucket)
  survey.addCopy(to, bucket)
  survey.burdens.copies[to]! += weight
}
