/**
 * Turns the tester's record into the periods in which its faults may disturb one route. The limits are those of
 * docs/guarantees.md. Planned work causes no period, unless it takes the majority or a bucket's last copy away.
 *
 *   a fault     |=========================|
 *   its period  |== at most `maxMs` ==|-- `afterMs` --|
 */
import {RETURN_EVERYSEC_MS} from '../../../constants.ts'
import {cached} from './cached.ts'
import {
  areLinked,
  copiesFor,
  isOnRoute,
  majorityAround,
  mustServe,
  type Moment,
  type Period,
  type Route,
} from './moments.ts'

/** The slowest failover that the manual allows. A cluster has as long to serve again when an outage ends. */
export const FAILOVER_MS = 2_000
/** A busy node keeps its buckets, and its place in the in-sync sets, so much longer than a silent one. */
export const BUSY_MASTER_MS = 10_000
const BUSY_REPLICA_MS = 2_000
/** A reply or a message may be on its way for so long, and the record may be early by as much. */
export const IN_TRANSIT_MS = 500

interface Scene {
  readonly moment: Moment
  readonly route: Route
  /** The nodes that can serve the route's bucket, the master first. */
  readonly copies: readonly string[]
  /** The copies that may have newer writes than one that has restarted, and have not come back since. */
  readonly awaited: readonly string[]
}

interface Rule {
  /** The nodes or links for which the cause holds. Each has its own period. */
  readonly find: (scene: Scene) => readonly string[]
  readonly maxMs?: number
  /** Default: FAILOVER_MS. */
  readonly afterMs?: number
}

const RULES = {
  // Any node counts, because it may be the leader, the target of a move, or the node that a proxy uses.
  'a failover': {find: ({moment}) => [...moment.killed, ...moment.full, ...silenced(moment)], maxMs: 0},
  'no copy with a majority': {find: ({moment, copies, route}) => (mustServe(moment, copies, route) ? [] : ['all'])},
  'the wait for a newer copy': {
    find: ({moment, copies, route, awaited}) => (awaited.length > 0 && mustServe(moment, copies, route) ? ['all'] : []),
    maxMs: RETURN_EVERYSEC_MS,
  },
  'a busy master': {
    find: ({moment, copies, route}) => moment.busy.filter((name) => route.bucket !== null && name === copies[0]),
    maxMs: BUSY_MASTER_MS,
  },
  'a busy replica': {find: (scene) => onRoute(scene, scene.moment.busy), maxMs: BUSY_REPLICA_MS},
  'a throttled link': {find: (scene) => onRoute(scene, scene.moment.throttled)},
  "a fault of the client's node": {
    find: ({moment, route}) =>
      nodesOf(route).filter((name) => moment.killed.includes(name) || isIsolated(moment, name)),
  },
  "the client's node is not running": {
    find: ({moment, route}) =>
      nodesOf(route).filter((name) => !moment.running.includes(name) || moment.starting.includes(name)),
    afterMs: IN_TRANSIT_MS,
  },
  "the client's node stops": {
    find: ({moment, route}) => nodesOf(route).filter((name) => moment.stopping.includes(name)),
    afterMs: IN_TRANSIT_MS,
  },
  // The tester cannot see which nodes a proxy uses. A node that has died delays no message that it has acknowledged.
  'a fault between publisher and subscriber': {
    find: ({moment, route: {port, entries}}) =>
      port === 'proxy'
        ? silenced(moment)
        : entries.filter((name) => !areLinked(moment, entries[0]!, name) || isIsolated(moment, name)),
  },
  'a master cannot sync': {
    find: ({moment, copies}) => moment.full.filter((name) => moment.syncsAlways && name === copies[0]),
    maxMs: FAILOVER_MS,
  },
} satisfies Record<string, Rule>

export type Cause = keyof typeof RULES

/** Returns a function that gives the periods of a cause on this route. */
export function periodsOn(moments: readonly Moment[], route: Route): (cause: Cause) => Period[] {
  const scenes = scenesOf(moments, route)
  return cached((cause: Cause) => {
    const {find, maxMs = Infinity, afterMs = FAILOVER_MS}: Rule = RULES[cause]
    const periods: Period[] = []
    const open = new Map<string, number>()
    const advance = (atMs: number, names: readonly string[]): void => {
      for (const [name, beganMs] of open) {
        if (names.includes(name)) continue
        periods.push({beganMs, endedMs: Math.min(atMs, beganMs + maxMs) + afterMs})
        open.delete(name)
      }
      for (const name of names) if (!open.has(name)) open.set(name, atMs)
    }
    for (const scene of scenes) advance(scene.moment.atMs, find(scene))
    advance(Infinity, [])
    return periods
  })
}

/** Adds the time that a cluster may need to serve again. */
export function withRecovery({beganMs, endedMs}: Period): Period {
  return {beganMs, endedMs: endedMs + FAILOVER_MS}
}

const faultsText = cached((moment: Moment) => JSON.stringify({...moment, atMs: 0}), new WeakMap())

/** Leaves out the moments that change nothing for this route. Most moments only move other buckets. */
function scenesOf(moments: readonly Moment[], route: Route): Scene[] {
  let known: readonly string[] | undefined
  let awaited: readonly string[] = []
  const scenes = moments.map((moment) => {
    const listed = route.bucket === null ? [] : moment.copiesOf(route.bucket)
    // A map that names no copy is no excuse: the copies are still where they were.
    if (listed.length > 0) known = listed
    const copies = known ?? copiesFor(moment, null)
    awaited = awaitedCopies(moment, copies, awaited)
    return {moment, route, copies, awaited}
  })
  const isSame = (a: Scene, b: Scene): boolean =>
    faultsText(a.moment) === faultsText(b.moment) && a.copies.join() === b.copies.join()
  return scenes.filter((scene, i) => i === 0 || !isSame(scene, scenes[i - 1]!))
}

/** A copy that restarts cannot know whether the others have newer writes, until it has heard from them. */
function awaitedCopies(moment: Moment, copies: readonly string[], before: readonly string[]): readonly string[] {
  const isDown = (name: string): boolean => !moment.running.includes(name)
  if (copies.every(isDown)) return copies
  const restarts = (name: string): boolean => isDown(name) || moment.starting.includes(name)
  const cutOff = copies.filter((name) => !restarts(name) && isIsolated(moment, name))
  const isAlone = copies.some(restarts) && copies.every((name) => restarts(name) || cutOff.includes(name))
  return [...before.filter((name) => isDown(name) || isIsolated(moment, name)), ...(isAlone ? cutOff : [])]
}

/** The living nodes and the links that the tester holds up. */
function silenced({paused, busy, throttled, cut}: Moment): string[] {
  return [...paused, ...busy, ...throttled.map((name) => `${name}>`), ...cut.map(([from, to]) => `${from}>${to}`)]
}

export function isIsolated(moment: Moment, name: string): boolean {
  return moment.running.includes(name) && majorityAround(moment, name).length === 0
}

function nodesOf({port, entries}: Route): readonly string[] {
  return port === 'proxy' ? [] : entries
}

function onRoute({moment, route}: Scene, names: readonly string[]): string[] {
  return names.filter((name) => isOnRoute(name, moment, route, names))
}
