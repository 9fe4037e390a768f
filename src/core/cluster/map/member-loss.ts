/**
 * Reassigns the buckets of a node that has failed. There are two cases. A node that is *down* may return with all its
 * data. A node is *gone* if its memory is lost: a new incarnation has joined, or the node was removed.
 *
 *   other in-sync copies are alive:      the one with the fewest buckets becomes master, and the node loses its copy
 *   other in-sync copies are all down:   down: it stays, so the first node to return serves; gone: the first of them is
 *                                        master when it returns
 *   there is no other copy:              down: it stays master, and the bucket waits for it; gone: the bucket is lost
 *                                        (rule R8)
 *
 * A copy of a heavy bucket (weights.ts) is too expensive to discard because of a broken link. So a node that is only
 * down stays in `syncing`, and an in-sync replica moves there. Writes do not wait for it, but the master keeps
 * streaming to it (replication/copier.ts) until the leader gives up (awaited-copies.ts).
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from './layout.ts'
import type {MapState} from './map-state.ts'

/** `isGone`: what it had is, of all buckets or of some. */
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
    if (isCopy) map.isRestoring = true
    if (isCopy && mayGoOn && !wasMaster) keepSyncing(map, bucket, index)
    if (isCopy || wasSyncing || wasTarget) map.touch(bucket)
  }
}

/**
 * A replica was just taken out of the in-sync set: of a heavy bucket it is the one that is being given a copy now,
 * unless another node is.
 */
export function keepSyncing(map: MapState, bucket: number, index: number): void {
  const isWorthIt = map.weights.has(bucket) && isAlive(map, map.master[bucket]!)
  if (isWorthIt && map.syncing[bucket] === NO_NODE) map.beginSyncing(bucket, index)
}

/** False for most whose copies are removed again because another came back: then nothing need be counted. */
function isAnywhere({inSync, syncing, target}: MapState, index: number): boolean {
  return inSync.includes(index) || syncing.includes(index) || target.includes(index)
}

/** True if the bucket's line changed. */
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
  // The stream that could have gone on was the old master's.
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
    map.isRestoring = map.isBalancing = true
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

/** Throws if the map contradicts itself: for tests and the simulator. */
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
