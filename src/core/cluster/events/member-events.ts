/**
 * The events of an entry that changes the members: nodes that joined, left, died or returned, failovers, and lost
 * buckets. They come from comparing the map before and after the entry, whatever its type. So a process that is
 * replaced before its lease runs out has died as well, though no entry `down` names it.
 */
import {formatAddress} from '../../../base/address.ts'
import {bucketsWhere} from '../../../base/bucket-ranges.ts'
import {NO_NODE} from '../map/layout.ts'
import {CAUSES, wasTooSlow, type Failure, type Stamp} from '../map/stamp.ts'
import {aboutBuckets, aboutNode, countText, durationText, listText} from './wording.ts'
import type {EventFacts} from '../../../base/monitoring/cluster-event.ts'
import type {MapEntry} from '../map/entry.ts'
import type {MapState} from '../map/map-state.ts'
import {isAway, isInClusterStop, type Member} from '../map/member.ts'

export class MemberEvents {
  readonly #map: MapState
  readonly #entry: MapEntry
  readonly #stamp: Stamp
  /** Copies of the members and of the buckets' masters from before the entry. */
  readonly #members: readonly Member[]
  readonly #master: Uint8Array

  /** Must be constructed before the map applies the entry. */
  constructor(map: MapState, entry: MapEntry, stamp: Stamp) {
    this.#map = map
    this.#entry = entry
    this.#stamp = stamp
    this.#members = map.members.flatMap((member) => (member ? [{...member}] : []))
    this.#master = map.master.slice()
  }

  /** Returns the entry's events. Must be called after the map has applied the entry. */
  list(): EventFacts[] {
    const isNew = (member: Member | null): member is Member =>
      member !== null && !this.#members.some(({id}) => id === member.id)
    const joined = this.#map.members.filter(isNew).map((member) => this.#joined(member))
    return [...joined, ...this.#members.flatMap((member) => this.#ofMember(member))]
  }

  #ofMember(before: Member): EventFacts[] {
    const now = this.#map.member(before.id)
    if (now === null) return [this.#left(before), ...this.#ofBuckets(before, {cause: 'removed'})]
    const isReplaced = now.incarnation !== before.incarnation
    const isPlanned = before.stop !== undefined && before.stop !== 'leave'
    if (!isReplaced && !isInClusterStop(before) && isInClusterStop(now)) return [stoppedWithCluster(now)]
    if (!isReplaced && isAway(before) && !isAway(now) && now.isDown) return [overdue(now)]
    if (isPlanned && (isReplaced || now.isDown)) return this.#ofStopped(before, now)
    const hasDied = isReplaced ? !before.isDown || before.isRecovering === true : now.isDown && !before.isDown
    if (!isReplaced && !before.isDown && !now.isDown) return []
    const failure = hasDied ? this.#newFailure(before, isReplaced) : this.#oldFailure(before)
    return [
      ...(hasDied ? [this.#died(before, failure)] : []),
      ...(isReplaced || now.isDown ? this.#ofBuckets(before, failure) : []),
      ...(now.isDown ? [] : [returned(now, isReplaced || before.isRecovering === true, failure)]),
    ]
  }

  /** Returns the events of a process that ended after announcing its stop, which does not count as a failure. */
  #ofStopped(before: Member, now: Member): EventFacts[] {
    const hasGone = before.stop === 'restart' && !before.isDown
    const buckets = this.#ofBuckets(before, {cause: 'stopped'})
    return [
      ...(hasGone ? [this.#wentAway(now)] : []),
      ...buckets.filter(({kind}) => hasGone || kind !== 'failover'),
      ...(now.isDown ? [] : [returned(now, true, this.#oldFailure(before))]),
    ]
  }

  #wentAway(member: Member): EventFacts {
    const waiting = bucketsWhere((bucket) => this.#map.master[bucket] === member.index)
    const wait = member.absence ? `. The cluster waits ${durationText(member.absence.waitMs)} for it` : ''
    const outage = waiting.length === 0 ? '' : `. It has the last copy of ${countText(waiting.length, 'bucket')}`
    const text = `${formatAddress(member)} stopped for a restart${wait}${outage}`
    const buckets = waiting.length > 0 && aboutBuckets(waiting)
    return {kind: 'node-stopped', text, ...aboutNode(member), cause: 'restart', ...buckets}
  }

  #joined(member: Member): EventFacts {
    const role = member.log ? ' as a data-log node' : member.isVoterOnly ? ' as a voter' : ''
    const what = this.#entry.type === 'genesis' ? 'created the cluster' : `joined the cluster${role}`
    return {kind: 'node-joined', text: `${formatAddress(member)} ${what}`, ...aboutNode(member)}
  }

  #left(member: Member): EventFacts {
    const [cause, what] =
      this.#entry.type === 'given-up'
        ? ['given-up', 'was given up in a forced recovery']
        : member.isLeaving && !member.isDown
          ? ['stopped', 'handed over its buckets and left the cluster']
          : ['removed', 'was removed from the cluster']
    const {by} = this.#stamp
    return {kind: 'node-left', text: `${formatAddress(member)} ${what}`, ...aboutNode(member), cause, ...(by && {by})}
  }

  #newFailure({id}: Member, isReplaced: boolean): Failure {
    const silence = this.#stamp.silences?.find(({node}) => node === id)
    const cause = isReplaced ? 'restarted' : silence?.cause
    return {...(cause && {cause}), ...(silence?.ms !== undefined && {durationMs: silence.ms})}
  }

  /**
   * Returns the cause and duration of the outage of a member that was already down, as far as the history still has
   * them.
   */
  #oldFailure({id}: Member): Failure {
    const isEnd = (kind: string): boolean => kind === 'node-down' || kind === 'node-stopped'
    const died = this.#map.history.findLast(({kind, nodeId}) => isEnd(kind) && nodeId === id)
    const {time} = this.#stamp
    if (died?.kind === 'node-stopped' && time !== undefined) return {durationMs: Math.max(0, time - died.time)}
    const cause = died?.cause !== undefined && {cause: died.cause}
    if (died?.durationMs === undefined || time === undefined) return {...cause}
    return {...cause, durationMs: Math.max(0, time - died.time) + died.durationMs}
  }

  #died(member: Member, failure: Failure): EventFacts {
    const {cause, durationMs} = failure
    const why = cause === undefined ? '' : `: ${this.#causeText(failure)}`
    const when = durationMs === undefined ? '' : `. Its last answer came ${durationText(durationMs)} ago`
    const {isDown, isRecovering} = this.#map.member(member.id)!
    const waiting = isDown ? bucketsWhere((bucket) => this.#map.master[bucket] === member.index) : []
    const state = isRecovering ? 'Its new process is recovering' : 'No replica can take over'
    const outage = waiting.length === 0 ? '' : `. ${state} ${countText(waiting.length, 'bucket')}`
    return {
      kind: 'node-down',
      text: `${formatAddress(member)} went down${why}${when}${outage}`,
      ...{...aboutNode(member), ...failure, ...(waiting.length > 0 && aboutBuckets(waiting))},
    }
  }

  #causeText(failure: Failure): string {
    if (wasTooSlow(failure)) return 'it was too slow to renew its lease'
    return CAUSES[failure.cause as keyof typeof CAUSES]
  }

  /** Returns the `failover` and `buckets-lost` events for the buckets that this member was master of. */
  #ofBuckets(member: Member, failure: Failure): EventFacts[] {
    const {master, members} = this.#map
    const taken = bucketsWhere((bucket) => this.#master[bucket] === member.index && master[bucket] !== member.index)
    const promoted = taken.filter((bucket) => members[master[bucket]!]?.isDown === false)
    const lost = taken.filter((bucket) => master[bucket] === NO_NODE)
    const from = formatAddress(member)
    const events: EventFacts[] = []
    if (promoted.length > 0) {
      const indexes = new Set(promoted.map((bucket) => master[bucket]!))
      const to = listText([...indexes].map((index) => formatAddress(members[index]!)))
      const after = failure.durationMs === undefined ? '' : ` after ${durationText(failure.durationMs)}`
      const text = `${countText(promoted.length, 'bucket')} failed over from ${from} to ${to}${after}`
      events.push({kind: 'failover', text, ...aboutNode(member), ...failure, ...aboutBuckets(promoted)})
    }
    if (lost.length > 0) {
      const text = `The cluster lost ${countText(lost.length, 'bucket')}: ${from} had the last copy`
      const cause = this.#map.member(member.id) ? 'restarted' : 'removed'
      events.push({kind: 'buckets-lost', text, ...aboutNode(member), cause, ...aboutBuckets(lost)})
    }
    return events
  }
}

function stoppedWithCluster(member: Member): EventFacts {
  const text = `${formatAddress(member)} stops with the whole cluster, and keeps its copies`
  return {kind: 'node-stopped', text, ...aboutNode(member), cause: 'cluster-stop'}
}

function overdue(member: Member): EventFacts {
  const text = `The cluster no longer waits for ${formatAddress(member)}, and rebuilds its copies on other nodes`
  return {kind: 'node-overdue', text, ...aboutNode(member)}
}

function returned(member: Member, isRestarted: boolean, {durationMs}: Failure): EventFacts {
  const after = durationMs === undefined ? '' : ` after ${durationText(durationMs)}`
  return {
    kind: 'node-returned',
    text: `${formatAddress(member)} ${isRestarted ? 'has restarted and is back' : 'answers again'}${after}`,
    ...aboutNode(member),
    cause: isRestarted ? 'restarted' : 'reconnected',
    ...(durationMs !== undefined && {durationMs}),
  }
}
