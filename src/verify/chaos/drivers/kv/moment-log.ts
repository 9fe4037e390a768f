/** Records each change in what the tester does to nodes and links, and in the newest cluster map. */
import {LEASE_MS_DEFAULT} from '../../../../constants.ts'
import {counted} from '../../../../tools/text/units.ts'
import {pause} from '../../deadline.ts'
import {CHAOS_RECORD_KEPT_MS} from '../../limits.ts'
import {cached} from '../../outages/cached.ts'
import {Stalls, TESTER} from '../../outages/stalls.ts'
import {threadTimes} from '../../thread-times.ts'
import {eventsOf, stateOf} from './kv-states.ts'
import {ReplicaRemovals} from './replica-removals.ts'
import type {ClusterState} from '../../../../tools/cluster/cluster-state.ts'
import type {Moment, Period} from '../../outages/moments.ts'
import type {Complaint} from '../../outages/trouble.ts'
import type {KvCluster} from './kv-cluster.ts'
import type {KvPlace} from './kv-place.ts'

const RECORD_MS = 50
const ASK_MS = 300
/** A node that has read its journal counts as running after this time, so a slow admission excuses no outage. */
const ADMISSION_MS = 3_000

type Range = ClusterState['ranges'][number]

interface RaftIds {
  readonly leader: string | null
  readonly voters: readonly string[]
}

export class MomentLog {
  /** Oldest first. */
  readonly moments: Moment[] = []
  readonly stalls = new Stalls()
  /** The copies and voters that the cluster has lost, until the driver takes them. */
  readonly drops: Complaint[] = []
  readonly #cluster: KvCluster
  readonly #now: () => number
  /** By starting node: since when it has answered without LOADING. */
  readonly #loadedMs = new Map<string, number>()
  readonly #removalsOf = cached((name: string) => new ReplicaRemovals(this.#cluster.processes.logFile(name)))
  #leaderHeardMs = -Infinity
  #revision = -1
  #term = -1
  #raft: RaftIds = {leader: null, voters: []}
  #copiesOf: Moment['copiesOf'] = () => []
  #receivers: readonly string[] = []
  /** The first bucket of each range in the newest map. */
  #firstBuckets: readonly number[] = []
  /** When the tester asked for the newest map that it has, and the ids of the members that are up in that map. */
  #mapSeen = {atMs: 0, up: new Set<string>()}
  #lastEventId = 0
  #last = {atMs: 0, text: ''}

  constructor(cluster: KvCluster, now: () => number) {
    this.#cluster = cluster
    this.#now = now
  }

  /** The log runs until the cluster ends. Each node is asked separately, so that a silent one delays no other. */
  async start(): Promise<void> {
    await Promise.all(this.#cluster.places.map((place) => this.#ask(place)))
    for (const place of this.#cluster.places) void this.#repeat(ASK_MS, () => this.#ask(place))
    void this.#repeat(RECORD_MS, () => this.#record())
  }

  async #repeat(everyMs: number, step: () => Promise<void> | void): Promise<void> {
    for (; !this.#cluster.signal.aborted; await pause(everyMs)) await step()
  }

  async #ask(place: KvPlace): Promise<void> {
    // The answer costs a node some milliseconds, and no follower knows more than its leader.
    const isLeader = place.nodeId === this.#raft.leader
    if (!isLeader && place.state !== 'starting' && this.#now() - this.#leaderHeardMs < 2 * ASK_MS)
      return void this.#loadedMs.delete(place.name)
    const askedMs = this.#now()
    const state = place.pid !== null && place.state !== 'paused' ? await stateOf(place).catch(() => null) : null
    if (isLeader) this.#leaderHeardMs = state?.leader === place.nodeId ? this.#now() : -Infinity
    if (place.state !== 'starting' || !state) this.#loadedMs.delete(place.name)
    else if (!this.#loadedMs.has(place.name)) this.#loadedMs.set(place.name, this.#now())
    if (!state?.isAdmitted || place.state === 'starting' || state.revision < this.#revision) return
    const isNew = state.revision > this.#revision
    const before = this.#copiesOf
    this.#learn(state, place)
    // Date the removals first: they need the time of the previous map, which `#dateLosses` overwrites.
    if (isNew) this.#noteLostCopies(before, state, this.#dateRemovals())
    void this.#dateLosses(state, place, askedMs)
  }

  /**
   * A master may remove a replica whose node is still up. The master's log has the true time of that. Returns these
   * times, by the names of the replica and the master.
   */
  #dateRemovals(): Map<string, number> {
    const endedMs = this.#now()
    const startTime = Date.now() - endedMs
    const times = new Map<string, number>()
    for (const {name: master} of this.#cluster.places) {
      for (const {time, peer} of this.#removalsOf(master).since(startTime + this.#mapSeen.atMs)) {
        const replica = this.#cluster.placeOf(peer)
        if (!replica) continue
        dateLoss(this.moments, replica.name, {beganMs: time - startTime, endedMs}, this.#copiesOf, master)
        times.set(`${replica.name} ${master}`, time - startTime)
      }
    }
    return times
  }

  /** The tester sees a new map up to ASK_MS late. The cluster's history has the true time of a node's loss. */
  async #dateLosses({members}: ClusterState, from: KvPlace, askedMs: number): Promise<void> {
    const [before, copiesOf] = [this.#mapSeen, this.#copiesOf]
    this.#mapSeen = {atMs: askedMs, up: new Set(members.flatMap(({id, isDown}) => (isDown ? [] : id)))}
    const lost = members.filter(({id, isDown}) => isDown && before.up.has(id))
    if (lost.length === 0) return
    const endedMs = this.#now()
    const events = await eventsOf(from, this.#lastEventId).catch(() => [])
    for (const {id} of lost) {
      const event = events.findLast(({nodeId, kind}) => nodeId === id && ['node-down', 'node-stopped'].includes(kind))
      const place = this.#cluster.placeOf(id)
      if (!event || !place) continue
      this.#lastEventId = Math.max(this.#lastEventId, event.id)
      // An event has the time of its proposal, which may be long before the cluster agreed to it.
      const beganMs = Math.max(before.atMs, event.time - Date.now() + this.#now())
      dateLoss(this.moments, place.name, {beganMs, endedMs}, copiesOf)
    }
  }

  #learn(state: ClusterState, from: KvPlace): void {
    const {revision, term, leader, members, ranges, moves} = state
    const nameOf = (id: string | null): string => this.#cluster.placeOf(id)?.name ?? ''
    const names = new Map(members.map(({slot, id}) => [slot, nameOf(id)]))
    this.#revision = revision
    const copiesIn = cached((range: Range | null) =>
      (range ? [range[2], ...range[3]] : []).flatMap((slot) => names.get(slot) ?? []),
    )
    this.#copiesOf = (bucket) => copiesIn(rangeOf(ranges, bucket))
    this.#receivers = [...new Set(moves.map(({to}) => nameOf(to)))].filter(Boolean).sort()
    // The voters change without a new revision, and a follower may know older ones.
    if (term < this.#term || (term === this.#term && leader !== from.nodeId)) return
    this.#term = term
    const voters = members.filter(({isVoter}) => isVoter).map(({id}) => id)
    if (voters.length < this.#raft.voters.length)
      this.#noteDrop(`the cluster is left with ${counted(voters.length, 'voter')}`, voters.map(nameOf), null, 0)
    this.#raft = {leader, voters}
  }

  #noteLostCopies(before: Moment['copiesOf'], state: ClusterState, removedMs: ReadonlyMap<string, number>): void {
    const firstBuckets = state.ranges.map(([first]) => first)
    const buckets = new Set([...this.#firstBuckets, ...firstBuckets])
    this.#firstBuckets = firstBuckets
    const nowMs = this.#now()
    for (const {bucket, lost, master} of lostCopies(buckets, before, this.#copiesOf, state.wantedCopies)) {
      const agoMs = nowMs - (removedMs.get(`${lost} ${master}`) ?? nowMs)
      this.#noteDrop(`the cluster map no longer has the copy on ${lost}`, [lost, master], bucket, agoMs)
    }
  }

  #noteDrop(text: string, names: readonly string[], bucket: number | null, agoMs: number): void {
    const addresses = names.flatMap((name) => this.#cluster.places.find((place) => place.name === name)?.address ?? [])
    this.drops.push({kind: 'drop', commands: [], text, addresses, bucket, waitedMs: 0, agoMs})
  }

  #record(): void {
    const nowMs = this.#now()
    const {places, proxies} = this.#cluster
    const waits = new Map<string, number>()
    for (const {name, pid, state} of [{name: TESTER, pid: process.pid, state: 'up'}, ...places, ...proxies]) {
      const times = pid === null || state === 'paused' ? null : threadTimes(pid)
      if (times) waits.set(name, times.waitedMs)
    }
    this.stalls.look(nowMs, waits)
    const fromMap = {...raftOf(this.#cluster, this.#raft), receivers: this.#receivers, copiesOf: this.#copiesOf}
    const moment = {...faultsOf(this.#cluster, this.#loadedMs, nowMs), ...fromMap}
    const text = JSON.stringify([moment, this.#revision])
    // The change happened at some time since the last look. A longer time than a lease is a stall, and excuses nothing.
    const atMs = Math.max(this.#last.atMs, nowMs - LEASE_MS_DEFAULT, this.moments.at(-1)?.atMs ?? 0)
    if (text !== this.#last.text) this.moments.push({atMs, ...moment})
    this.#last = {atMs: nowMs, text}
    while ((this.moments[1]?.atMs ?? nowMs) < nowMs - CHAOS_RECORD_KEPT_MS) this.moments.shift()
  }
}

/**
 * Corrects the record for the period between a node's loss and the tester's look at the map, which found `later`. Only
 * that node's copies are removed, and with `master` only those of that master's buckets. Other changes of the map keep
 * the time of the look.
 */
export function dateLoss(
  moments: Moment[],
  name: string,
  {beganMs, endedMs}: Period,
  later: Moment['copiesOf'],
  master?: string,
): void {
  const first = moments.findLastIndex(({atMs}) => atMs <= beganMs) + 1
  if (first === 0 || beganMs >= endedMs) return
  moments.splice(first, 0, {...moments[first - 1]!, atMs: beganMs})
  const without = cached((copies: readonly string[]) => copies.filter((other) => other !== name))
  const isLost = (copies: readonly string[]): boolean =>
    !copies.includes(name) && (master === undefined || copies[0] === master)
  for (let i = first; i < moments.length && moments[i]!.atMs < endedMs; i++) {
    const {copiesOf} = moments[i]!
    moments[i] = {
      ...moments[i]!,
      copiesOf: (bucket) => (isLost(later(bucket)) ? without(copiesOf(bucket)) : copiesOf(bucket)),
    }
  }
}

/**
 * The copies whose loss has left a bucket with fewer than it should have: one bucket for each pair of lost copy and
 * master. A move takes a copy away only after it has added another. A copy without a name is one that the tester wiped.
 */
export function lostCopies(
  buckets: Iterable<number>,
  before: Moment['copiesOf'],
  after: Moment['copiesOf'],
  wantedCopies: number,
): {bucket: number; lost: string; master: string}[] {
  const found = new Map<string, {bucket: number; lost: string; master: string}>()
  for (const bucket of buckets) {
    const [had, has] = [before(bucket), after(bucket)]
    if (has.length >= Math.min(had.length, wantedCopies) || had.includes('')) continue
    for (const lost of had) if (!has.includes(lost)) found.set(`${lost} ${had[0]}`, {bucket, lost, master: had[0]!})
  }
  return [...found.values()]
}

/** A node whose disk the tester has emptied has no name any more: the process in its place cannot vote for it. */
export function raftOf(
  cluster: Pick<KvCluster, 'placeOf'>,
  {leader, voters}: RaftIds,
): Pick<Moment, 'leader' | 'voters'> {
  const nameOf = (id: string | null): string => {
    const place = cluster.placeOf(id)
    return place && !place.isWiped ? place.name : ''
  }
  return {leader: nameOf(leader), voters: voters.map(nameOf)}
}

/** The part of a moment that the tester knows without asking a node. */
export function faultsOf(
  {places, network, fsync}: Pick<KvCluster, 'places' | 'network' | 'fsync'>,
  loadedMs: ReadonlyMap<string, number>,
  nowMs: number,
): Omit<Moment, 'atMs' | 'leader' | 'voters' | 'receivers' | 'copiesOf'> {
  const names = (isSo: (place: KvPlace) => boolean): string[] => places.filter(isSo).map(({name}) => name)
  return {
    running: names(({name, state, isKilled}) =>
      state === 'starting'
        ? nowMs - (loadedMs.get(name) ?? nowMs) > ADMISSION_MS
        : state !== 'off' && state !== 'down' && !isKilled,
    ),
    starting: names(({state}) => state === 'starting'),
    stopping: names(({state}) => state === 'stopping'),
    killed: names(({isKilled}) => isKilled),
    paused: names(({state, isOccupied}) => state === 'paused' && !isOccupied),
    busy: names(({isOccupied}) => isOccupied),
    full: names(({isDiskFull}) => isDiskFull),
    syncsAlways: fsync === 'always',
    throttled: network.throttledNames(),
    cut: network.heldLinks(),
    delays: network.delayedLinks(),
  }
}

/** A binary search, because each failed request looks its bucket up in every moment. */
function rangeOf(ranges: readonly Range[], bucket: number): Range | null {
  for (let [low, high] = [0, ranges.length - 1]; low <= high;) {
    const middle = (low + high) >> 1
    const [first, last] = ranges[middle]!
    if (bucket < first) high = middle - 1
    else if (bucket > last) low = middle + 1
    else return ranges[middle]!
  }
  return null
}
