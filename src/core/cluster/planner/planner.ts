/**
 * The planner computes the entries that bring the cluster map closer to its goal. It is a pure function that the Raft
 * leader calls repeatedly. All work in progress is in the map, so any leader can continue where another stopped.
 *
 *   goal      each bucket has min(replicas + 1, usable nodes) copies, all on usable nodes (neither down, leaving nor
 *             voter-only); in different zones where possible (zones.ts); each usable node has as many copies and
 *             masters as the others, or one more, where zones permit, but fewer if it has heavy buckets
 *             (heavy-buckets.ts); a leaving node has nothing
 *   always    orders for leaving nodes are cancelled; surplus copies are dropped; missing copies are made, and those
 *             that share a zone moved apart; leaving nodes give up their masters, then their copies (which are replaced
 *             first); a leaving node that is empty is removed
 *   balance   copies, then masters. Only while the map asks for it, so that what an operator moved by hand stays in
 *             place. Buckets that an operator moves meanwhile are left alone (operator-orders.ts)
 *   memory    a copy goes only to a node that has room for it (memory-budget.ts). Without room, buckets keep fewer
 *             copies (shortage.ts)
 *
 * A bucket whose only copy is on a node that is down is left alone: nothing can be done without its data.
 *
 * Why it terminates: an order is given only for what is neither done nor in progress, and the counts include moves in
 * progress (survey.ts). A copy moves only from a node with too many to one with too few, and a surplus copy is taken
 * from a node with too many. So the total surplus falls with each batch. Masters move afterwards, and change no copies.
 * Copies in different zones never move back into one.
 *
 * copies.ts and masters.ts give the orders, manual-moves.ts those of an operator, and absences.ts those for nodes that
 * restart.
 */
import {assert} from '../../../base/assert.ts'
import {hasAbsences, planAbsences} from './absences.ts'
import {balanceCopies, cancelUseless, fillUp, shedExtra, spreadOut} from './copies.ts'
import {balanceOverOthers} from './detours.ts'
import {balanceHeavy, placeHeavy} from './heavy-buckets.ts'
import {balanceMasters, relieveLeaving} from './masters.ts'
import {Orders} from './orders.ts'
import {placeLastCopies, releaseLeaving, stretchMemory, type Shortage} from './shortage.ts'
import {Survey} from './survey.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Formers} from './former-copies.ts'
import type {MemoryBudget} from './memory-budget.ts'
import type {MapEntry} from '../map/entry.ts'

export {describeBalance, planMove} from './manual-moves.ts'

export interface PlanOptions {
  /** The most buckets that may be being copied or handed over to one node at the same time. */
  readonly moving: number
  /**
   * By bucket, the member index of the master that an operator wants, or NO_NODE to let the planner choose. Null if
   * there are no such orders.
   */
  readonly homes?: Uint8Array | null
  /** The stale copies of restarted members, which can catch up cheaply. Null if there are none. */
  readonly formers?: Formers | null
  /** The buckets whose copy on a down node must not be cancelled yet. */
  readonly awaited?: ReadonlySet<number>
  /** The memory budget, from which planning deducts each new copy. Null if no node has a memory limit. */
  readonly memory?: MemoryBudget | null
}

/**
 * Returns the next entries toward the goal. The list is empty if the goal is reached, or if all possible work is in
 * progress. If nothing is left to do and the map is still balancing, it returns the single entry `balanced`.
 */
export function plan(map: ClusterMap, options: PlanOptions): MapEntry[] {
  const {survey, orders, returns, shortage} = draft(map, options)
  const entries = [
    ...orders.entries(),
    ...returns,
    ...releaseLeaving(map, shortage?.buckets ?? []),
    ...removals(survey),
  ]
  // A copy that did not fit may fit once the nodes have sent current memory reports.
  const isOpen = survey.memory !== null && survey.memory.isDenied && !survey.memory.isCurrent
  if (entries.length > 0 || survey.underWay > 0 || isOpen || !map.isBalancing || hasAbsences(map)) return entries
  return [{type: 'balanced', revision: map.revision}]
}

/**
 * The copies that stay missing for lack of memory; null if there are none, or while the planner still has something to
 * try.
 */
export function shortageOf(map: ClusterMap, options: PlanOptions): Shortage | null {
  return draft(map, options).shortage
}

interface Draft {
  readonly survey: Survey
  readonly orders: Orders
  readonly returns: readonly MapEntry[]
  readonly shortage: Shortage | null
}

function draft(map: ClusterMap, options: PlanOptions): Draft {
  const {moving, homes = null, formers = null, awaited, memory = null} = options
  assert(moving >= 1, 'nothing would ever move')
  const survey = new Survey(map, moving, homes, formers)
  survey.memory = memory
  const orders = new Orders(map)
  cancelUseless(survey, orders, awaited)
  const returns = planAbsences(survey, orders)
  if (survey.nodes.length > 0) giveOrders(survey, orders)
  return {survey, orders, returns, shortage: stretchMemory(survey, orders)}
}

/** Runs the passes in order of importance, because earlier passes use up each node's limit of concurrent moves. */
function giveOrders(survey: Survey, orders: Orders): void {
  shedExtra(survey, orders)
  survey.setGoals()
  placeLastCopies(survey, orders)
  placeHeavy(survey, orders)
  fillUp(survey, orders, true)
  relieveLeaving(survey, orders)
  fillUp(survey, orders, false)
  spreadOut(survey, orders)
  if (!survey.map.isBalancing || hasAbsences(survey.map) || !balanceHeavy(survey, orders)) return
  balanceCopies(survey, orders)
  balanceOverOthers(survey, orders)
  balanceMasters(survey, orders)
}

/** Returns `removed` entries for the leaving members that hold no copies. The last member is never removed. */
function removals(survey: Survey): MapEntry[] {
  const members = survey.map.members.filter((member) => member !== null)
  const done = members.filter(({isLeaving, index}) => isLeaving && survey.held[index] === 0)
  if (done.length === members.length) done.pop()
  return done.map(({id, incarnation}) => ({type: 'removed', node: id, incarnation}))
}
