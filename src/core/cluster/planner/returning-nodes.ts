/**
 * Makes the planner prefer cheap copies. While a node that restarted with its disk has too few copies, it gets the
 * buckets of which it has older data (former-copies.ts). This file does not decide how many it gets.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {NO_NODE} from '../map/layout.ts'
import type {Orders} from './orders.ts'
import type {Survey} from './survey.ts'

/**
 * Returns a node that has a stale copy of the bucket and too few copies, and that may replace the copy on `from`.
 * Returns NO_NODE if there is none. With `hasRoom`, the node must also be able to start the copy now.
 */
export function returner(survey: Survey, bucket: number, from = NO_NODE, hasRoom = false): number {
  const {formers, map, zones, usable, surplus, room} = survey
  if (!formers) return NO_NODE
  for (const [index, buckets] of formers) {
    if (buckets[bucket] !== 1 || usable[index] === 0 || surplus[index]! >= 0 || map.isInSync(bucket, index)) continue
    if (hasRoom && room[index]! <= 0) continue
    zones?.look(bucket, from)
    if ((!zones || zones.mayTake(index)) && survey.hasMemory(index, bucket)) return index
  }
  return NO_NODE
}

/**
 * Runs `balance` without giving anything to returned nodes whose former buckets are being moved, since those buckets
 * may come back to them afterwards. The planner runs again when those moves end.
 */
export function keepingRoom(survey: Survey, orders: Orders, balance: () => void): void {
  const {room} = survey
  const kept = [...(survey.formers ?? [])].filter((former) => awaitsAny(survey, orders, ...former))
  const before = kept.map(([index]) => room[index]!)
  for (const [index] of kept) room[index] = 0
  balance()
  for (const [i, [index]] of kept.entries()) room[index] = before[i]!
}

function awaitsAny({map}: Survey, orders: Orders, index: number, buckets: Uint8Array): boolean {
  const {syncing, target} = map
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    if (buckets[bucket] !== 1 || syncing[bucket] === index || map.isInSync(bucket, index)) continue
    if (syncing[bucket] !== NO_NODE || target[bucket] !== NO_NODE || orders.has(bucket)) return true
  }
  return false
}
