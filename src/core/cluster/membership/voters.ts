/**
 * Chooses the voters, as a pure function that any leader can call. It picks an odd number of live members that are not
 * leaving, spreads them over the zones, and prefers current voters to new ones.
 */
import {zoneOf} from '../../../base/zone.ts'
import {VOTERS_MAX} from '../../../constants.ts'
import {hasMajorityWithout, stopTogether} from '../map/stops.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {RaftConfig} from '../consensus/types.ts'
import type {Member} from '../map/member.ts'

/** Fewer would survive no crash. */
const VOTERS_MIN = 3

/**
 * If they are even, a present voter that is down makes them odd: it may come back. Who is down never becomes a voter:
 * with it the others might not have a majority any more. Of two the one with the data votes: it could do nothing
 * without the other, and the other is of no use without it.
 *
 * If one machine restarts and the others have no majority without it, its votes move to them first. `restarting`: a
 * member that is about to announce its restart.
 */
export function wantedVoters(map: ClusterMap, voters: readonly string[], restarting?: Member): string[] {
  const members = map.members.filter((member) => member !== null)
  const usual = chooseVoters(map, members, voters)
  const stopping = members.filter((member) => member === restarting || member.stop === 'restart')
  const [first] = stopping
  if (!first || !stopping.every((member) => stopTogether(member, first))) return usual
  const others = members.filter((member) => !stopTogether(member, first))
  const isCalm = others.length > 0 && others.every(({isDown, stop}) => !isDown && !stop)
  return isCalm && !hasMajorityWithout(map, first, usual) ? chooseVoters(map, others, voters) : usual
}

/**
 * The configuration that is one step closer to the wanted voters, or null. A majority of its voters must just have been
 * heard: a configuration counts once it is in the log, and one that cannot agree is the end.
 */
export function nextConfig(map: ClusterMap, config: RaftConfig, isHeard: (id: string) => boolean): RaftConfig | null {
  const {voters, learners} = config
  const wanted = wantedVoters(map, voters)
  const added = wanted.find((id) => !voters.includes(id))
  const next = added !== undefined ? [...voters, added] : withoutOne(map, voters, wanted)
  const members = map.members.filter((member) => member !== null)
  const rest = members.map(({id}) => id).filter((id) => !next.includes(id))
  if (sameIds(next, voters) && sameIds(rest, learners)) return null
  return next.filter(isHeard).length * 2 > next.length ? {voters: next, learners: rest} : null
}

/**
 * Those who are down go first: without them the others can agree on the rest. Then data logs, which end without waiting
 * to be relieved of their vote: if all stop at once, one that was left as one of two voters would take the last node's
 * with it.
 */
function withoutOne(map: ClusterMap, voters: readonly string[], wanted: readonly string[]): string[] {
  const surplus = voters.filter((id) => !wanted.includes(id))
  const isUp = (id: string): boolean => map.member(id)?.isDown === false
  const removed = surplus.find((id) => !isUp(id)) ?? surplus.find((id) => map.member(id)?.log) ?? surplus[0]
  return voters.filter((id) => id !== removed)
}

function sameIds(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id))
}

function chooseVoters(map: ClusterMap, members: readonly Member[], voters: readonly string[]): string[] {
  const live = members.filter(({isDown}) => !isDown)
  // If all are leaving, one of them keeps the buckets to the end, and decides alone when the others are gone.
  const staying = live.filter(({isLeaving, index}) => !isLeaving || map.isUsable(index))
  const pool = staying.length > 0 ? staying : live
  const rank = ({id, isVoterOnly}: Member): number =>
    (pool.length === 2 && isVoterOnly ? 2 : 0) + (voters.includes(id) ? 0 : 1)
  const ranked = zoneByZone([...pool].sort((a, b) => rank(a) - rank(b) || a.index - b.index))
  const spare = members.find(({id, isDown, isLeaving}) => isDown && !isLeaving && voters.includes(id))
  if (ranked.length % 2 === 0) {
    // Two voters would survive no crash at all, one survives that of the other.
    if (spare) ranked.push(spare)
    else ranked.pop()
  }
  return withoutMajority(ranked.slice(0, VOTERS_MAX)).map(({id}) => id)
}

/** The first of each zone, then the second of each, and so on; otherwise in the order in which they came. */
function zoneByZone(members: readonly Member[]): Member[] {
  const counts = new Map<string, number>()
  const placed = members.map((member) => {
    const place = counts.get(zoneOf(member)) ?? 0
    counts.set(zoneOf(member), place + 1)
    return {member, place}
  })
  return placed.sort((a, b) => a.place - b.place).map(({member}) => member)
}

/**
 * As many of the first as leave no zone with a majority, without which nothing could be agreed on; all of them if that
 * cannot be.
 */
function withoutMajority(ranked: readonly Member[]): readonly Member[] {
  for (let count = ranked.length; count >= VOTERS_MIN; count -= 2) {
    const zones = ranked.slice(0, count).map(zoneOf)
    const isSafe = zones.every((zone) => zones.filter((other) => other === zone).length * 2 < count)
    if (isSafe) return ranked.slice(0, count)
  }
  return ranked
}
