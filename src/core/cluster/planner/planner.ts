/**
 * The planner: from the cluster map as it is to the entries that bring it nearer to what it should be. A pure function that the Raft leader calls
 * again and again; all that is going on stands in the map, so any leader can go on where another ended.
 *
 *   goal      each bucket has min(replicas + 1, usable nodes) copies, all on usable nodes (neither down, leaving nor voter-only);
 *             in different zones as far as there are any (zones.ts); each usable node has as many copies and masters as the others, or one
 *             more, where zones permit, but fewer for the heavy buckets that it has (heavy-buckets.ts); who is leaving has nothing
 *   always    orders for leaving nodes are taken back; what is too many is dropped; missing copies are made, and those that share a zone moved apart;
 *             leaving nodes give up their masters, then their copies (which are replaced first); who has left everything is removed
 *   balance   copies, then masters: only while the map says so, so that what an operator moved by hand stays there; and around what an
 *             operator moves meanwhile (operator-orders.ts)
 *
 * A bucket whose only copy is on a node that is down is left alone: nothing can be done without its data.
 *
 * Why it ends: an order is given only for what is neither there nor under way, and counts look ahead (survey.ts). A copy moves
 * only from who has too many to who has too few, and what is too many is taken from who has too many, so the sum of all that is too many
 * falls with each batch. Masters follow, and change no copies. What lies apart never comes closer again.
 *
 * copies.ts and masters.ts give the orders, manual-moves.ts those of an operator.
 */
import {assert} from '../../../base/assert.ts'
import {balanceCopies, cancelUseless, fillUp, shedExtra, spreadOut} from './copies.ts'
import {balanceOverOthers} from './detours.ts'
import {balanceHeavy, placeHeavy} from './heavy-buckets.ts'
import {balanceMasters, relieveLeaving} from './masters.ts'
import {Orders} from './orders.ts'
import {Survey} from './survey.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Formers} from './former-copies.ts'
import type {MapEntry} from '../map/entry.ts'

export {describeBalance, planMove} from './manual-moves.ts'
export type {MemberBalance, MovePlan} from './manual-moves.ts'

export interface PlanOptions {
  /** Buckets with a copy or a master on the way to one node at once, at most. */
  readonly moving: number
  /** Who shall be master of a bucket because an operator wants it, by slot; NO_NODE: whoever suits the balance. Null: nothing is wanted. */
  readonly homes?: Uint8Array | null
  /** Who still has some past of a bucket, and so can have a copy for little; null: nobody. */
  readonly formers?: Formers | null
  /** Buckets whose copy for a node that is down is not to be taken back yet. */
  readonly awaited?: ReadonlySet<number>
}

/**
 * The next entries towards the goal; none when it is reached, or while all that can be done is under way. In the moment when nothing is left
 * to do and the map is still balancing: the one entry `balanced`.
 */
export function plan(map: ClusterMap, {moving, homes = null, formers = null, awaited}: PlanOptions): MapEntry[] {
  assert(moving >= 1, 'nothing would ever move')
  const survey = new Survey(map, moving, homes, formers)
  const orders = new Orders(map)
  cancelUseless(survey, orders, awaited)
  if (survey.nodes.length > 0) giveOrders(survey, orders)
  const entries = [...orders.entries(), ...removals(survey)]
  if (entries.length > 0 || survey.underWay > 0 || !map.isBalancing) return entries
  return [{type: 'balanced', revision: map.revision}]
}

/** In the order of their importance: the first ones take the room that a node has for what is under way. */
function giveOrders(survey: Survey, orders: Orders): void {
  shedExtra(survey, orders)
  survey.setGoals()
  placeHeavy(survey, orders)
  fillUp(survey, orders, true)
  relieveLeaving(survey, orders)
  fillUp(survey, orders, false)
  spreadOut(survey, orders)
  if (!survey.map.isBalancing || !balanceHeavy(survey, orders)) return
  balanceCopies(survey, orders)
  balanceOverOthers(survey, orders)
  balanceMasters(survey, orders)
}

/** Those who are leaving and hold nothing any more. Somebody stays. */
function removals(survey: Survey): MapEntry[] {
  const members = survey.map.members.filter((member) => member !== null)
  const done = members.filter(({isLeaving, slot}) => isLeaving && survey.held[slot] === 0)
  if (done.length === members.length) done.pop()
  return done.map(({id, incarnation}) => ({type: 'removed', node: id, incarnation}))
}
