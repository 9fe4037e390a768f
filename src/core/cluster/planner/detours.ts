/**
 * Balances copies through a third node. If zones differ in size, every bucket of the node with too many (A) may already
 * have a copy in the zone of the node with too few (C). Then A gives one bucket to B, and B gives another to C. Such a
 * B always exists: a bucket without a copy in C's zone is in a set of zones that A's buckets cannot all cover.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {NO_NODE} from '../map/layout.ts'
import {Survey} from './survey.ts'
import type {Orders} from './orders.ts'

/** A copy that an intermediate node could give to a node with too few (`to`). */
interface Gift {
  readonly bucket: number
  readonly to: number
}

/**
 * The smallest surplus or deficit that justifies a detour. Below it the gain is uncertain, and moves might never end.
 */
const WORTH = 2

/** Orders detours. Runs only when no copy is in progress and none can move directly. */
export function balanceOverOthers(survey: Survey, orders: Orders): void {
  const {surplus, room} = survey
  if (!survey.zones || survey.copiesUnderWay > 0 || orders.hasAny('assign')) return
  const takers = survey.nodes.filter((index) => surplus[index]! < 0 && survey.over(index) <= -WORTH)
  if (takers.length === 0) return
  const gifts = giftsOf(survey, orders, takers)
  eachCopy(survey, orders, (bucket, from) => {
    if (surplus[from]! <= 0 || survey.over(from) < WORTH) return
    for (const [between, list] of gifts) {
      if (room[between]! <= 0 || !mayTake(survey, bucket, between)) continue
      const gift = nextGift(survey, orders, list)
      if (!gift) continue
      for (const [to, what] of [
        [between, bucket],
        [gift.to, gift.bucket],
      ] as const) {
        orders.add('assign', to, what)
        survey.addCopy(to, what)
      }
      surplus[from]!--
      surplus[between]!--
      return
    }
  })
}

/** Lists, for each node that has exactly its share, the copies that it could give to one of the `takers`. */
function giftsOf(survey: Survey, orders: Orders, takers: readonly number[]): Map<number, Gift[]> {
  const gifts = new Map<number, Gift[]>()
  eachCopy(survey, orders, (bucket, from) => {
    if (survey.surplus[from] !== 0) return
    const to = takers.find((index) => mayTake(survey, bucket, index))
    if (to === undefined) return
    const list = gifts.get(from)
    if (list) list.push({bucket, to})
    else gifts.set(from, [{bucket, to}])
  })
  return gifts
}

/** Pops gifts from the list until it finds one that is still possible. */
function nextGift({surplus, room, hasMemory}: Survey, orders: Orders, list: Gift[]): Gift | undefined {
  for (let gift = list.pop(); gift; gift = list.pop()) {
    const {bucket, to} = gift
    if (!orders.has(bucket) && surplus[to]! < 0 && room[to]! > 0 && hasMemory(to, bucket)) return gift
  }
  return undefined
}

/**
 * Calls `visit` for each movable copy, until its bucket has an order. During the call, `survey.zones` describes the
 * bucket's other copies. The master comes last, because moving it costs a handoff.
 */
function eachCopy(survey: Survey, orders: Orders, visit: (bucket: number, from: number) => void): void {
  const {map} = survey
  for (let i = 0; i < BUCKET_COUNT; i++) {
    const bucket = Survey.bucketAt(i)
    if (!survey.mayMoveCopy(bucket)) continue
    for (const from of map.copies(bucket).reverse()) {
      if (orders.has(bucket)) break
      if (from === map.master[bucket] && survey.homeOf(bucket) !== NO_NODE) continue
      survey.zones!.look(bucket, from)
      visit(bucket, from)
    }
  }
}

function mayTake({map, zones, hasMemory}: Survey, bucket: number, index: number): boolean {
  return !map.isInSync(bucket, index) && zones!.mayTake(index) && hasMemory(index, bucket)
}
