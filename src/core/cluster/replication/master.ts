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
 * A busy replica is removed at most this much later than a silent one. It is short, because writes wait for the
 * replica.
 */
const BUSY_REPLICA_MS_MAX = 2_000
/** A handoff that is not decided by then is withdrawn. */
const HANDOFF_TIMEOUT_MS = 500
/**
 * The source of a handoff keeps parked requests until the target serves, but no longer than this. A target that has not
 * heard of the move would redirect them back, so the source waits for as long as a healthy node may be silent.
 */
const HANDOFF_SERVING_MS = FAILURE_TIMEOUT_MS
/** Buckets of one master that are handed over at once. */
const HANDOFF_BUCKETS_MAX = 256
/** A node hands its last bucket over so long after the one before it. */
export const HANDOFF_LAST_MS = 300

/** What this node shares with its master half. */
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
  /** This node has just ceased to be the bucket's master. */
  resigned(bucket: number): void
}

/** An epoch that has not begun: who has not agreed yet. */
interface Agreement {
  readonly pending: Set<number>
  /** Those who answered that they are somewhere else: they know of the new epoch. */
  readonly different: Set<number>
  /** Whom to tell when we serve. */
  readonly previous: number
  /** A copy was taken out of the map without a word from it: its lease may run until then. */
  readyAt: number
  /** When the copies were asked last. */
  askedAt: number
}

interface Handing {
  readonly to: number
  readonly since: number
}

export class Master {
  readonly #c: MasterContext
  /** The epoch in which we are master; 0 = we are not. */
  readonly masterEpoch = new Uint32Array(BUCKET_COUNT)
  /** The Raft index that was applied when that epoch began here. */
  readonly promotedAt = new Float64Array(BUCKET_COUNT)
  /** A peer that is in step and proposed as in-sync. */
  readonly #adding = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  /** ... and the assignment (of the map) by which it was given the copy. */
  readonly #addingBy = new Float64Array(BUCKET_COUNT)
  readonly #agreements = new Map<number, Agreement>()
  readonly #handing = new Map<number, Handing>()
  /** Handed over, parked until the new master serves. */
  readonly #departed = new Map<number, number>()
  /** When a bucket was handed over last. */
  #departedAt = Number.NEGATIVE_INFINITY
  /** Buckets that are to be handed to a peer whose copy is in sync: they can begin. */
  readonly #targeted = new Set<number>()
  readonly copier: Copier
  readonly #catchUp: CatchUp
  /** What data-log nodes are given. */
  readonly logs: LogFeeds
  readonly proposals: Proposals
  readonly weigher: Weigher
  #asks = new Map<number, Position[]>()
  #notices = new Map<number, BucketEpoch[]>()
  /** The last one who was master before us. */
  readonly #previous = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  /** When each late peer was last given up on. */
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

  /** The map's line of this bucket names us as master. `kind`: of the entry that changed it. */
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

  /** True if the map's line does not show yet what was proposed. */
  #isOpen(kind: Wish, bucket: number, index: number): boolean {
    const map = this.#c.map()
    if (kind === 'in-sync') return this.#isAdding(bucket, index)
    if (kind === 'out-of-sync') return map.isInSync(bucket, index)
    return map.target[bucket] === index
  }

  /** The peer counts because it was given the copy that the map wants: not one that was assigned to it before. */
  #isAdding(bucket: number, index: number): boolean {
    const {syncing, assignment} = this.#c.map()
    if (this.#adding[bucket] !== index || syncing[bucket] !== index) return false
    return this.#addingBy[bucket] === assignment[bucket]
  }

  /** The map's line names another, or a peer has told us of a newer epoch. */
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

  /** The new master of these buckets serves: those who waited are sent to it. */
  serving(lines: readonly BucketEpoch[]): void {
    for (const {bucket} of lines) this.#leave(bucket)
  }

  /** Answers of copies to our question. */
  agreed(index: number, verdicts: readonly Verdict[]): void {
    if (this.logs.isLog(index)) return this.logs.agreed(index, verdicts)
    for (const {bucket, epoch, code} of verdicts) {
      const agreement = this.#agreements.get(bucket)
      if (!agreement || this.masterEpoch[bucket] !== epoch) continue
      if (code === 1) agreement.pending.delete(index)
      else {
        // It has another past: out of the map with it, then a new copy.
        agreement.different.add(index)
        this.proposals.want('out-of-sync', bucket, index)
      }
      this.#tryReady(bucket)
    }
  }

  /** A peer did not apply our records. Returns what it knows of newer epochs. */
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

  /** Everything on its way to this peer is lost. */
  linkBroken(index: number): void {
    this.copier.restart(index)
    const map = this.#c.map()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (this.masterEpoch[bucket] !== 0 && map.isInSync(bucket, index))
        this.proposals.want('out-of-sync', bucket, index)
    }
  }

  /** True if no bucket of ours counts on this peer. */
  isFreeOf(index: number): boolean {
    const map = this.#c.map()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (this.masterEpoch[bucket] !== 0 && (map.isInSync(bucket, index) || this.#adding[bucket] === index))
        return false
    }
    return true
  }

  /** Acknowledgements came, time went by: goes on with what waited for that. */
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

  /** Takes peers out that owe acknowledgements for too long, and reminds those that owe an answer. */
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

  /** It will acknowledge nothing before its disk works again: to wait until that is late helps nobody. */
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
      // Not to be served as empty (R8). Only a bug or a damaged map leads here.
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

  /** Who executes what we send has had the question. But its answer is lost if its own stream to us broke meanwhile. */
  #askAgain(bucket: number, agreement: Agreement, now: number): void {
    agreement.askedAt = now
    const position = this.#c.replica.position(bucket, this.masterEpoch[bucket]!)
    for (const index of agreement.pending) {
      const lateness = this.#c.linkOf(index)?.lateness(now) ?? ACK_TIMEOUT_MS
      if (lateness < ACK_TIMEOUT_MS && !agreement.different.has(index)) push(this.#asks, index, position)
    }
  }

  /** Members came, went, or changed. */
  membersChanged(): void {
    this.#catchUp.membersChanged(this.#c.map())
    this.logs.membersChanged()
  }

  /** This node's disk, or a backup, wants the records of all buckets, or does not any more. */
  peersChanged(): void {
    this.logs.keepBacklog()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (this.masterEpoch[bucket] !== 0) this.#updatePeers(bucket)
  }

  /** Remembers who was master, for when it is our turn. */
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
   * The peer that is to be given a copy was in sync until this very entry (member-loss.ts), so all records of the
   * bucket are in its stream.
   */
  #wasReplica(bucket: number, kind: MapEntry['type'] | 'snapshot'): boolean {
    const {assignment, revision} = this.#c.map()
    return (kind === 'down' || kind === 'out-of-sync') && assignment[bucket] === revision
  }

  /** Copies that the map does not have any more need not agree. */
  #pruneAgreement(bucket: number, agreement: Agreement, kind: MapEntry['type'] | 'snapshot'): void {
    const map = this.#c.map()
    for (const index of [...agreement.pending]) {
      if (map.isInSync(bucket, index)) continue
      agreement.pending.delete(index)
      // Declared down: the leader has waited for its lease. Away: it has given that up. Else it may still answer reads,
      // if it has not heard of the new epoch.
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

  /** The peer's copy has a hole. */
  #lostCopy(bucket: number, index: number): void {
    const map = this.#c.map()
    if (map.isInSync(bucket, index)) {
      // Its acknowledgements are worth nothing. Who waits for them waits until the map does not have it any more: the
      // others have it all.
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
    // What is wanted stays wanted: only buckets that came since are new.
    if (now - (this.#gaveUpAt.get(index) ?? Number.NEGATIVE_INFINITY) < PROPOSAL_RETRY_MS) return
    this.#gaveUpAt.set(index, now)
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (this.masterEpoch[bucket] === 0 || !map.isInSync(bucket, index)) continue
      this.proposals.want('out-of-sync', bucket, index)
      if (this.shrinksEarly) this.#updatePeers(bucket)
    }
    // A new copy holds up replies before it is in sync, and may be proposed already: only the map can end that.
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
      if (!canBegin || parking.holderOf(bucket) || sets.isSending(bucket)) continue
      if (this.#isKeptBack(now) || !this.#c.linkOf(to)?.isConnected) continue
      // A master that stops cannot wait for the target's search indexes.
      if (!map.members[this.#c.selfIndex()]?.stop && !this.#c.search.mayHandOver(map.members[to]!)) continue
      this.#handing.set(bucket, {to, since: now})
      if (!this.servesAfterHandoff) roles.set(bucket, ROLE_HANDING, now)
    }
    // The target has it all on its own disk. Clients who wait for ours are told nothing all the same (`resign`).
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
   * The last bucket of a node goes some time after the others. With it the node leaves the list of masters, and there
   * are clients that cut a connection as soon as they read that, and give up what they have sent on it: by then they
   * shall have nothing to send here any more.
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
