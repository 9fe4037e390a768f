/**
 * What the cluster map records about planned stops. stop-duty.ts proposes these entries, and planner/absences.ts acts
 * on them.
 *
 *   `stopping`      The process hands over its masters, and gets no new copies. It still votes and replicates. If all
 *                   data nodes are stopping and keep logs, the entry stops the cluster instead, because no node would
 *                   be left to take the buckets.
 *   `away`          The process has given up its lease and counts as down. Its *absence* lists the buckets that it gets
 *                   back.
 *   `away-ended`    The node has its buckets again, or the wait for it is over.
 *   `cluster-stop`  All running processes stop in place. The in-sync sets stay as they are, so every copy on a disk
 *                   counts at the next start.
 *   `drained`       In a cluster stop: the process owes no reply, and its replicas have all its changes.
 *
 * A refusal is decided when the entry is applied, because two nodes can both pass any earlier check.
 */
import {bucketsWhere, formatBuckets, parseBuckets} from '../../../base/bucket-ranges.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {stampOf} from './stamp.ts'
import {NO_NODE} from './layout.ts'
import {removeCopies} from './member-loss.ts'
import {isAway, isInClusterStop, type Absence, type Member} from './member.ts'
import type {MapEntry} from './entry.ts'
import type {MapState} from './map-state.ts'

export type StopEntry = Extract<MapEntry, {type: 'stopping' | 'away' | 'away-ended' | 'cluster-stop' | 'drained'}>
type Stopping = Extract<StopEntry, {type: 'stopping'}>

/** Returns why the entry is refused, or null. */
export function applyStop(map: MapState, entry: StopEntry): string | null {
  const member = map.member(entry.node)
  if (member?.incarnation !== entry.incarnation) return 'no such member any more'
  if (entry.type === 'away-ended') return endAbsence(map, member, entry.isOverdue)
  if (entry.type === 'drained') {
    if (member.stop !== 'cluster') return 'the cluster does not wait for it'
    member.stop = 'drained'
    return null
  }
  if (isInClusterStop(member)) return 'the cluster is stopping'
  if (entry.type === 'stopping') return beginStop(map, member, entry)
  if (member.isDown) return 'it is down'
  if (entry.type === 'away') return goAway(map, member, entry)
  const problem = clusterStopProblem(map)
  if (problem === null) stopInPlace(map, liveMembers(map), entry.waitMs)
  return problem
}

function beginStop(map: MapState, member: Member, {mode, waitMs, minCopies, voters}: Stopping): string | null {
  if ((member.stop ?? 'none') === mode) return 'it is so already'
  if (mode === 'none') {
    delete member.stop
    return null
  }
  if (member.isDown) return 'it is down'
  const problem = voters ? restartProblem(map, member, voters, minCopies) : null
  if (problem !== null) return problem
  member.stop = mode
  if (mode === 'restart' && !member.isVoterOnly) {
    const copiesFirst = mustCopyFirst(map, member, minCopies)
    member.absence = {...absenceOf(map, member, waitMs), ...(copiesFirst && {copiesFirst})}
    // The member gives its copies away, and only balancing brings them back.
    if (copiesFirst) map.isBalancing = true
  }
  const holders = liveMembers(map).filter(({isVoterOnly}) => !isVoterOnly)
  const stopping = liveMembers(map).filter(({stop}) => stop !== undefined)
  const isLast = holders.length > 0 && holders.every(({stop}) => stop !== undefined)
  if (isLast && clusterStopProblem(map) === null) stopInPlace(map, stopping, waitMs)
  return null
}

function stopInPlace(map: MapState, members: readonly Member[], waitMs: number): void {
  for (const member of members) {
    if (isInClusterStop(member)) continue
    member.stop = 'cluster'
    if (!member.isVoterOnly) member.absence = absenceOf(map, member, member.absence?.waitMs ?? waitMs)
  }
}

function goAway(map: MapState, member: Member, entry: StopEntry): string | null {
  if (member.stop !== 'restart') return 'it does not restart'
  member.isDown = true
  noteDown(map, [member], entry)
  removeCopies(map, member.index, false)
  return null
}

/**
 * Called when members have just gone down, before their copies are removed. A planned stop starts the wait for the
 * member. A failure ends all waits, because copies are scarce now.
 */
export function noteDown(map: MapState, members: readonly Member[], entry: MapEntry): void {
  const hasFailed = ({isVoterOnly, stop, absence}: Member): boolean => !isVoterOnly && !(stop && absence)
  if (members.some(hasFailed)) return endWaits(map)
  for (const member of members) {
    if (member.absence) member.absence = {...absenceOf(map, member, member.absence.waitMs), ...sinceOf(entry)}
  }
}

/** The absence that a restarted member keeps until it has its buckets again. */
export function absenceAfterReturn({absence}: Member, entry: MapEntry): Pick<Member, 'absence'> {
  return absence ? {absence: {...absence, ...sinceOf(entry)}} : {}
}

/** The cluster stops waiting for the nodes that are away, and rebuilds their copies. */
export function endWaits(map: MapState): void {
  for (const member of map.members) if (member && isAway(member) && !member.isRecovering) endAbsence(map, member, true)
}

function endAbsence(map: MapState, member: Member, isOverdue: boolean): string | null {
  if (!member.absence || (member.stop !== undefined && !member.isDown)) return 'the cluster does not wait for it'
  if (member.isDown && !isOverdue) return 'it is not back'
  delete member.absence
  if (isOverdue) map.isBalancing = true
  return null
}

function sinceOf(entry: MapEntry): Pick<Absence, 'since'> {
  return {since: stampOf(entry).time ?? 0}
}

/**
 * Lists the buckets that the member holds now or still has to get back from an earlier restart. `masters` omits those
 * that it leads in place of an absent node, or is handing over.
 */
function absenceOf(map: MapState, {index, absence: earlier}: Member, waitMs: number): Absence {
  const isLent = new Set(map.members.flatMap((other) => (other?.absence ? parseBuckets(other.absence.masters)! : [])))
  const hadCopy = new Set(parseBuckets(earlier?.copies ?? ''))
  const wasMaster = new Set(parseBuckets(earlier?.masters ?? ''))
  const copies = bucketsWhere((bucket) => hadCopy.has(bucket) || map.isInSync(bucket, index))
  const keeps = (one: number): boolean => map.master[one] === index && map.target[one] === NO_NODE && !isLent.has(one)
  const masters = copies.filter((one) => wasMaster.has(one) || keeps(one))
  return {copies: formatBuckets(copies), masters: formatBuckets(masters), waitMs}
}

function liveMembers({members}: MapState): Member[] {
  return members.filter((member): member is Member => member !== null && !member.isDown)
}

/** Returns the reason why stopping all nodes in place would lose data, or null if it is safe. */
export function clusterStopProblem(map: MapState): string | null {
  if (map.syncMode === 'no') return 'the cluster keeps no logs (fsync no)'
  const member = liveMembers(map).find(({hasDataDir, hasBadDisk}) => !hasDataDir || hasBadDisk)
  if (!member) return null
  return `${member.host}:${member.port} ${member.hasBadDisk ? 'cannot write to its disk' : 'has no data dir'}`
}

/** True if the members are the same node, or cores of one supervisor. */
export function stopTogether(a: Member, b: Member): boolean {
  return a.id === b.id || (a.core !== undefined && a.core.of === b.core?.of)
}

/** The members that still run when this one and all other stopping ones have stopped. */
export function remainingWithout(map: MapState, member: Member): Member[] {
  const live = liveMembers(map)
  const restarting = [member, ...live.filter(({stop}) => stop === 'restart')]
  return live.filter((one) => !one.stop && !one.isLeaving && !restarting.some((other) => stopTogether(one, other)))
}

export function hasMajorityWithout(map: MapState, member: Member, voters: readonly string[]): boolean {
  return remainingWithout(map, member).filter(({id}) => voters.includes(id)).length * 2 > voters.length
}

/** The buckets of the member, or of its supervisor's other cores, that would be left with fewer than `count` copies. */
export function shortWithout(map: MapState, member: Member, count: number): number[] {
  const remains = new Set(remainingWithout(map, member).map(({index}) => index))
  const goes = new Set(liveMembers(map).flatMap((other) => (stopTogether(member, other) ? [other.index] : [])))
  const short: number[] = []
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    const copies = map.copies(bucket)
    if (copies.some((index) => goes.has(index)) && copies.filter((index) => remains.has(index)).length < count)
      short.push(bucket)
  }
  return short
}

/** True if writes need every configured copy, and other nodes can hold that many. */
function mustCopyFirst(map: MapState, member: Member, minCopies: number): boolean {
  const holders = remainingWithout(map, member).filter(({index}) => map.isUsable(index))
  return minCopies > 1 && minCopies === map.replicas + 1 && holders.length >= minCopies
}

/**
 * Returns the reason why restarting this member would stop service, or null if it would not. `voters` are the voters at
 * the time of the restart, and `minCopies` is the number of copies that a write needs.
 */
export function restartProblem(
  map: MapState,
  member: Member,
  voters: readonly string[],
  minCopies: number,
): string | null {
  if (!hasMajorityWithout(map, member, voters)) return 'the cluster would lose its majority'
  const count = (buckets: readonly number[]): string =>
    buckets.length === 1 ? '1 bucket' : `${buckets.length} buckets`
  const last = shortWithout(map, member, 1)
  if (last.length > 0) return `it has the last copy of ${count(last)}`
  const short = mustCopyFirst(map, member, minCopies) ? [] : shortWithout(map, member, minCopies)
  return short.length === 0 ? null : `${count(short)} would have fewer replicas than --min-replicas requires`
}
