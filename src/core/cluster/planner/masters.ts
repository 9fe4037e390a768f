/**
 * The planner's orders about masters: move them off leaving nodes, and spread them evenly. A master can only move to an
 * in-sync replica, so this is a flow problem: node A can give to B if it is master of a bucket that B holds. Most moves
 * are direct. Once all copies are in place, the rest follow shortest paths (A gives to B, B gives to C) from a node
 * with too many to a node with room. The paths are found by breadth-first search, as in Edmonds and Karp ("Theoretical
 * Improvements in Algorithmic Efficiency for Network Flow Problems", 1972). If the copies are evenly spread, an even
 * spread of masters exists, and such paths lead to it.
 */
import {assert} from '../../../base/assert.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from '../map/layout.ts'
import {Survey} from './survey.ts'
import type {Orders} from './orders.ts'

/** The most paths that one plan orders. Later plans find the rest. */
const PATHS_MAX = 8

/**
 * Chooses a bucket's next master: the usable in-sync replica with the fewest masters, or `last` again while that has
 * too few. Returns NO_NODE if no replica can take over now.
 */
export function successor(survey: Survey, bucket: number, last: number): number {
  const {map, usable, room, masters} = survey
  const start = bucket * COPIES_MAX
  let best = NO_NODE
  for (let i = start + 1; i < start + COPIES_MAX && map.inSync[i] !== NO_NODE; i++) {
    const index = map.inSync[i]!
    if (usable[index] === 0 || room[index]! <= 0) continue
    if (index === last && masters[index]! < survey.mastersFloor) return index
    if (best === NO_NODE || masters[index]! < masters[best]!) best = index
  }
  return best
}

/** Orders a handoff for each bucket whose master is leaving and that has a usable in-sync replica. */
export function relieveLeaving(survey: Survey, orders: Orders): void {
  if (!survey.hasLeavingMaster) return
  const {map} = survey
  let last = NO_NODE
  for (let i = 0; i < BUCKET_COUNT; i++) {
    if (Survey.isRunStart(i)) last = NO_NODE
    const bucket = Survey.bucketAt(i)
    const master = map.master[bucket]!
    if (survey.isServed[bucket] === 0 || survey.usable[master] === 1) continue
    if (map.target[bucket] !== NO_NODE || orders.has(bucket)) continue
    last = successor(survey, bucket, last)
    if (last === NO_NODE) continue
    orders.add('target', last, bucket)
    survey.moveMaster(master, last)
  }
}

/** Spreads the masters evenly: directly while that is possible, then along paths. */
export function balanceMasters(survey: Survey, orders: Orders): void {
  if (isEven(survey)) return
  giveDirectly(survey, orders)
  // Use paths only after all copies have moved, because a new copy may allow a direct move with fewer handoffs.
  if (survey.copiesUnderWay === 0 && !orders.hasAny('assign')) givePaths(survey, orders)
}

function giveDirectly(survey: Survey, orders: Orders): void {
  const {map} = survey
  let last = NO_NODE
  for (let i = 0; i < BUCKET_COUNT; i++) {
    if (Survey.isRunStart(i)) last = NO_NODE
    const bucket = Survey.bucketAt(i)
    const from = map.master[bucket]!
    if (orders.has(bucket) || !survey.mayMoveMaster(bucket)) continue
    const to = successor(survey, bucket, last)
    if (to === NO_NODE || !mayGive(survey, from, to)) continue
    orders.add('target', to, bucket)
    survey.moveMaster(from, to)
    last = to
  }
}

/**
 * True if the giver is above the ceiling and the taker below it, or the giver is above the floor and the taker below
 * it.
 */
function mayGive(survey: Survey, from: number, to: number): boolean {
  const {masters, mastersFloor, mastersCeil} = survey
  if (masters[from]! > mastersCeil) return masters[to]! < mastersCeil
  return masters[from]! > mastersFloor && masters[to]! < mastersFloor
}

/** The fewest masters that a giver must keep, and the most that a taker may end up with. */
interface Bounds {
  readonly giver: number
  readonly taker: number
}

function isEven({masters, mastersFloor, mastersCeil, nodes}: Survey): boolean {
  return nodes.every((node) => masters[node]! >= mastersFloor && masters[node]! <= mastersCeil)
}

function givePaths(survey: Survey, orders: Orders): void {
  if (isEven(survey)) return
  const {mastersFloor: floor, mastersCeil: ceil} = survey
  // Try moves from far too many to far too few first. The other two kinds fix counts that are off by one.
  const kinds: readonly Bounds[] = [
    {giver: ceil, taker: floor},
    {giver: ceil, taker: ceil},
    {giver: floor, taker: floor},
  ]
  const edges = countEdges(survey, orders)
  let count = 0
  for (const bounds of kinds) {
    while (count < PATHS_MAX && givePath(survey, orders, edges, bounds)) count++
  }
}

/** Orders as many handoffs as the shortest path can carry. Returns false if there is no path. */
function givePath(survey: Survey, orders: Orders, edges: Int32Array, bounds: Bounds): boolean {
  const path = findPath(survey, edges, bounds)
  if (path === null) return false
  const {masters} = survey
  const wished = Math.min(masters[path[0]!]! - bounds.giver, bounds.taker - masters[path[path.length - 1]!]!)
  const count = Math.min(wished, capacity(survey, edges, path))
  for (let i = 0; i + 1 < path.length; i++) give(survey, orders, edges, path[i]!, path[i + 1]!, count)
  return true
}

/** Returns a matrix of how many masters each node (row) could hand to each other node (column). */
function countEdges(survey: Survey, orders: Orders): Int32Array {
  const size = survey.map.members.length
  const edges = new Int32Array(size * size)
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    if (!orders.has(bucket) && survey.mayMoveMaster(bucket)) addEdges(survey, edges, bucket, 1)
  }
  return edges
}

function addEdges({map, wanted}: Survey, edges: Int32Array, bucket: number, count: number): void {
  const row = map.master[bucket]! * map.members.length
  const start = bucket * COPIES_MAX
  for (let i = start + 1; i < start + wanted; i++) edges[row + map.inSync[i]!]! += count
}

/**
 * Returns the shortest path from a node that may give a master to one that may take it, or null if there is none.
 * Givers with more masters are tried first.
 */
function findPath(survey: Survey, edges: Int32Array, bounds: Bounds): number[] | null {
  const {masters, nodes, room} = survey
  const size = survey.map.members.length
  const givers = nodes
    .filter((node) => masters[node]! > bounds.giver)
    .sort((a, b) => masters[b]! - masters[a]! || a - b)
  const cameFrom = new Map<number, number>(givers.map((node) => [node, NO_NODE]))
  // A Map also iterates over keys that are added during the loop, in order, so it serves as the search's queue.
  for (const node of cameFrom.keys()) {
    if (masters[node]! < bounds.taker) return trace(cameFrom, node)
    for (const next of nodes) {
      const isOpen = edges[node * size + next]! > 0 && room[next]! > 0
      if (isOpen && !cameFrom.has(next)) cameFrom.set(next, node)
    }
  }
  return null
}

function trace(cameFrom: ReadonlyMap<number, number>, end: number): number[] {
  const path: number[] = []
  for (let node = end; node !== NO_NODE; node = cameFrom.get(node)!) path.unshift(node)
  return path
}

/**
 * The number of masters that can move along a path at once. Steps never compete for a bucket, because each starts at a
 * different master.
 */
function capacity(survey: Survey, edges: Int32Array, path: readonly number[]): number {
  let count = BUCKET_COUNT
  for (let i = 1; i < path.length; i++) {
    const edge = edges[path[i - 1]! * survey.map.members.length + path[i]!]!
    count = Math.min(count, edge, survey.room[path[i]!]!)
  }
  return count
}

/** Orders `count` handoffs from `from` to `to`, of buckets that `to` holds in sync. */
function give(survey: Survey, orders: Orders, edges: Int32Array, from: number, to: number, count: number): void {
  const {map} = survey
  for (let bucket = 0; bucket < BUCKET_COUNT && count > 0; bucket++) {
    if (map.master[bucket] !== from || !map.isInSync(bucket, to)) continue
    if (orders.has(bucket) || !survey.mayMoveMaster(bucket)) continue
    orders.add('target', to, bucket)
    addEdges(survey, edges, bucket, -1)
    survey.moveMaster(from, to)
    count--
  }
  assert(count === 0, 'a path carries what its edges were counted to carry')
}
