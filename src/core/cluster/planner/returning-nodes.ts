/**
 * Makes the planner prefer cheap copies. While a node that restarted with its disk has too few copies, it gets the buckets of which it has older data
 * (former-copies.ts). This file does not decide how many it gets.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {NO_NODE} from '../map/layout.ts'
import type {Orders} from './orders.ts'
import type {Survey} from './survey.ts'

/** The node that had the bucket and has too few copies, for one in place of that of `from`; NO_NODE: nobody. `hasRoom`: it can take it now. */
export function returner(survey: Survey, bucket: number, from = NO_NODE, hasRoom = false): number {
  const {formers, map, zones, usable, surplus, room} = survey
  if (!formers) return NO_NODE
  for (const [slot, buckets] of formers) {
    if (buckets[bucket] !== 1 || usable[slot] === 0 || surplus[slot]! >= 0 || map.isInSync(bucket, slot)) continue
    if (hasRoom && room[slot]! <= 0) continue
    zones?.look(bucket, from)
    if ((!zones || zones.mayTake(slot)) && survey.hasMemory(slot, bucket)) return slot
  }
  return NO_NODE
}

/**
 * Calls `balance` while nodes that had buckets of which something is under way take nothing else: these may come back to them when that has ended. Something is under way
 * then, so the planner is asked again.
 */
export function keepingRoom(survey: Survey, orders: Orders, balance: () => void): void {
  const {room} = survey
  const kept = [...(survey.formers ?? [])].filter((former) => awaitsAny(survey, orders, ...former))
  const before = kept.map(([slot]) => room[slot]!)
  for (const [slot] of kept) room[slot] = 0
  balance()
  for (const [i, [slot]] of kept.entries()) room[slot] = before[i]!
}

function awaitsAny({map}: Survey, orders: Orders, slot: number, buckets: Uint8Array): boolean {
  const {syncing, target} = map
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    if (buckets[bucket] !== 1 || syncing[bucket] === slot || map.isInSync(bucket, slot)) continue
    if (syncing[bucket] !== NO_NODE || target[bucket] !== NO_NODE || orders.has(bucket)) return true
  }
  return false
}
