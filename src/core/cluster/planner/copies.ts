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

/** Cancels the copies and handoffs to nodes that are now leaving or down, except for the `awaited` buckets. */
export function cancelUseless(survey: Survey, orders: Orders, awaited?: ReadonlySet<number>): void {
  if (!survey.hasUseless) return
  const {map, usable} = survey
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    if (awaited?.has(bucket)) continue
    const coming = map.syncing[bucket]!
    const target = map.target[bucket]!
    // `unassign` also clears the handoff target if that is the same node.
    if (coming !== NO_NODE && usable[coming] === 0) orders.add('unassign', coming, bucket)
    else if (target !== NO_NODE && usable[target] === 0) orders.add('untarget', target, bucket)
  }
}

/** Drops surplus copies, and deducts from each node's load the copies that it is going to lose. */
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
 * Drops a leaving node's replica once usable nodes have enough copies. Also drops it if the bucket has more copies than
 * configured, to make room for the next replacement.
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

/**
 * Chooses the bucket's surplus copies on usable nodes, and drops those that can go now. Returns the last node chosen.
 */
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
    // A master's copy is dropped in two steps: a handoff first, and then it is an ordinary replica.
    if (!orders.has(bucket)) giveAway(survey, orders, bucket, last)
    droppable = 0
  }
  return last
}

function giveAway(survey: Survey, orders: Orders, bucket: number, master: number): void {
  // Prefer the same successor for a whole run. Masters that alternate bucket by bucket would make CLUSTER SLOTS very
  // long.
  const last = Survey.isSameRun(survey.givenBucket, bucket) ? survey.givenTo : NO_NODE
  const to = successor(survey, bucket, last)
  if (to === NO_NODE) return
  survey.givenBucket = bucket
  survey.givenTo = to
  orders.add('target', to, bucket)
  survey.moveMaster(master, to)
}

/**
 * Chooses a bucket's surplus copy. Returns its position in the in-sync list, or -1. `taken` is a bit mask of the
 * positions that were chosen already.
 *
 * - The copy on the node that an operator chose as master is never dropped.
 * - Copies that share a zone go first.
 * - `last` is chosen again while it certainly has too many copies, to keep ranges contiguous.
 * - A node that certainly has too many goes before one at the higher of the two permitted loads.
 * - At equal rank a replica goes before the master, because it needs no handoff.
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

/** Returns 2 if the node certainly has too many copies, 1 if it may have, and 0 if it does not. */
function rankOf(survey: Survey, index: number): number {
  return survey.hasTooMany(index) ? 2 : survey.over(index) > 0 ? 1 : 0
}

/**
 * Orders missing copies. With `isUrgent`, it handles the buckets that have too few copies now. Without, it handles
 * those that will have too few when the leaving nodes are gone.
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
    // Wait for a busy node that has a stale copy, because its catch-up is still faster than a new copy.
    if (back !== NO_NODE && survey.room[back]! <= 0) continue
    const to = back === NO_NODE ? receiver(survey, bucket, last) : {index: back, isWorthWaiting: false}
    if (to.index === NO_NODE || (!isUrgent && to.isWorthWaiting)) continue
    orders.add('assign', to.index, bucket)
    survey.addCopy(to.index, bucket)
    last = to.index
  }
}

/**
 * Orders a copy in another zone for each bucket whose copies share a zone. Once it is in sync, one of the copies that
 * share a zone is dropped as surplus.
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

/**
 * Moves copies from nodes that have too many to nodes that have too few. Nodes with a stale copy of a bucket go first.
 */
export function balanceCopies(survey: Survey, orders: Orders): void {
  if (survey.formers) moveCopies(survey, orders, true)
  keepingRoom(survey, orders, () => moveCopies(survey, orders, false))
}

/** Moves replicas first and masters' copies second. With `isReturn`, only nodes with a stale copy receive a bucket. */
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

/** Tries to move one copy of the bucket. Returns the receiving node, or `last` if nothing moves. */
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
    // Require a gap above one. Nodes in different zones may both be one above their floor, and a copy would move back
    // and forth forever.
    if (index !== NO_NODE && surplus[index]! < 0 && survey.over(from) > survey.over(index) + 1) {
      orders.add('assign', index, bucket)
      survey.addCopy(index, bucket)
      surplus[from]!--
      return index
    }
    // Without zones, the possible receivers do not depend on the giver, so trying another is pointless.
    if (!zones) return last
    tried |= 1 << at
  }
}

/**
 * Returns the in-sync position of the copy whose node has the largest surplus, or -1. `isMaster` selects the master's
 * copy instead of the replicas. `tried` is a bit mask of positions to skip.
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
  /** The receiving node, or NO_NODE if no node can take the copy now. */
  index: number
  /** True if this node already has enough copies, and a node with too few was passed over only because it is busy. */
  isWorthWaiting: boolean
}

/**
 * Chooses the node for a new copy of the bucket, which replaces the copy on `from` if that is given. It takes the node
 * with the largest deficit, in a zone without a copy if there is one. `last` is chosen again while it has any deficit,
 * to keep ranges contiguous.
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
