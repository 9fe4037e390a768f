/**
 * Reassigns the buckets of a node that has failed. There are two cases. A node that is *down* may return with all its
 * data. A node is *gone* if its memory is lost: a new incarnation has joined, or the node was removed.
 *
 *   other in-sync copies are alive:      the node loses its copy. If it was master, the replica with the fewest masters
 *                                        is promoted
 *   other in-sync copies are all down:   down: it stays, so the first node to return serves; gone: the first of them is
 *                                        master when it returns
 *   there is no other copy:              down: it stays master, and the bucket waits for it; gone: the bucket is lost
 *                                        (rule R8)
 *
 * A copy of a heavy bucket (weights.ts) is too expensive to discard because of a broken link. So a node that is only
 * down keeps such a copy, in the state `syncing` even if it was in sync before. Writes do not wait for it, but the
 * master keeps streaming to it (replication/copier.ts) until the leader gives up (awaited-copies.ts).
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from './layout.ts'
import type {MapState} from './map-state.ts'

/**
 * Removes a member's copies. `isGone` is true, for all buckets or per bucket, if its data is lost. It is false if the
 * member is only down.
 */
export function removeCopies(map: MapState, index: number, isGone: boolean | ((bucket: number) => boolean)): void {
  if (!isAnywhere(map, index)) return
  const masters = countMasters(map)
  const {isRecovering, stop} = map.members[index]!
  const mayGoOn = isGone === false && !isRecovering && stop !== 'restart'
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    const wasSyncing = map.syncing[bucket] === index
    if (wasSyncing && mayGoOn && map.weights.has(bucket)) continue
    const wasMaster = map.master[bucket] === index
    const wasTarget = map.target[bucket] === index
    if (wasSyncing) map.endSyncing(bucket)
    if (wasTarget) map.target[bucket] = NO_NODE
    const isGoneHere = typeof isGone === 'boolean' ? isGone : isGone(bucket)
    const isCopy = map.isInSync(bucket, index) && removeCopy(map, bucket, index, isGoneHere, masters)
    if (isCopy && mayGoOn && !wasMaster) keepSyncing(map, bucket, index)
    if (isCopy || wasSyncing || wasTarget) map.touch(bucket)
  }
}

/**
 * Called when a replica has just left the in-sync set. If the bucket is heavy and no other node is being given a copy,
 * the replica stays as `syncing`.
 */
export function keepSyncing(map: MapState, bucket: number, index: number): void {
  const isWorthIt = map.weights.has(bucket) && isAlive(map, map.master[bucket]!)
  if (isWorthIt && map.syncing[bucket] === NO_NODE) map.beginSyncing(bucket, index)
}

/** True if the member has any role in any bucket. This saves work when `removeCopies` is repeated for a down member. */
function isAnywhere({inSync, syncing, target}: MapState, index: number): boolean {
  return inSync.includes(index) || syncing.includes(index) || target.includes(index)
}

/** Removes one in-sync copy, and promotes a replica if that was the master. Returns true if the bucket changed. */
function removeCopy(map: MapState, bucket: number, index: number, isGone: boolean, masters: number[]): boolean {
  if (!isGone && !hasOtherAlive(map, bucket, index)) return false
  if (map.master[bucket] !== index) {
    map.removeCopy(bucket, index)
    return true
  }
  const others = map.copies(bucket).filter((copy) => copy !== index)
  const alive = others.filter((copy) => isAlive(map, copy))
  map.epoch[bucket]!++
  map.target[bucket] = NO_NODE
  if (others.length === 0) {
    map.endSyncing(bucket)
    map.setCopies(bucket, NO_NODE, [])
    return true
  }
  // A node that is down could resume its copy only from the old master's stream, so cancel that copy.
  if (map.weights.has(bucket) && !isAlive(map, map.syncing[bucket]!)) map.endSyncing(bucket)
  const successor = alive.length > 0 ? fewest(alive, masters) : others[0]!
  masters[successor]!++
  map.setCopies(bucket, successor, others)
  return true
}

/**
 * Returns a function that takes a bucket from this master, if a live replica can take over. It returns true if it did.
 */
export function deposer(map: MapState, index: number): (bucket: number) => boolean {
  const masters = countMasters(map)
  return (bucket) => {
    if (!hasOtherAlive(map, bucket, index)) return false
    map.isBalancing = true
    return removeCopy(map, bucket, index, true, masters)
  }
}

export function hasOtherAlive(map: MapState, bucket: number, index: number): boolean {
  const {inSync} = map
  for (let i = bucket * COPIES_MAX; i < (bucket + 1) * COPIES_MAX && inSync[i] !== NO_NODE; i++)
    if (inSync[i] !== index && isAlive(map, inSync[i]!)) return true
  return false
}

function isAlive(map: MapState, index: number): boolean {
  const member = map.members[index]
  return member !== null && member !== undefined && !member.isDown
}

function countMasters(map: MapState): number[] {
  const counts = new Array<number>(NO_NODE + 1).fill(0)
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) counts[map.master[bucket]!]!++
  return counts
}

function fewest(indexes: readonly number[], masters: readonly number[]): number {
  return indexes.reduce((best, index) => (masters[index]! < masters[best]! ? index : best))
}

/** Throws if the map is inconsistent. Used when a snapshot is read, and by tests and the simulator. */
export function checkMap(map: MapState): void {
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    const copies = map.copies(bucket)
    const master = map.master[bucket]!
    const syncing = map.syncing[bucket]!
    const target = map.target[bucket]!
    const fail = (what: string): never => {
      throw new Error(
        `bucket ${bucket}: ${what} (master ${master}, in sync ${copies.join(' ')}, syncing ${syncing}, target ${target})`,
      )
    }
    if (master === NO_NODE ? copies.length > 0 : copies[0] !== master) fail('the master is not the first in-sync copy')
    if (new Set(copies).size !== copies.length || copies.length > COPIES_MAX) fail('a copy is there twice')
    if (syncing !== NO_NODE && (copies.includes(syncing) || master === NO_NODE)) fail('syncing a copy that is in sync')
    if (target !== NO_NODE && (target === master || !(copies.includes(target) || syncing === target)))
      fail('bad target')
    for (const index of [...copies, syncing, target]) {
      const member = map.members[index]
      if (index !== NO_NODE && (!member || member.isVoterOnly)) fail(`member ${index} holds no buckets`)
    }
    if ((syncing === NO_NODE) !== (map.assignment[bucket] === 0)) fail('an assignment of nobody, or none')
    if (map.revision > 0 && map.epoch[bucket] === 0) fail('no epoch')
  }
}
