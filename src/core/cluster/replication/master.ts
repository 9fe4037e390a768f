/**
 * The master's side of replication: the states of each bucket whose master, by the cluster map, is this node.
 *
 *   map: master = us, new epoch --> WAITING: ask the other in-sync copies whether they are at our position (rule R5)
 *        all agreed, or were removed from the map --> SERVING
 *   map: syncing = peer --> the copier sends it a copy; caught up --> counted from now on (R4), and proposed as in-sync
 *   map: target = peer, in sync --> HANDING: park, drain, propose the move; decided --> MOVED, or SERVING again
 *   a replica lags, refuses or differs --> proposed as out-of-sync; counted until the map has removed it (R3)
 *   map: master = another, or a peer knows a newer epoch --> resign at once
 *
 * The peers that hold up replies are always at least those of the committed map: a peer that is being added counts
 * before it is proposed, one that is being removed counts until the removal is committed.
 *
 * A new replica is proposed only when it has executed everything sent so far. Changes that were acknowledged without
 * it, during its snapshot, may still be on their way to it. A replica that differs from a new master is copied from
 * scratch, not reconciled record by record. With one replica that never happens at a failover.
 */
import {bucketsWhere, formatBuckets} from '../../../base/bucket-ranges.ts'
import {
  ACK_TIMEOUT_MS,
  BUCKET_COUNT,
  CLOCK_DRIFT,
  FAILURE_TIMEOUT_MS,
  LEASE_MS_MAX,
  PROPOSAL_RETRY_MS,
} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from '../map/cluster-map.ts'
import {Weigher} from '../planner/weigher.ts'
import {MESSAGE_SERVING, REFUSED_GAP, encodeEpochs} from '../peer/message.ts'
import {CatchUp} from './catch-up.ts'
import {Copier} from './copier.ts'
import {LogFeeds} from './log-feeds.ts'
import {Proposals} from './proposals.ts'
import {askIfSame} from './position-check.ts'
import {ROLE_FOREIGN, ROLE_HANDING, ROLE_SERVING, ROLE_WAITING} from './roles.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Stalls} from '../peer/stalls.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Link} from '../peer/link.ts'
import type {MapEntry} from '../map/entry.ts'
import type {BucketEpoch, Position, Verdict} from '../peer/message.ts'
import type {Gate} from './gate.ts'
import type {Replica} from './replica.ts'
import type {ReplicaSets} from './replica-sets.ts'
import type {Wish} from './proposals.ts'
import type {Roles} from './roles.ts'
import type {Member} from '../map/member.ts'
import type {ParkedWork} from '../clients.ts'

/**
 * A busy replica is removed at most this much later than a silent one. The extra time is short, because writes wait for
 * the replica.
 */
const BUSY_REPLICA_MS_MAX = 2_000
/** A handoff that is not committed within this time is withdrawn. */
const HANDOFF_TIMEOUT_MS = 500
/**
 * The source of a handoff keeps parked requests until the target serves, but no longer than this. A target that has not
 * heard of the move would redirect them back, so the source waits for as long as a healthy node may be silent.
 */
const HANDOFF_SERVING_MS = FAILURE_TIMEOUT_MS
/** The most buckets that one master hands over at the same time. */
const HANDOFF_BUCKETS_MAX = 256
/** A node waits this long after its previous handoff before it hands over its last bucket. */
export const HANDOFF_LAST_MS = 300

/** The parts of this node that `Master` uses. */
export interface MasterContext {
  readonly effects: Effects
  readonly parking: ParkedWork
  readonly roles: Roles
  readonly replica: Replica
  readonly sets: ReplicaSets
  readonly gate: Gate
  readonly stalls: Stalls
  readonly search: {mayHandOver(peer: Member): boolean}
  readonly selfId: string
  readonly incarnation: string
  map(): ClusterMap
  selfIndex(): number
  linkOf(index: number): Link | null
  appliedIndex(): number
  now(): number
  propose(entry: MapEntry): void
  requestWork(): void
  /** Called when this node has just stopped being the bucket's master. */
  resigned(bucket: number): void
}

/** The state of a bucket that is not served until its replicas (`pending`) confirm the master's position (R5). */
interface Agreement {
  readonly pending: Set<number>
  /** The replicas that reported a different position. Their answer proves that they know the new epoch. */
  readonly different: Set<number>
  /** The previous master, which is notified when this node starts serving. */
  readonly previous: number
  /** The earliest time to serve. A replica that was removed without answering may hold a lease until then. */
  readyAt: number
  /** When AGREE was last sent to the replicas. */
  askedAt: number
}

interface Handing {
  readonly to: number
  readonly since: number
}

export class Master {
  readonly #c: MasterContext
  /** The epoch in which this node is master of each bucket, or 0 if it is not the master. */
  readonly masterEpoch = new Uint32Array(BUCKET_COUNT)
  /** For each bucket, the last applied Raft index when this node became its master. */
  readonly promotedAt = new Float64Array(BUCKET_COUNT)
  /** For each bucket, the new replica that replies already wait for although it is not in the in-sync set yet. */
  readonly #adding = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  /** For each bucket, the cluster map's assignment under which the replica in `#adding` was copied. */
  readonly #addingBy = new Float64Array(BUCKET_COUNT)
  readonly #agreements = new Map<number, Agreement>()
  readonly #handing = new Map<number, Handing>()
  /** Buckets that were handed over, each with a deadline. Their requests stay parked until the new master serves. */
  readonly #departed = new Map<number, number>()
  /** When this node last handed over a bucket. */
  #departedAt = Number.NEGATIVE_INFINITY
  /** The buckets whose handoff can begin, because the target is in sync. */
  readonly #targeted = new Set<number>()
  readonly copier: Copier
  readonly #catchUp: CatchUp
  /** The streams to the data-log nodes. */
  readonly logs: LogFeeds
  readonly proposals: Proposals
  readonly weigher: Weigher
  #asks = new Map<number, Position[]>()
  #notices = new Map<number, BucketEpoch[]>()
  /** The last known master of each bucket. */
  readonly #previous = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  /** By member index, when this node last proposed to remove that lagging peer. */
  readonly #gaveUpAt = new Map<number, number>()
  /** Injected bugs. */
  skipsAgreement = false
  servesAfterHandoff = false
  shrinksEarly = false

  constructor(context: MasterContext) {
    this.#c = context
    const {effects, sets, replica, selfId, incarnation} = context
    this.#catchUp = new CatchUp(effects, sets, replica.history)
    this.copier = new Copier(effects, sets, {
      linkOf: (index) => context.linkOf(index),
      epochOf: (bucket) => this.masterEpoch[bucket]!,
      appliedIndex: () => context.appliedIndex(),
      updatePeers: (bucket) => this.#updatePeers(bucket),
      assignmentOf: (bucket) => context.map().assignment[bucket]!,
      count: (bucket, index, assignment) => this.#count(bucket, index, assignment),
      inStep: (bucket, index, assignment) => this.#inStep(bucket, index, assignment),
      pastOf: (bucket) => (context.map().syncMode === 'no' ? [] : replica.history.ends(bucket)),
      catchUp: (index) => (this.#catchUp.isFor(context.map(), index) ? this.#catchUp : null),
      requestWork: () => context.requestWork(),
      activity: () => context.gate.sealCount + replica.messageCount,
      now: () => context.now(),
    })
    this.logs = new LogFeeds({
      ...context,
      masterEpoch: this.masterEpoch,
      updatePeers: (bucket) => this.#updatePeers(bucket),
    })
    this.weigher = new Weigher({...context, masterEpoch: this.masterEpoch})
    this.proposals = new Proposals({
      epochs: this.masterEpoch,
      assignmentOf: (bucket) => this.#addingBy[bucket]!,
      selfId,
      incarnation,
      idOf: (index) => context.map().members[index]?.id ?? null,
      propose: (entry) => context.propose(entry),
    })
  }

  /** Called when a bucket changes in the cluster map and this node is its master. `kind` is the Raft entry's type. */
  lead(bucket: number, kind: MapEntry['type'] | 'snapshot'): void {
    const map = this.#c.map()
    const epoch = map.epoch[bucket]!
    this.proposals.settle(
      bucket,
      (kind, index) => this.masterEpoch[bucket] === epoch && this.#isOpen(kind, bucket, index),
    )
    if (this.masterEpoch[bucket] !== epoch) this.#become(bucket, epoch)
    else this.#follow(bucket, kind)
    const target = map.target[bucket]!
    if (target !== NO_NODE && map.isInSync(bucket, target)) this.#targeted.add(bucket)
    else this.#targeted.delete(bucket)
  }

  /** True if the proposed change is still needed, because the cluster map does not show it yet. */
  #isOpen(kind: Wish, bucket: number, index: number): boolean {
    const map = this.#c.map()
    if (kind === 'in-sync') return this.#isAdding(bucket, index)
    if (kind === 'out-of-sync') return map.isInSync(bucket, index)
    return map.target[bucket] === index
  }

  /** True if the peer is being added as a replica under the cluster map's current assignment, not an earlier one. */
  #isAdding(bucket: number, index: number): boolean {
    const {syncing, assignment} = this.#c.map()
    if (this.#adding[bucket] !== index || syncing[bucket] !== index) return false
    return this.#addingBy[bucket] === assignment[bucket]
  }

  /** Stops being the bucket's master, because the cluster map names another node or a peer reported a newer epoch. */
  resign(bucket: number, isHandedOver: boolean): void {
    if (this.masterEpoch[bucket] === 0) return
    const {sets, gate, effects, parking} = this.#c
    parking.abandon(bucket)
    gate.fail(bucket, sets.isClean(bucket, effects.ticketOf[bucket]!))
    effects.ticketOf[bucket] = 0
    this.masterEpoch[bucket] = 0
    this.#adding[bucket] = NO_NODE
    this.#agreements.delete(bucket)
    this.#targeted.delete(bucket)
    this.copier.cancel(bucket)
    this.logs.resign(bucket)
    this.proposals.settle(bucket, () => false)
    sets.release(bucket)
    this.#c.resigned(bucket)
    const wasHanding = this.#handing.delete(bucket)
    if (wasHanding && isHandedOver) {
      this.#departedAt = this.#c.now()
      this.#departed.set(bucket, this.#departedAt + HANDOFF_SERVING_MS)
    }
  }

  /** True while requests for a bucket that was handed over wait for its new master. */
  isDeparted(bucket: number): boolean {
    return this.#departed.has(bucket)
  }

  /** Called when the new master serves these buckets. Redirects their parked requests to it. */
  serving(lines: readonly BucketEpoch[]): void {
    for (const {bucket} of lines) this.#leave(bucket)
  }

  /** Handles a peer's answers to AGREE, which asked whether it is at our position. */
  agreed(index: number, verdicts: readonly Verdict[]): void {
    if (this.logs.isLog(index)) return this.logs.agreed(index, verdicts)
    for (const {bucket, epoch, code} of verdicts) {
      const agreement = this.#agreements.get(bucket)
      if (!agreement || this.masterEpoch[bucket] !== epoch) continue
      if (code === 1) agreement.pending.delete(index)
      else {
        // The replica is at another position. Remove it from the in-sync set; it is then copied again.
        agreement.different.add(index)
        this.proposals.want('out-of-sync', bucket, index)
      }
      this.#tryReady(bucket)
    }
  }

  /** Handles a peer's refusal of our records. Returns the buckets for which the peer knows a newer epoch. */
  refused(index: number, verdicts: readonly Verdict[]): BucketEpoch[] {
    const newer: BucketEpoch[] = []
    for (const {bucket, epoch, code} of verdicts) {
      const masterEpoch = this.masterEpoch[bucket]!
      if (masterEpoch === 0) continue
      if (code !== REFUSED_GAP && epoch > masterEpoch) newer.push({bucket, epoch})
      else if (code === REFUSED_GAP && this.logs.isLog(index)) this.logs.refused(index, bucket)
      else if (code === REFUSED_GAP) this.#lostCopy(bucket, index)
    }
    return newer
  }

  /**
   * Called when all data in flight to this peer is lost. Restarts its copies and proposes to remove it from the in-sync
   * sets.
   */
  linkBroken(index: number): void {
    this.copier.restart(index)
    const map = this.#c.map()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (this.masterEpoch[bucket] !== 0 && map.isInSync(bucket, index))
        this.proposals.want('out-of-sync', bucket, index)
    }
  }

  /** True if the peer is neither in sync nor being added in any bucket of this master. */
  isFreeOf(index: number): boolean {
    const map = this.#c.map()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (this.masterEpoch[bucket] !== 0 && (map.isInSync(bucket, index) || this.#adding[bucket] === index))
        return false
    }
    return true
  }

  /** Advances copies, handoffs, agreements and proposals that were waiting for acknowledgements or for a deadline. */
  pump(now: number): void {
    this.copier.progress()
    if (!this.copier.isBusy) this.#c.sets.backlog?.rest()
    this.logs.pump()
    this.#pumpHandoffs(now)
    for (const [bucket, until] of this.#departed) if (now >= until) this.#leave(bucket)
    for (const bucket of this.#agreements.keys()) this.#tryReady(bucket)
    this.proposals.pump(now)
    this.#sendLines()
  }

  /** Proposes to remove peers whose acknowledgements are overdue, and repeats unanswered AGREE messages. */
  tick(now: number): void {
    this.weigher.tick(now)
    const map = this.#c.map()
    for (const [bucket, agreement] of this.#agreements) {
      if (now - agreement.askedAt >= ACK_TIMEOUT_MS) this.#askAgain(bucket, agreement, now)
    }
    for (const member of map.members) {
      if (!member || member.index === this.#c.selfIndex()) continue
      const link = this.#c.linkOf(member.index)
      if (link && !this.logs.isLog(member.index) && this.#isTooBusy(link, now)) this.#giveUpOn(member.index)
      if (!link || this.#isExcused(link, now)) continue
      if (this.logs.isLog(member.index)) this.logs.tick(member.index, link, now)
      else if (link.isBroken && this.isFreeOf(member.index)) {
        link.restart()
        for (const bucket of this.copier.restart(member.index)) this.#updatePeers(bucket)
      } else if (link.isBroken || link.lateness(now) > ACK_TIMEOUT_MS || this.#isMute(member))
        this.#giveUpOn(member.index)
    }
  }

  /** True if the peer's acknowledgement is late only because this node was stalled, or the peer is busy. */
  #isExcused(link: Link, now: number): boolean {
    const lateness = link.lateness(now)
    if (link.isBroken || lateness <= ACK_TIMEOUT_MS) return false
    const {stalls} = this.#c
    return stalls.aliveAt(link.incarnation, now - lateness, BUSY_REPLICA_MS_MAX) >= stalls.ago(ACK_TIMEOUT_MS, now)
  }

  /** The wait for a busy replica counts from the start of its stall, also if the first write for it comes later. */
  #isTooBusy(link: Link, now: number): boolean {
    return link.lateness(now) > 0 && this.#c.stalls.isBusyFor(link, ACK_TIMEOUT_MS + BUSY_REPLICA_MS_MAX, now)
  }

  /**
   * True if the peer cannot acknowledge anything until its disk works again, so waiting for the timeout is pointless.
   */
  #isMute({hasBadDisk}: Member): boolean {
    return hasBadDisk === true && this.#c.map().syncMode === 'always'
  }

  get waitingCount(): number {
    return this.#agreements.size + this.#handing.size
  }

  #become(bucket: number, epoch: number): void {
    const {roles, replica, effects} = this.#c
    const map = this.#c.map()
    const self = this.#c.selfIndex()
    const isOurs = this.masterEpoch[bucket] !== 0
    if (isOurs) this.resign(bucket, false)
    this.masterEpoch[bucket] = epoch
    this.promotedAt[bucket] = this.#c.appliedIndex()
    if (!replica.claim(bucket)) {
      // There is no complete local copy, and the bucket must not be served empty (R8). Only a bug or a damaged map
      // leads here.
      roles.set(bucket, ROLE_WAITING, this.#c.now())
      return
    }
    const position = replica.position(bucket, epoch)
    const pending = new Set<number>()
    for (const index of this.#others(bucket)) pending.add(index)
    const previous = this.#previous[bucket]!
    this.#previous[bucket] = self
    replica.history.goOn(bucket, epoch)
    replica.journal?.hold(bucket, true)
    this.logs.becameMaster(position)
    this.#updatePeers(bucket)
    effects.unsettle(bucket)
    if (map.syncing[bucket] !== NO_NODE) this.copier.start(bucket, map.syncing[bucket]!)
    roles.set(bucket, ROLE_WAITING, this.#c.now())
    this.#agreements.set(bucket, {...this.#newAgreement(previous), pending: this.skipsAgreement ? new Set() : pending})
    for (const index of pending) push(this.#asks, index, position)
    this.#tryReady(bucket)
  }

  /** Repeats AGREE to replicas that keep up but have not answered. Their answer is lost if their stream to us broke. */
  #askAgain(bucket: number, agreement: Agreement, now: number): void {
    agreement.askedAt = now
    const position = this.#c.replica.position(bucket, this.masterEpoch[bucket]!)
    for (const index of agreement.pending) {
      const lateness = this.#c.linkOf(index)?.lateness(now) ?? ACK_TIMEOUT_MS
      if (lateness < ACK_TIMEOUT_MS && !agreement.different.has(index)) push(this.#asks, index, position)
    }
  }

  /** Called when a member joins, leaves or changes its state. */
  membersChanged(): void {
    this.#catchUp.membersChanged(this.#c.map())
    this.logs.membersChanged()
  }

  /** Recomputes the receivers of every bucket, after the journal or a backup starts or stops needing records. */
  peersChanged(): void {
    this.logs.keepBacklog()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (this.masterEpoch[bucket] !== 0) this.#updatePeers(bucket)
  }

  /** Records the bucket's current master, so that this node can notify it after taking over. */
  noteMaster(bucket: number, index: number): void {
    this.#previous[bucket] = index
  }

  #follow(bucket: number, kind: MapEntry['type'] | 'snapshot'): void {
    const map = this.#c.map()
    const agreement = this.#agreements.get(bucket)
    if (agreement) this.#pruneAgreement(bucket, agreement, kind)
    const syncing = map.syncing[bucket]!
    const isAdding = syncing !== NO_NODE && this.#isAdding(bucket, syncing)
    if (!isAdding) this.#adding[bucket] = NO_NODE
    if (syncing === NO_NODE) this.copier.cancel(bucket)
    else if (!isAdding && !this.copier.isCopying(bucket, syncing))
      this.copier.start(bucket, syncing, !agreement && this.#wasReplica(bucket, kind))
    this.#updatePeers(bucket)
    const handing = this.#handing.get(bucket)
    if (handing && map.target[bucket] !== handing.to) {
      this.#handing.delete(bucket)
      if (!this.#agreements.has(bucket)) this.#c.roles.set(bucket, ROLE_SERVING, this.#c.now())
    }
    this.#tryReady(bucket)
  }

  /**
   * True if the peer that is to get a copy was in sync until this Raft entry (member-loss.ts). Its stream then has all
   * records of the bucket.
   */
  #wasReplica(bucket: number, kind: MapEntry['type'] | 'snapshot'): boolean {
    const {assignment, revision} = this.#c.map()
    return (kind === 'down' || kind === 'out-of-sync') && assignment[bucket] === revision
  }

  /** Stops waiting for the agreement of replicas that have left the in-sync set. */
  #pruneAgreement(bucket: number, agreement: Agreement, kind: MapEntry['type'] | 'snapshot'): void {
    const map = this.#c.map()
    for (const index of [...agreement.pending]) {
      if (map.isInSync(bucket, index)) continue
      agreement.pending.delete(index)
      // After `down` the leader has waited out the replica's lease, and after `away` the replica has given it up.
      // Otherwise a replica that does not know the new epoch may still answer reads, so wait for its lease to end.
      if (kind !== 'down' && kind !== 'away' && !agreement.different.has(index)) {
        agreement.readyAt = this.#c.now() + LEASE_MS_MAX * (1 + 2 * CLOCK_DRIFT)
      }
    }
  }

  #newAgreement(previous: number): Agreement {
    return {pending: new Set(), different: new Set(), previous, readyAt: 0, askedAt: this.#c.now()}
  }

  #tryReady(bucket: number): void {
    const agreement = this.#agreements.get(bucket)
    if (!agreement || agreement.pending.size > 0 || this.#c.now() < agreement.readyAt) return
    if (this.#c.replica.isApplying(bucket)) return
    this.#agreements.delete(bucket)
    this.#c.sets.doubt(bucket, false)
    this.#c.roles.set(bucket, this.#handing.has(bucket) ? ROLE_HANDING : ROLE_SERVING, this.#c.now())
    const epoch = this.masterEpoch[bucket]!
    const {previous} = agreement
    if (previous !== NO_NODE && previous !== this.#c.selfIndex()) push(this.#notices, previous, {bucket, epoch})
  }

  #updatePeers(bucket: number): void {
    const required = this.#others(bucket)
    const adding = this.#adding[bucket]!
    if (adding !== NO_NODE && !required.includes(adding)) required.push(adding)
    const receiver = this.copier.receiver(bucket)
    const receiving = receiver < 0 || required.includes(receiver) ? [] : [receiver]
    this.logs.addTo(bucket, required, receiving)
    this.#c.sets.assign(bucket, required, receiving)
  }

  #others(bucket: number): number[] {
    const {inSync} = this.#c.map()
    const self = this.#c.selfIndex()
    const others: number[] = []
    for (let i = bucket * COPIES_MAX; i < (bucket + 1) * COPIES_MAX && inSync[i] !== NO_NODE; i++) {
      if (inSync[i] === self) continue
      if (this.shrinksEarly && this.proposals.isWanted('out-of-sync', bucket, inSync[i]!)) continue
      others.push(inSync[i]!)
    }
    return others
  }

  #count(bucket: number, index: number, assignment: number): void {
    const map = this.#c.map()
    if (map.syncing[bucket] !== index || map.assignment[bucket] !== assignment) return
    this.#adding[bucket] = index
    this.#addingBy[bucket] = assignment
    this.#updatePeers(bucket)
  }

  #inStep(bucket: number, index: number, assignment: number): void {
    if (this.#isAdding(bucket, index) && this.#addingBy[bucket] === assignment)
      this.proposals.want('in-sync', bucket, index)
  }

  /** Handles a peer's report that its copy of the bucket has a gap. */
  #lostCopy(bucket: number, index: number): void {
    const map = this.#c.map()
    if (map.isInSync(bucket, index)) {
      // The replica acknowledges packets without applying them. Delay replies until it has left the in-sync set. The
      // other replicas have all the records.
      this.#c.sets.doubt(bucket, true)
      const agreement = this.#agreements.get(bucket) ?? this.#newAgreement(NO_NODE)
      agreement.pending.add(index)
      agreement.different.add(index)
      this.#agreements.set(bucket, agreement)
      this.#c.roles.set(bucket, ROLE_WAITING, this.#c.now())
      this.proposals.want('out-of-sync', bucket, index)
    } else if (map.syncing[bucket] === index) {
      this.#adding[bucket] = NO_NODE
      this.copier.start(bucket, index)
      this.#updatePeers(bucket)
    }
  }

  #giveUpOn(index: number): void {
    const map = this.#c.map()
    const now = this.#c.now()
    // Earlier proposals are retried anyway. A new scan only finds buckets gained since, so it need not run often.
    if (now - (this.#gaveUpAt.get(index) ?? Number.NEGATIVE_INFINITY) < PROPOSAL_RETRY_MS) return
    this.#gaveUpAt.set(index, now)
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (this.masterEpoch[bucket] === 0 || !map.isInSync(bucket, index)) continue
      this.proposals.want('out-of-sync', bucket, index)
      if (this.shrinksEarly) this.#updatePeers(bucket)
    }
    // Replies wait for a new replica before it is in sync, and it may already be proposed. So only a Raft entry can
    // cancel it.
    const buckets = formatBuckets(bucketsWhere((bucket) => this.#adding[bucket] === index))
    if (buckets !== '') this.#c.propose({type: 'unassign', node: map.members[index]!.id, buckets})
  }

  #pumpHandoffs(now: number): void {
    const map = this.#c.map()
    const {roles, sets, gate, effects, parking, replica} = this.#c
    for (const bucket of this.#targeted) {
      if (this.#handing.size >= HANDOFF_BUCKETS_MAX) break
      const to = map.target[bucket]!
      const canBegin = roles.role[bucket] === ROLE_SERVING && this.#adding[bucket] === NO_NODE
      // A hold, or the sending of a large group, may take far longer than a handoff may.
      if (!canBegin || parking.holderOf(bucket)?.delaysHandoff || sets.isSending(bucket)) continue
      if (this.#isKeptBack(now) || !this.#c.linkOf(to)?.isConnected) continue
      // A master that stops cannot wait for the target's search indexes.
      if (!map.members[this.#c.selfIndex()]?.stop && !this.#c.search.mayHandOver(map.members[to]!)) continue
      this.#handing.set(bucket, {to, since: now})
      if (!this.servesAfterHandoff) roles.set(bucket, ROLE_HANDING, now)
    }
    // If the local disk has failed, do not wait for it: the target has the data on its own disk. Clients that wait for
    // the local disk are still disconnected without a reply (`resign`).
    const isOnDisk = replica.journal?.isBroken ? false : undefined
    for (const [bucket, {to, since}] of this.#handing) {
      const isDrained =
        !this.#agreements.has(bucket) &&
        sets.isClean(bucket, effects.ticketOf[bucket]!, isOnDisk) &&
        !parking.hasJob(bucket) &&
        !sets.isLate(bucket) &&
        !gate.isUnproven(bucket)
      if (since < this.#c.stalls.ago(HANDOFF_TIMEOUT_MS, now)) this.proposals.want('untarget', bucket, to)
      else if (isDrained) this.proposals.want('move', bucket, to)
    }
  }

  /**
   * True if the handoff of this node's last bucket must wait. That handoff removes the node from the list of masters,
   * and some clients then close their connection and abandon the requests on it. The delay lets them redirect their
   * other traffic first.
   */
  #isKeptBack(now: number): boolean {
    if (this.#c.roles.servingCount > 1) return false
    return this.#handing.size > 0 || this.#departed.size > 0 || now - this.#departedAt < HANDOFF_LAST_MS
  }

  #leave(bucket: number): void {
    if (!this.#departed.delete(bucket)) return
    if (this.masterEpoch[bucket] === 0) this.#c.roles.set(bucket, ROLE_FOREIGN, this.#c.now())
  }

  #sendLines(): void {
    if (this.#asks.size + this.#notices.size === 0) return
    for (const [index, positions] of this.#asks) askIfSame(this.#c.effects, this.#c.linkOf(index), positions)
    for (const [index, lines] of this.#notices) this.#c.linkOf(index)?.append(MESSAGE_SERVING, encodeEpochs(lines))
    this.#asks = new Map()
    this.#notices = new Map()
  }
}

function push<T>(lists: Map<number, T[]>, index: number, item: T): void {
  const list = lists.get(index)
  if (list) list.push(item)
  else lists.set(index, [item])
}
