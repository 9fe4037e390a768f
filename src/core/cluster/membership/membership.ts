/**
 * A node's requests to the leader, and the answers: to join, to leave, and for a lease, several times within its
 * length. They travel as loose messages, which may be lost. So a node repeats each request until the cluster map or a
 * lease shows that it was granted.
 *
 *   JOIN    carries the id, incarnation, addresses, whether there is a password, and what is on the disk. It leads to
 *           JOIN_REPLY, and to the entry `joined` or `returned`
 *   HELD    carries the positions of the copies that were loaded from disk. It leads to the entry `recovered`
 *   LEASE   carries the time of the request and how earlier ones fared. It leads to GRANT, whose duration counts from
 *           that time, and which is valid once the log is applied up to its index
 */
import {
  MESSAGE_GRANT,
  MESSAGE_HELD,
  MESSAGE_JOIN,
  MESSAGE_JOIN_REPLY,
  MESSAGE_LEASE,
  decodePositions,
  encodePositions,
} from '../peer/message.ts'
import {parseEntry} from '../map/entry.ts'
import {PasswordWish} from '../map/password.ts'
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import {OwnLease} from './own-lease.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Leader} from './leader.ts'
import type {Links} from '../peer/links.ts'
import type {OwnDisk} from '../recovery/own-disk.ts'
import type {MapEntry} from '../map/entry.ts'
import type {Kept} from '../recovery/recovery.ts'
import type {Raft} from '../consensus/raft.ts'
import type {Gate} from '../replication/gate.ts'
import type {Link} from '../peer/link.ts'
import type {Member, MemberInfo} from '../map/member.ts'

/** The interval at which a recovering node reports the positions of its copies to the leader. */
const HELD_MS = 500
const JOIN_MS = 200

export interface MembershipContext {
  readonly self: MemberInfo
  readonly gate: Gate
  readonly links: Links
  raft(): Raft
  map(): ClusterMap
  /** Returns null unless this node is the Raft leader. */
  leader(): Leader | null
  /** True if this incarnation is in the cluster map. */
  isAdmitted(): boolean
  appliedIndex(): number
  now(): number
  propose(entry: MapEntry): void
  /** The disk on which this node logs its buckets, or null if it has none. */
  readonly disk: OwnDisk | null
  /** True if this node cannot write its Raft log to disk. */
  isMute(): boolean
  selfIndex(): number
  /** True if this node requires a password from its clients. */
  hasPassword(): boolean
  /** Called when the leader reports that this node is no longer a member. */
  removed(): void
  refused(reason: string): void
}

export class Membership {
  readonly #c: MembershipContext
  #isJoining = false
  /** True if this node wants to hand over all its buckets and be removed from the cluster map. */
  isLeaving = false
  #askedAt = Number.NEGATIVE_INFINITY
  #chance = ''
  #heldAt = Number.NEGATIVE_INFINITY
  readonly #lease: OwnLease
  /** The reason why the cluster refuses to admit this node, or ''. */
  problem = ''
  readonly password = new PasswordWish()

  constructor(context: MembershipContext) {
    this.#c = context
    this.#lease = new OwnLease(context)
  }

  /** Starts sending JOIN to all connected peers, and repeats it until this node is admitted. */
  join(): void {
    this.#isJoining = true
  }

  /** Called when this incarnation has entered the cluster map. */
  admitted(): void {
    this.#isJoining = false
    if (this.#c.hasPassword()) this.password.note(true)
    this.#lease.askAtOnce()
  }

  tick(): void {
    this.#askForLease()
    this.#askForMembership()
    this.#sayWhatIsHeld()
    const {disk, links, self} = this.#c
    if (disk) links.release(disk.journal.released)
    if (!this.#c.isAdmitted()) return
    const propose = (entry: MapEntry): void => this.#c.propose(entry)
    this.password.tick(this.#c.map(), this.#c.now(), propose)
    disk?.tick(this.#c.map(), self, this.#c.now(), this.#c.isMute(), propose)
  }

  /**
   * Called when the machine slept for `ms`, which `now` does not include. This node's lease ends that much sooner, and
   * a new one is requested at once. Waits for other nodes' leases are not shortened.
   */
  slept(ms: number): void {
    this.#lease.slept(ms)
    this.#c.leader()?.slept(this.#c.now())
  }

  /** Gives up the lease permanently, so that this process answers no more reads. */
  giveUpLease(): void {
    this.#lease.giveUp()
  }

  /** Called when more of the Raft log is applied, which may make a pending lease valid. */
  applied(): void {
    this.#lease.applied()
  }

  /** Renews the leader's own lease, under the same rules as for other nodes. */
  renewOwn(): void {
    const {self} = this.#c
    const raft = this.#c.raft()
    if (!this.#c.leader() || !this.#c.isAdmitted()) return
    // A sole voter confirms its majority in one tick. That tick may also end its leadership, so `leader()` is read
    // again.
    if (raft.committedConfig.voters.length === 1) raft.tick(this.#c.now())
    const now = this.#c.now()
    const grant = this.#c.leader()?.grant(self.id, self.incarnation, now)
    if (grant && grant.durationMs > 0) this.#lease.take(now, grant)
  }

  /** Handles a loose message about leases, joining or recovery. */
  receive(link: Link, type: number, body: Buffer): void {
    if (type === MESSAGE_LEASE) this.#leaseAsked(link, body)
    else if (type === MESSAGE_GRANT) this.#granted(body)
    else if (type === MESSAGE_JOIN) this.#joinAsked(link, body)
    else if (type === MESSAGE_JOIN_REPLY) this.#joinAnswered(body)
    else if (type === MESSAGE_HELD) this.#c.leader()?.recovery.note(link.incarnation, decodePositions(body) ?? [])
  }

  /** Reports the positions of the copies loaded from disk to the leader, repeatedly while this node is recovering. */
  #sayWhatIsHeld(): void {
    const now = this.#c.now()
    const {id, incarnation} = this.#c.self
    if (!this.#c.isAdmitted() || !this.#c.map().member(id)?.isRecovering || now - this.#heldAt < HELD_MS) return
    const leader = this.#c.leader()
    const link = leader ? null : this.#c.links.connectedTo(this.#c.raft().leader ?? '')
    if (!leader && !link) return
    this.#heldAt = now
    const positions = this.#c.disk?.held(this.#c.map(), this.#c.selfIndex()) ?? []
    if (leader) leader.recovery.note(incarnation, positions)
    else link?.sendLoose(MESSAGE_HELD, encodePositions(positions))
  }

  #leaseAsked(link: Link, body: Buffer): void {
    const asked = parseJson(body)
    const leader = this.#c.leader()
    if (!leader || !asked || typeof asked['incarnation'] !== 'string') return
    leader.leases.noteTrip(Number(asked['tripMs']) || 0)
    const grant = leader.answer(link.peerId, asked['incarnation'], asked['isLate'] === true, this.#c.now())
    sendJson(link, MESSAGE_GRANT, {sentAt: asked['sentAt'], ...grant})
  }

  #granted(body: Buffer): void {
    const grant = parseJson(body)
    if (!grant) return
    const {sentAt, durationMs, index, problem} = grant
    if (typeof sentAt !== 'number' || typeof durationMs !== 'number' || typeof index !== 'number') return
    // Believe `removed` only from a leader that is at least as current as we are. Any other may have missed our join.
    if (problem === 'removed' && this.#c.isAdmitted() && index >= this.#c.appliedIndex()) return this.#c.removed()
    this.#lease.answered(sentAt, {durationMs, index})
  }

  #joinAsked(link: Link, body: Buffer): void {
    const asked = parseJson(body)
    const entry = asked && parseEntry(JSON.stringify({type: 'joined', member: asked['member']}))
    const leader = this.#c.leader()
    if (entry?.type !== 'joined' || !leader) return
    const clusterId = asked?.['clusterId']
    // After a restart of all nodes, the leader does not know its cluster id until it has applied its log. It admits no
    // node before then.
    const own = this.#c.map().clusterId
    const isForeign = typeof clusterId === 'string' && clusterId !== '' && own !== '' && clusterId !== own
    const foreign = {status: 'refused', reason: 'it belongs to another cluster'}
    sendJson(
      link,
      MESSAGE_JOIN_REPLY,
      isForeign
        ? foreign
        : leader.join(entry.member, this.#c.now(), asked?.['hasPassword'] === true, keptOf(asked?.['kept'])),
    )
  }

  #joinAnswered(body: Buffer): void {
    const verdict = parseJson(body)
    if (verdict?.['status'] === 'refused' && !this.#c.isAdmitted()) this.#refused(String(verdict['reason']))
  }

  #refused(reason: string): void {
    this.problem = reason
    this.#c.refused(reason)
  }

  #askForLease(): void {
    const due = this.#c.isAdmitted() ? this.#lease.nextRequest(this.#c.map().lease.grantMs) : null
    if (!due) return
    const {links, self} = this.#c
    const raft = this.#c.raft()
    if (raft.role === 'leader') return this.renewOwn()
    const request = {...due, incarnation: self.incarnation}
    if (raft.leader !== null) return sendJson(links.connectedTo(raft.leader), MESSAGE_LEASE, request)
    // No leader is known, so ask every peer. Only this way does a node learn that it was removed while it was cut off,
    // because no leader contacts it any more.
    for (const link of links.all) sendJson(link, MESSAGE_LEASE, request)
  }

  #askForMembership(): void {
    const now = this.#c.now()
    const {self, links} = this.#c
    const {id: node, incarnation} = self
    const known = this.#c.map().member(node)
    if (!this.#hasNewChance(known) && now - this.#askedAt < JOIN_MS) return
    if (this.#c.isAdmitted()) {
      if (known?.isLeaving === this.isLeaving) return
      this.#askedAt = now
      return this.#c.propose({type: 'leaving', node, incarnation, isLeaving: this.isLeaving})
    }
    if (!this.#isJoining && !known) return
    this.#askedAt = now
    const leader = this.#c.leader()
    // A leader admits itself directly. The data dir's lock proves that its previous incarnation has ended.
    const hasPassword = this.#c.hasPassword()
    const kept = this.#c.disk?.kept ?? null
    if (leader) {
      const {status, reason} = leader.join(self, now, hasPassword, kept)
      if (status === 'refused') this.#refused(reason)
      return
    }
    const {clusterId} = this.#c.map()
    for (const link of links.all) sendJson(link, MESSAGE_JOIN, {member: self, clusterId, hasPassword, kept})
  }

  /**
   * True once after each event that may change the answer to JOIN: a new leader has caught up, or this node's last
   * process was declared down.
   */
  #hasNewChance(known: Member | null): boolean {
    if (this.#c.isAdmitted()) return false
    const {term, hasCommittedInTerm} = this.#c.raft()
    const chance = hasCommittedInTerm ? `${term} ${known?.isDown}` : this.#chance
    const isNew = chance !== this.#chance
    this.#chance = chance
    return isNew
  }
}

/** Validates the `kept` field of a JOIN message. Returns null if it is absent or malformed. */
function keptOf(value: unknown): Kept | null {
  if (typeof value !== 'object' || value === null) return null
  const {lives, whole} = value as Record<string, unknown>
  if (!Array.isArray(lives) || typeof whole !== 'string' || parseBuckets(whole) === null) return null
  return {lives: lives.map(String), whole}
}

function sendJson(link: Link | null, type: number, value: unknown): void {
  link?.sendLoose(type, Buffer.from(JSON.stringify(value)))
}

function parseJson(body: Buffer): Record<string, unknown> | null {
  try {
    const value: unknown = JSON.parse(body.toString())
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : null
  } catch {
    return null
  }
}
