/**
 * The leader's work: it sends its log to its peers, tracks their progress, confirms that it is still the leader, and
 * transfers leadership. Each term of leadership gets a new object, so that no state of an old term survives.
 *
 *      every heartbeat:   round n  --append-->  peers  --appendReply, round n-->  quorumAt = start of round n
 *      a proposal:        append to log, one batch in flight to each peer; a reply lets the next one go
 */
import {RAFT_APPEND_BYTES_MAX} from '../../../constants.ts'
import {Progress, Rounds} from './progress.ts'
import {reachedByMajority} from './quorum.ts'
import type {RaftLog} from './log.ts'
import type {Output} from './output.ts'
import type {
  AppendReplyMessage,
  RaftEntry,
  RaftMessage,
  RaftOptions,
  ReceivedMessage,
  SnapshotReplyMessage,
} from './types.ts'

/** A leader sends entries again when this many heartbeats passed without their answer. */
export const RAFT_RESEND_HEARTBEATS = 3
/** A leader resends a snapshot after this many heartbeats. It takes longer than entries to send and to write. */
export const RAFT_SNAPSHOT_RESEND_HEARTBEATS = 20

type Timing = Pick<RaftOptions, 'id' | 'electionTimeoutMs' | 'heartbeatMs' | 'ago'>
type Post = Pick<Output, 'send'>

export class Leader {
  readonly #options: Timing
  readonly #term: number
  readonly #log: RaftLog
  readonly #output: Post
  readonly #rounds = new Rounds()
  readonly #peers = new Map<string, Progress>()
  #heartbeatAt: number
  #transfer: {readonly to: string; readonly until: number} | null = null

  /** Starts leading at `now`. The term's no-op entry must already be at the end of the log. */
  constructor(options: Timing, term: number, log: RaftLog, output: Post, now: number) {
    this.#options = options
    this.#term = term
    this.#log = log
    this.#output = output
    this.#heartbeatAt = now
    this.updatePeers(now)
  }

  get quorumAt(): number {
    return this.#rounds.quorumAt
  }

  get isTransferring(): boolean {
    return this.#transfer !== null
  }

  /** When the peer last answered, or when it was added if it never has. Undefined if the node is not a peer. */
  heardAt(peer: string): number | undefined {
    return this.#peers.get(peer)?.heardAt
  }

  /** The index up to which the peer is known to have stored our log. Undefined if the node is not a peer. */
  matchOf(peer: string): number | undefined {
    return this.#peers.get(peer)?.match
  }

  /** When the peer last sent any reply, or -Infinity if it never has. Undefined if the node is not a peer. */
  reachedAt(peer: string): number | undefined {
    return this.#peers.get(peer)?.reachedAt
  }

  /** If this node is the only voter, completes a round at `now`, since it needs no answers. */
  touch(now: number): void {
    const {voters} = this.#log.config
    if (voters.length !== 1 || voters[0] !== this.#options.id) return
    this.#rounds.begin(now)
    this.#countRounds()
  }

  /**
   * Sends heartbeats and cancels an overdue leadership transfer. Returns false if no majority was heard within the
   * election timeout, or within twice that time after the election.
   */
  tick(now: number): boolean {
    if (this.#transfer !== null && now >= this.#transfer.until) this.#transfer = null
    const {electionTimeoutMs, heartbeatMs, ago} = this.#options
    const silentAt = ago(electionTimeoutMs, now)
    // The first answers take a whole round trip, and the election has shown only that one fits into two timeouts. With
    // less patience, a slow network would elect one leader after another, and none would commit an entry.
    const givesUpAt = this.quorumAt === -Infinity ? ago(2 * electionTimeoutMs, now) : silentAt
    if (this.#reached(now, (peer) => peer.heardAt) <= givesUpAt) return false
    for (const [id, peer] of this.#peers) {
      if (peer.leavesAt !== null && peer.heardAt <= silentAt) this.#peers.delete(id)
    }
    if (now - this.#heartbeatAt >= heartbeatMs) this.broadcast(now)
    return true
  }

  /** Starts a round and sends it to every peer, even those for which there is nothing new. */
  broadcast(now: number): void {
    this.#heartbeatAt = now
    this.#rounds.begin(now)
    this.#countRounds()
    for (const [to, peer] of this.#peers) this.#replicate(to, peer, now, true)
    this.#urgeTransfer()
  }

  /** Starts a round, and sends new entries or a new commit index to every peer that can take them. */
  replicate(now: number): void {
    this.#rounds.begin(now)
    this.#countRounds()
    for (const [to, peer] of this.#peers) this.#replicate(to, peer, now, false)
  }

  /** Handles a reply from a voter or learner in the current term. */
  onReply(from: string, reply: AppendReplyMessage | SnapshotReplyMessage | ReceivedMessage, now: number): void {
    const peer = this.#peers.get(from)
    if (peer === undefined) return
    peer.reachedAt = now
    if (reply.type === 'received') {
      peer.received(Math.min(reply.index, this.#log.lastIndex))
      return this.#replicate(from, peer, now, false)
    }
    peer.heard(Math.min(reply.round, this.#rounds.latest), now)
    this.#countRounds()
    if (reply.type === 'appendReply' && !reply.ok) {
      const candidate = this.#log.lastWithTermUpTo(reply.hintIndex, reply.hintTerm)
      if (!peer.rejected(reply.index, candidate, reply.round)) return
    } else {
      peer.accepted(Math.min(reply.index, this.#log.lastIndex), this.#rounds.latest)
    }
    this.#replicate(from, peer, now, false)
    if (peer.leavesAt !== null && peer.commitTold >= peer.leavesAt) this.#peers.delete(from)
    if (this.#transfer?.to === from) this.#urgeTransfer()
  }

  /** The last index that is durable on a majority of voters. `own` is this node's last durable index. */
  matchOfMajority(own: number): number {
    return this.#reached(own, (peer) => peer.match)
  }

  /**
   * Adds and removes peers after a configuration is appended or committed. A removed peer keeps getting messages until
   * it has seen the commit, and so knows that it may stop, or until it falls silent.
   */
  updatePeers(now: number): void {
    const {config, committedConfig, commitIndex, lastIndex} = this.#log
    const wanted = new Set([config, committedConfig].flatMap(({voters, learners}) => [...voters, ...learners]))
    wanted.delete(this.#options.id)
    for (const [id, peer] of this.#peers) peer.leavesAt = wanted.has(id) ? null : (peer.leavesAt ?? commitIndex)
    for (const id of wanted) {
      // Start a new peer at the newest entry, so that there is something to send at once.
      if (!this.#peers.has(id)) this.#peers.set(id, new Progress(lastIndex, now))
    }
  }

  /**
   * Starts a leadership transfer (Ongaro, 3.10): proposals stop, the voter catches up, and then it campaigns at once.
   */
  transfer(to: string, now: number): boolean {
    const isVoter = this.#log.config.voters.includes(to) && to !== this.#options.id
    if (!isVoter || this.#transfer !== null) return false
    this.#transfer = {to, until: now + this.#options.electionTimeoutMs}
    this.replicate(now)
    this.#urgeTransfer()
    return true
  }

  /**
   * Makes the voter with the longest log campaign at once. Called before a leader that is no longer a voter steps down.
   */
  bequeath(): void {
    const successors = this.#log.config.voters.filter((id) => this.#peers.has(id))
    const successor = successors.sort((a, b) => this.matchOf(b)! - this.matchOf(a)!)[0]
    if (successor !== undefined) this.#send(successor, {type: 'timeoutNow', term: this.#term})
  }

  /**
   * The highest value that a majority of voters has reached. `own` is this node's value, which counts if it is a voter.
   */
  #reached(own: number, of: (peer: Progress) => number): number {
    const {voters} = this.#log.config
    return reachedByMajority(voters.map((id) => (id === this.#options.id ? own : of(this.#peers.get(id)!))))
  }

  #countRounds(): void {
    this.#rounds.answered(this.#reached(this.#rounds.latest, (peer) => peer.round))
  }

  #urgeTransfer(): void {
    const to = this.#transfer?.to
    if (to === undefined || this.#peers.get(to)?.match !== this.#log.lastIndex) return
    this.#send(to, {type: 'timeoutNow', term: this.#term})
  }

  /**
   * Sends one peer the entries or snapshot that it needs next. If nothing is new, it sends only when a heartbeat
   * `isDue`.
   */
  #replicate(to: string, peer: Progress, now: number, isDue: boolean): void {
    const log = this.#log
    const isWaiting = peer.isWaiting(now)
    if (!isWaiting && peer.next <= log.baseIndex) {
      this.#sendSnapshot(to, peer, now)
      return
    }
    const entries = isWaiting ? [] : log.slice(peer.next, RAFT_APPEND_BYTES_MAX)
    const hasNews = Math.min(log.commitIndex, peer.match) > peer.commitTold
    if (entries.length === 0 && !isDue && !hasNews) return
    // While a batch is in flight, base the heartbeat on the index known to match, so that it causes no refusal.
    this.#sendAppend(to, peer, isWaiting ? peer.match : peer.next - 1, entries)
    peer.sent(entries, now, this.#options.heartbeatMs * RAFT_RESEND_HEARTBEATS)
  }

  /** Sends without waiting for the disk, because a leader's term was durable before it was elected. */
  #send(to: string, message: RaftMessage): void {
    this.#output.send(to, message, 'nothing')
  }

  #sendAppend(to: string, peer: Progress, after: number, entries: readonly RaftEntry[]): void {
    // If that entry was compacted away, use index 0, at which all logs match.
    const prevTerm = this.#log.termAt(after)
    const prevIndex = prevTerm === null ? 0 : after
    const commit = this.#log.commitIndex
    const round = this.#rounds.latest
    peer.commitTold = Math.min(commit, peer.match)
    this.#send(to, {type: 'append', term: this.#term, round, prevIndex, prevTerm: prevTerm ?? 0, commit, entries})
  }

  #sendSnapshot(to: string, peer: Progress, now: number): void {
    const snapshot = this.#log.snapshot!
    this.#send(to, {type: 'snapshot', term: this.#term, round: this.#rounds.latest, snapshot})
    peer.sentUpTo(snapshot.index, now, this.#options.heartbeatMs * RAFT_SNAPSHOT_RESEND_HEARTBEATS)
  }
}
