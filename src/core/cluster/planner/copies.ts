/**
 * The planner's orders about copies: which to cancel, drop, create, or move for balance.
 *
 * A copy moves in three steps, whose only state is the cluster map. The node with the fewest copies is assigned one.
 * Once that is in sync, the bucket has one too many. Then one is dropped. The same rule chooses it twice: as a forecast
 * while the new copy is being made, so that the giving node's load is known, and for real when it is done.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from '../map/layout.ts'
import {keepingRoom, returner} from './returning-nodes.ts'
import {successor} from './masters.ts'
import {Survey} from './survey.ts'
import type {Orders} from './orders.ts'

/** Takes back what was ordered for nodes that are leaving by now, or down and not awaited. */
export function cancelUseless(survey: Survey, orders: Orders, awaited?: ReadonlySet<number>): void {
  if (!survey.hasUseless) return
  const {map, usable} = survey
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    if (awaited?.has(bucket)) continue
    const coming = map.syncing[bucket]!
    const target = map.target[bucket]!
    // Taking back the copy takes the target with it, if it is the same.
    if (coming !== NO_NODE && usable[coming] === 0) orders.add('unassign', coming, bucket)
    else if (target !== NO_NODE && usable[target] === 0) orders.add('untarget', target, bucket)
  }
}

/** Drops what is too many, and takes off the load of each node what it will lose. */
export function shedExtra(survey: Survey, orders: Orders): void {
  if (!survey.hasExtra) return
  let last = NO_NODE
  for (let i = 0; i < BUCKET_COUNT; i++) {
    if (Survey.isRunStart(i)) last = NO_NODE
    const bucket = Survey.bucketAt(i)
    if (survey.isServed[bucket] === 0) continue
    if (survey.leavingCopies[bucket]! > 0) shedLeaving(survey, orders, bucket)
    const coming = survey.usable[survey.map.syncing[bucket]!]!
    const extra = survey.usableCopies[bucket]! + coming - survey.wanted
    if (extra > 0) last = shedUsable(survey, orders, bucket, extra, last)
  }
}

/**
 * A leaving node's copy goes when others hold what is wanted, or more than was ever wished for (there must be room for
 * the next).
 */
function shedLeaving(survey: Survey, orders: Orders, bucket: number): void {
  const {map, wanted} = survey
  if (map.target[bucket] !== NO_NODE || orders.has(bucket)) return
  const leaving = survey.leavingCopies[bucket]!
  const isReplaced = survey.usableCopies[bucket]! >= wanted
  let spare = isReplaced ? leaving : survey.usableCopies[bucket]! + leaving - (map.replicas + 1)
  const start = bucket * COPIES_MAX
  for (let i = start + 1; i < start + COPIES_MAX && map.inSync[i] !== NO_NODE && spare > 0; i++) {
    const index = map.inSync[i]!
    if (survey.usable[index] === 1 || map.members[index]!.isDown) continue
    orders.add('drop', index, bucket)
    spare--
  }
}

/** Returns whom it took the last copy from. */
function shedUsable(survey: Survey, orders: Orders, bucket: number, extra: number, last: number): number {
  const {map} = survey
  const mayOrder = map.target[bucket] === NO_NODE && !orders.has(bucket)
  let droppable = mayOrder ? survey.usableCopies[bucket]! - survey.wanted : 0
  const ofHeavy = survey.burdens.victims.get(bucket)
  let taken = 0
  for (let n = 0; n < extra; n++) {
    const at = ofHeavy ? (ofHeavy[n] ?? -1) : victimAt(survey, bucket, taken, last)
    if (at < 0) break
    taken |= 1 << at
    last = map.inSync[bucket * COPIES_MAX + at]!
    survey.load[last]!--
    if (droppable-- <= 0) continue
    if (last !== map.master[bucket]) {
      orders.add('drop', last, bucket)
      continue
    }
    // The master goes in two steps: once another is master, this one is a replica like others.
    if (!orders.has(bucket)) giveAway(survey, orders, bucket, last)
    droppable = 0
  }
  return last
}

function giveAway(survey: Survey, orders: Orders, bucket: number, master: number): void {
  // The same one for a whole run, as far as that goes: masters that alternate bucket by bucket would make CLUSTER SLOTS
  // endless.
  const last = Survey.isSameRun(survey.givenBucket, bucket) ? survey.givenTo : NO_NODE
  const to = successor(survey, bucket, last)
  if (to === NO_NODE) return
  survey.givenBucket = bucket
  survey.givenTo = to
  orders.add('target', to, bucket)
  survey.moveMaster(master, to)
}

/**
 * Which copy of a bucket is one too many: its place in the list, or -1. Replicas above the mean go before a master
 * above the mean, for they cost no handoff. A node at the larger of the two permitted loads goes only if nobody is
 * above it. `last` is taken again while it has too much for sure, to keep ranges whole. `taken`: bits of places that
 * are gone already. The copy that an operator wants where it is is never one too many; of the others those that share a
 * zone go first.
 */
function victimAt(survey: Survey, bucket: number, taken: number, last: number): number {
  const {map, usable, zones} = survey
  const start = bucket * COPIES_MAX
  zones?.look(bucket, NO_NODE, taken)
  const isAnyShared = zones?.isAnyShared === true
  const master = survey.futureMaster(bucket)
  const home = survey.homeOf(bucket)
  let replicaAt = -1
  let masterAt = -1
  for (let at = 0; at < COPIES_MAX && map.inSync[start + at] !== NO_NODE; at++) {
    const index = map.inSync[start + at]!
    if (usable[index] === 0 || taken & (1 << at) || index === home) continue
    if (isAnyShared && !zones.isShared(index)) continue
    if (index === master) masterAt = at
    else if (index === last && survey.hasTooMany(index)) return at
    else if (replicaAt < 0 || survey.over(index) > survey.over(map.inSync[start + replicaAt]!)) replicaAt = at
  }
  if (masterAt < 0 || !map.isBalancing) return replicaAt
  const rank = (at: number): number => (at < 0 ? -1 : rankOf(survey, map.inSync[start + at]!))
  return rank(masterAt) > rank(replicaAt) && rank(masterAt) > 0 ? masterAt : replicaAt
}

/** 2: has too much for sure. 1: may have too much. 0: has not. */
function rankOf(survey: Survey, index: number): number {
  return survey.hasTooMany(index) ? 2 : survey.over(index) > 0 ? 1 : 0
}

/**
 * Makes copies where some are missing: first (`isUrgent`) where changes have fewer holders than they should, then where
 * holders are leaving.
 */
export function fillUp(survey: Survey, orders: Orders, isUrgent: boolean): void {
  if (!survey.hasLack) return
  const {map, wanted} = survey
  let last = NO_NODE
  for (let i = 0; i < BUCKET_COUNT; i++) {
    if (Survey.isRunStart(i)) last = NO_NODE
    const bucket = Survey.bucketAt(i)
    const copies = survey.usableCopies[bucket]!
    if (copies >= wanted || survey.isServed[bucket] === 0 || survey.isHeavy[bucket] === 1) continue
    if (map.syncing[bucket] !== NO_NODE || orders.has(bucket) || map.copyCount(bucket) >= COPIES_MAX) continue
    if (copies + survey.leavingCopies[bucket]! < wanted !== isUrgent) continue
    const back = returner(survey, bucket)
    // It is there sooner than a new copy would be.
    if (back !== NO_NODE && survey.room[back]! <= 0) continue
    const to = back === NO_NODE ? receiver(survey, bucket, last) : {index: back, isWorthWaiting: false}
    if (to.index === NO_NODE || (!isUrgent && to.isWorthWaiting)) continue
    orders.add('assign', to.index, bucket)
    survey.addCopy(to.index, bucket)
    last = to.index
  }
}

/**
 * Gives a bucket whose copies share a zone one in another zone. When that is in sync there is one too many, of those
 * that are too close.
 */
export function spreadOut(survey: Survey, orders: Orders): void {
  const {map, zones, surplus} = survey
  if (!zones) return
  let last = NO_NODE
  for (let i = 0; i < BUCKET_COUNT; i++) {
    if (Survey.isRunStart(i)) last = NO_NODE
    const bucket = Survey.bucketAt(i)
    if (orders.has(bucket) || !survey.mayMoveCopy(bucket)) continue
    zones.look(bucket, NO_NODE)
    if (!zones.isTooClose) continue
    const shared = map.copies(bucket).filter((index) => zones.isShared(index))
    const {index} = receiver(survey, bucket, last)
    if (index === NO_NODE) continue
    orders.add('assign', index, bucket)
    survey.addCopy(index, bucket)
    surplus[shared.reduce((best, other) => (surplus[other]! > surplus[best]! ? other : best))]!--
    last = index
  }
}

/** Moves copies from nodes that have too many to those that have too few; first back to where they were. */
export function balanceCopies(survey: Survey, orders: Orders): void {
  if (survey.formers) moveCopies(survey, orders, true)
  keepingRoom(survey, orders, () => moveCopies(survey, orders, false))
}

/** First those of which the giver is not the master. */
function moveCopies(survey: Survey, orders: Orders, isReturn: boolean): void {
  const {surplus, room, nodes} = survey
  for (const isMaster of [false, true]) {
    let last = NO_NODE
    for (let i = 0; i < BUCKET_COUNT; i++) {
      if (Survey.isRunStart(i)) {
        last = NO_NODE
        if (!nodes.some((node) => surplus[node]! < 0 && room[node]! > 0)) return
      }
      const bucket = Survey.bucketAt(i)
      if (orders.has(bucket) || !survey.mayMoveCopy(bucket)) continue
      last = moveCopy(survey, orders, bucket, isMaster, last, isReturn)
    }
  }
}

/** Returns who got one, or else `last`. */
function moveCopy(
  survey: Survey,
  orders: Orders,
  bucket: number,
  isMaster: boolean,
  last: number,
  isReturn: boolean,
): number {
  const {surplus, zones} = survey
  let tried = 0
  for (;;) {
    const at = giverAt(survey, bucket, isMaster, tried)
    if (at < 0) return last
    const from = survey.map.inSync[bucket * COPIES_MAX + at]!
    const index = isReturn ? returner(survey, bucket, from, true) : receiver(survey, bucket, last, from).index
    // Of two in different zones both may have one more than the smaller number: moved to and fro, it would never rest.
    if (index !== NO_NODE && surplus[index]! < 0 && survey.over(from) > survey.over(index) + 1) {
      orders.add('assign', index, bucket)
      survey.addCopy(index, bucket)
      surplus[from]!--
      return index
    }
    // Without zones it makes no difference to the taker who gives.
    if (!zones) return last
    tried |= 1 << at
  }
}

/**
 * Of the bucket's copies (its master's, or one of the others) the one whose node has most too many: its place, or -1.
 * `tried`: bits of places.
 */
function giverAt(survey: Survey, bucket: number, isMaster: boolean, tried: number): number {
  const {map, surplus} = survey
  const start = bucket * COPIES_MAX
  if (isMaster && survey.homeOf(bucket) !== NO_NODE) return -1
  const end = isMaster ? 1 : survey.wanted
  let best = -1
  for (let at = isMaster ? 0 : 1; at < end; at++) {
    const its = surplus[map.inSync[start + at]!]!
    if (its > 0 && !(tried & (1 << at)) && (best < 0 || its > surplus[map.inSync[start + best]!]!)) best = at
  }
  return best
}

interface Receiver {
  /** NO_NODE: nobody can take it now. */
  index: number
  /** It has enough already, while another that has too little is only too busy. */
  isWorthWaiting: boolean
}

/**
 * The node that should get a copy of a bucket, instead of the one that `from` has: of those in a zone that has none
 * yet, if there is one, the node that lacks most; `last` again while it lacks any, to keep ranges whole.
 */
function receiver(survey: Survey, bucket: number, last: number, from = NO_NODE): Receiver {
  const {map, surplus, room, nodes, zones} = survey
  zones?.look(bucket, from)
  const mayTake = (index: number): boolean =>
    !map.isInSync(bucket, index) && (!zones || zones.mayTake(index)) && survey.hasMemory(index, bucket)
  if (last !== NO_NODE && surplus[last]! < 0 && room[last]! > 0 && mayTake(last)) {
    return {index: last, isWorthWaiting: false}
  }
  let best = NO_NODE
  let isBusyLacking = false
  for (const index of nodes) {
    const isBusy = room[index]! <= 0
    const isInteresting = isBusy ? surplus[index]! < 0 : best === NO_NODE || surplus[index]! < surplus[best]!
    if (!isInteresting || !mayTake(index)) continue
    if (isBusy) isBusyLacking = true
    else best = index
  }
  return {index: best, isWorthWaiting: isBusyLacking && best !== NO_NODE && surplus[best]! >= 0}
}
