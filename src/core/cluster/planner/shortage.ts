/**
 * The planner's orders when memory is short. Ordinary copying fills a node up to MEMORY_COPY_SHARE of its limit. When
 * that has come to rest and copies are still missing, the planner goes on in this order:
 *
 *   1  it fills nodes up to MEMORY_NEEDED_SHARE: for last copies of leaving nodes, and for replicas if all missing ones
 *      then fit
 *   2  it makes the copies that may overflow a node (`MemoryBudget.mayOverflow`)
 *   3  it takes the replicas of leaving nodes away without replacing them
 *
 * A leaving node whose last copies fit nowhere keeps them, and stays a member.
 */
import {bucketsWhere, formatBuckets} from '../../../base/bucket-ranges.ts'
import {MEMORY_NEEDED_SHARE} from '../../../constants.ts'
import {NO_NODE} from '../map/layout.ts'
import {fillUp} from './copies.ts'
import {placeHeavy} from './heavy-buckets.ts'
import {sum} from './node-weights.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'
import type {Orders} from './orders.ts'
import type {Survey} from './survey.ts'

/** Copies that stay missing because no node has room for them. */
export interface Shortage {
  readonly buckets: readonly number[]
  /** The estimated total size of the missing copies. */
  readonly bytes: number
  /** Member indexes of leaving nodes that are masters of buckets which no other node has or can take. */
  readonly stranded: readonly number[]
}

/**
 * Orders copies of the buckets that are only on leaving nodes, so that they get free memory before any replica does.
 */
export function placeLastCopies(survey: Survey, orders: Orders): void {
  if (!survey.memory || !survey.hasLeavingMaster) return
  const {hasMemory} = survey
  survey.hasMemory = (index, bucket) => survey.usableCopies[bucket] === 0 && hasMemory(index, bucket)
  placeMissing(survey, orders)
  survey.hasMemory = hasMemory
}

/**
 * Runs steps 1 and 2 of the file header, after all ordinary orders. Returns the missing copies if nothing more can be
 * done, and null otherwise.
 */
export function stretchMemory(survey: Survey, orders: Orders): Shortage | null {
  const {memory, usableCopies, wanted, nodes} = survey
  if (!memory?.isDenied || !memory.isCurrent || survey.copiesUnderWay > 0 || orders.hasAny('assign')) return null
  const lacking = bucketsWhere((bucket) => survey.isDenied[bucket] === 1 && usableCopies[bucket]! < wanted)
  if (lacking.length === 0) return null
  const bytes = sum(lacking.map((bucket) => memory.sizes[bucket]! * (wanted - usableCopies[bucket]!)))
  const doAllFit = bytes <= sum(nodes.map((index) => memory.freeBytes(index, MEMORY_NEEDED_SHARE)))
  const isLacking = new Set(lacking)
  const steps: readonly Survey['hasMemory'][] = [
    (index, bucket) => (doAllFit || usableCopies[bucket] === 0) && memory.fits(index, bucket, MEMORY_NEEDED_SHARE),
    (index, bucket) => memory.mayOverflow(index, bucket, wanted),
  ]
  for (const hasMemory of steps) {
    survey.hasMemory = (index, bucket) => isLacking.has(bucket) && hasMemory(index, bucket)
    placeLastCopies(survey, orders)
    placeMissing(survey, orders)
    if (orders.hasAny('assign')) return null
  }
  // Report no shortage yet: a node that is busy with handoffs was not considered for the copies.
  if (survey.underWay > 0 || orders.hasAny('target')) return null
  const masters = lacking.filter((bucket) => usableCopies[bucket] === 0).map((bucket) => survey.map.master[bucket]!)
  return {buckets: lacking, bytes, stranded: [...new Set(masters)]}
}

function placeMissing(survey: Survey, orders: Orders): void {
  placeHeavy(survey, orders)
  fillUp(survey, orders, true)
  fillUp(survey, orders, false)
}

/**
 * Runs step 3 of the file header: removes the replicas of leaving nodes. The map refuses a `drop` that leaves too few
 * copies, so this uses `out-of-sync` entries in the master's name. All versions know that entry, and it has no effect
 * once the bucket has another master.
 */
export function releaseLeaving(map: ClusterMap, buckets: readonly number[]): MapEntry[] {
  const isUsable = map.members.map((_, index) => map.isUsable(index))
  const led = buckets.filter((bucket) => isUsable[map.master[bucket]!] && map.target[bucket] === NO_NODE)
  const leaving = map.members.filter((member) => member?.isLeaving && !isUsable[member.index])
  return leaving.flatMap((member) => {
    const held = led.filter((bucket) => map.isInSync(bucket, member!.index))
    return [...Map.groupBy(held, (bucket) => map.master[bucket]!)].map(([index, own]): MapEntry => {
      const {id: from, incarnation} = map.members[index]!
      const byEpoch = [...Map.groupBy(own, (bucket) => map.epoch[bucket]!)]
      const groups = byEpoch.map(([epoch, list]) => ({epoch, buckets: formatBuckets(list)}))
      return {type: 'out-of-sync', from, incarnation, groups, remove: member!.id}
    })
  })
}
