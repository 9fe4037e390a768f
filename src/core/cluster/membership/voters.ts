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

/** The fewest voters that can survive a crash. */
const VOTERS_MIN = 3

/**
 * Returns the ids of the members that should vote. If the number of candidates is even, a current voter that is down
 * stays to make it odd, since it may return. A member that is down never becomes a new voter, because that could cost
 * the majority. Of two members, the one with the data votes, because the cluster is useless without it anyway.
 *
 * If one machine restarts and the others have no majority without it, its votes move to them first. `restarting` is a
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
 * Returns the configuration that is one step closer to the wanted voters, or null. A majority of its voters must have
 * been heard recently: a configuration takes effect once it is in the log, and one without a majority blocks the
 * cluster.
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
 * Removes one surplus voter. Voters that are down go first, so that the others can agree on the later steps. Data-log
 * nodes go next, because they exit without handing over their vote. If all nodes stop at once and one of them is left
 * as one of two voters, the last node loses its majority.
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
  // After a restart of all nodes, every member is down for a moment. That says nothing about which of them should vote.
  if (live.length === 0) return [...voters]
  // If all members are leaving, one stays usable: it keeps the buckets and ends as the only voter.
  const staying = live.filter(({isLeaving, index}) => !isLeaving || map.isUsable(index))
  const pool = staying.length > 0 ? staying : live
  const rank = ({id, isVoterOnly}: Member): number =>
    (pool.length === 2 && isVoterOnly ? 2 : 0) + (voters.includes(id) ? 0 : 1)
  const ranked = zoneByZone([...pool].sort((a, b) => rank(a) - rank(b) || a.index - b.index))
  const spare = members.find(({id, isDown, isLeaving}) => isDown && !isLeaving && voters.includes(id))
  if (ranked.length % 2 === 0) {
    // Make the number odd. Two voters survive no crash, whereas a single voter survives the other node's crash.
    if (spare) ranked.push(spare)
    else ranked.pop()
  }
  return withoutMajority(ranked.slice(0, VOTERS_MAX)).map(({id}) => id)
}

/** Orders the members round-robin by zone: the first of each zone, then the second, and so on. The sort is stable. */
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
 * Returns the longest prefix in which no zone has a majority, so that the cluster survives the loss of any zone.
 * Returns the whole list if there is no such prefix.
 */
function withoutMajority(ranked: readonly Member[]): readonly Member[] {
  for (let count = ranked.length; count >= VOTERS_MIN; count -= 2) {
    const zones = ranked.slice(0, count).map(zoneOf)
    const isSafe = zones.every((zone) => zones.filter((other) => other === zone).length * 2 < count)
    if (isSafe) return ranked.slice(0, count)
  }
  return ranked
}
