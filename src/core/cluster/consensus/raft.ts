/**
 * Raft: a few voters agree on a log of opaque entries. It follows Ongaro's thesis ("Consensus: Bridging Theory and
 * Practice", 2014; numbers in comments are its sections). As in etcd's library, messages, ticks and completed writes
 * come in, and all effects go out through the host.
 *
 *                 timeout               majority would vote          majority voted
 *      follower ----------> pre-candidate ----------> candidate ----------> leader
 *         ^                      |                        |                    |
 *         +----------------------+------------------------+--------------------+
 *           a leader or a higher term is seen, the ballot is lost, no majority answers the leader
 *
 * Each call changes the state first and emits afterwards (output.ts): at most one write, then the messages, then the
 * committed entries. Messages that must stay true after a crash are held until the write is durable.
 */
import {assert, unreachable} from '../../../base/assert.ts'
import {RAFT_ENTRY_BYTES_MAX} from '../../../constants.ts'
import {bootstrapState} from './durable-state.ts'
import {ElectionTimer} from './election-timer.ts'
import {answerAppend, answerSnapshot, answerStale} from './follower.ts'
import {Leader} from './leader.ts'
import {RaftLog} from './log.ts'
import {isConfig, isSingleStep} from './membership.ts'
import {Output} from './output.ts'
import {outcomeOf} from './quorum.ts'
import type {Durability} from './output.ts'
import type {Ballot} from './quorum.ts'
import type {
  PreVoteMessage,
  PreVoteReplyMessage,
  RaftConfig,
  RaftEntry,
  RaftHost,
  RaftMessage,
  RaftOptions,
  RaftRole,
  RaftState,
  VoteMessage,
  VoteReplyMessage,
} from './types.ts'

export class Raft {
  readonly #options: RaftOptions
  readonly #log: RaftLog
  readonly #output: Output
  readonly #timer: ElectionTimer

  #now: number
  #term: number
  #vote: string | null
  #role: RaftRole = 'follower'
  #leader: string | null = null
  #leading: Leader | null = null
  #ballot: (Ballot & {readonly kind: 'preVote' | 'vote'}) | null = null
  #isBusy = false

  /** The state of a new cluster with one voter. The host must make it durable before it starts Raft. */
  static bootstrap(id: string): RaftState {
    return bootstrapState(id)
  }

  /** Calls `host.restore` if the state has a snapshot; nothing else is called before the first input. */
  constructor(options: RaftOptions, state: RaftState, host: RaftHost) {
    assert(options.heartbeatMs < options.electionTimeoutMs, 'several heartbeats fit into an election timeout')
    assert(options.compactAfterEntries > 0, 'a snapshot holds at least one entry')
    this.#options = options
    this.#log = new RaftLog(state)
    this.#timer = new ElectionTimer(options)
    this.#now = options.now
    this.#term = state.term
    this.#vote = state.vote
    this.#output = new Output(options, host, this.#log, state)
  }

  get id(): string {
    return this.#options.id
  }

  get role(): RaftRole {
    return this.#role
  }

  get term(): number {
    return this.#term
  }

  get leader(): string | null {
    return this.#leader
  }

  get commitIndex(): number {
    return this.#log.commitIndex
  }

  /**
   * True once an entry of the current term is committed. The leader has then applied every entry that was ever
   * committed (3.6.2).
   */
  get hasCommittedInTerm(): boolean {
    return this.#log.termAt(this.#log.commitIndex) === this.#term
  }

  get lastIndex(): number {
    return this.#log.lastIndex
  }

  /** The term of the last entry, and the entries that are not known to be committed. */
  get tail(): {readonly term: number; readonly open: readonly RaftEntry[]} {
    return {term: this.#log.lastTerm, open: this.#log.slice(this.#log.commitIndex + 1, Infinity)}
  }

  /** The configuration in force, which is the latest one appended, committed or not. */
  get config(): RaftConfig {
    return this.#log.config
  }

  get committedConfig(): RaftConfig {
    return this.#log.committedConfig
  }

  get isVoter(): boolean {
    return this.config.voters.includes(this.id)
  }

  /**
   * The start of the latest round that a majority of voters answered, on our clock, or -Infinity if we do not lead.
   * Leases count from it, because no other leader was elected before that moment. A sole voter completes a round at
   * each call into Raft.
   */
  get quorumAt(): number {
    return this.#leading?.quorumAt ?? -Infinity
  }

  /**
   * The ms since the peer last answered. If it never has, they count from when we became leader or it became a peer.
   * Infinity if we do not lead, or the node is not a peer.
   */
  lastHeardAt(peer: string): number {
    return this.#now - (this.#leading?.heardAt(peer) ?? -Infinity)
  }

  /** True if we lead and send to this peer, and it has not replied since then. */
  isUnreached(peer: string, since: number): boolean {
    return (this.#leading?.reachedAt(peer) ?? Infinity) < since
  }

  /** True if we lead and send to this peer, and it has not confirmed every committed entry. */
  isBehind(peer: string): boolean {
    return (this.#leading?.matchOf(peer) ?? Infinity) < this.#log.commitIndex
  }

  /** Handles a message from the peer `from`, whose identity the link has checked. */
  step(from: string, message: RaftMessage, now: number): void {
    this.#run(now, () => this.#receive(from, message))
  }

  /**
   * Call this every 10 to 50 ms. In all methods `now` is in monotonic ms, and a value in the past is treated as the
   * latest one seen.
   */
  tick(now: number): void {
    this.#run(now, () => this.#onTick())
  }

  /** Called when a peer's process seems to have ended. If that peer is the leader, the election begins at once. */
  suspect(peer: string, now: number): void {
    if (peer !== this.#leader || this.#leading !== null) return
    this.#run(now, () => {
      const others = this.config.voters.filter((id) => id !== peer)
      this.#timer.forgetLeader()
      if (this.isVoter) this.#timer.beginTurns(others.indexOf(this.id), others.length, this.#now)
      this.#onTick()
    })
  }

  /** Called when all writes up to `id` are durable. */
  persisted(id: number, now: number): void {
    this.#run(now, () => {
      for (const {message} of this.#output.complete(id)) {
        if (message.type === 'voteReply') this.#onBallotReply('vote', this.id, message)
      }
      this.#commit()
    })
  }

  /**
   * Appends an entry and returns its index and term. Returns null if we do not lead, or are transferring the
   * leadership.
   */
  propose(data: string, now: number): {index: number; term: number} | null {
    assert(Buffer.byteLength(data) <= RAFT_ENTRY_BYTES_MAX, 'an entry keeps its limit')
    return this.#run(now, () => {
      if (this.#leading === null || this.#leading.isTransferring) return null
      const {index, term} = this.#log.append(this.#term, 'data', data)
      this.#leading.replicate(this.#now)
      return {index, term}
    })
  }

  /**
   * Proposes a configuration, which takes effect at once (4.1). Returns false if we do not lead, a transfer or another
   * change is in progress, no entry of our term is committed yet, more than one voter differs, or the configuration is
   * invalid.
   */
  changeConfig(config: RaftConfig, now: number): boolean {
    return this.#run(now, () => {
      if (this.#leading === null || this.#leading.isTransferring || !this.#log.isConfigCommitted) return false
      // Require a committed entry of our term. Otherwise two successive leaders could each use a configuration that the
      // other never saw (Ongaro, raft-dev, 2015).
      if (this.#log.termAt(this.#log.commitIndex) !== this.#term) return false
      if (!isConfig(config) || !isSingleStep(this.config, config)) return false
      const {voters, learners} = config
      this.#log.append(this.#term, 'config', JSON.stringify({voters, learners}))
      this.#leading.updatePeers(this.#now)
      this.#leading.replicate(this.#now)
      return true
    })
  }

  /**
   * Starts a leadership transfer, which is cancelled after an election timeout. Returns false if we do not lead, a
   * transfer is in progress, or `to` is not another voter.
   */
  transfer(to: string, now: number): boolean {
    return this.#run(now, () => this.#leading?.transfer(to, this.#now) ?? false)
  }

  #run<T>(now: number, work: () => T): T {
    assert(!this.#isBusy, 'the host does not call Raft from within its own methods')
    this.#isBusy = true
    this.#now = Math.max(this.#now, now)
    this.#leading?.touch(this.#now)
    const result = work()
    this.#output.settle({term: this.#term, vote: this.#vote, role: this.#role, leader: this.#leader})
    this.#isBusy = false
    return result
  }

  // Roles

  #onTick(): void {
    if (this.#leading !== null) {
      if (!this.#leading.tick(this.#now)) this.#becomeFollower(this.#term, null)
      return
    }
    const {voters} = this.config
    const isAlone = voters.length === 1 && this.isVoter
    if (isAlone && this.#role === 'follower' && this.#leader === null) return this.#campaign(false)
    if (!this.#timer.isDue(this.#now)) return
    // A removed voter keeps campaigning until it knows that its removal is committed. Its log may be the only one with
    // that entry, and then no other node can be elected (4.2.2).
    if (!this.#log.mayBeVoter(this.id)) return this.#becomeFollower(this.#term, null)
    // Our own vote is not on disk yet, so no voter was asked. Campaigning in another term would only queue more writes.
    if (this.#ballot?.kind === 'vote' && this.isVoter && !this.#ballot.granted.has(this.id)) return
    this.#preCampaign()
  }

  #becomeFollower(term: number, leader: string | null): void {
    assert(term >= this.#term, 'terms never go back')
    // A former leader counted itself in its rounds, so like the other voters it must not vote for a timeout after the
    // last one.
    if (this.#leading !== null) this.#timer.heardLeader(this.#leading.quorumAt)
    if (term > this.#term) this.#vote = null
    this.#term = term
    this.#role = 'follower'
    this.#leader = leader
    this.#leading = null
    this.#ballot = null
    this.#timer.restart(this.#now)
  }

  /** Starts a pre-vote, which does not raise the term. So a node that is cut off cannot disrupt the cluster (9.6). */
  #preCampaign(): void {
    this.#beginBallot('preVote')
    this.#ballot!.granted.add(this.id)
    const {lastIndex, lastTerm} = this.#log
    this.#sendToVoters({type: 'preVote', term: this.#term + 1, lastIndex, lastTerm}, 'nothing')
    this.#countBallot()
  }

  /** Starts an election. `force` is true if the leader asked for it, to transfer the leadership. */
  #campaign(force: boolean): void {
    this.#term++
    this.#vote = this.id
    this.#timer.forgetLeader()
    this.#beginBallot('vote')
    const {lastIndex, lastTerm} = this.#log
    // Our own vote arrives like any other, once it is durable. The requests wait for that too. Otherwise we could
    // campaign in this term again after a crash, and lead it twice with different entries.
    this.#output.send(this.id, {type: 'voteReply', term: this.#term, granted: true}, 'step')
    this.#sendToVoters({type: 'vote', term: this.#term, lastIndex, lastTerm, force}, 'step')
  }

  #beginBallot(kind: 'preVote' | 'vote'): void {
    this.#role = 'candidate'
    this.#leader = null
    this.#ballot = {kind, granted: new Set(), refused: new Set()}
    this.#timer.restart(this.#now)
  }

  #countBallot(): void {
    const outcome = outcomeOf(this.config.voters, this.#ballot!)
    if (outcome === 'lost') this.#becomeFollower(this.#term, null)
    if (outcome !== 'won') return
    if (this.#ballot!.kind === 'preVote') this.#campaign(false)
    else this.#becomeLeader()
  }

  #becomeLeader(): void {
    assert(this.#role === 'candidate', 'only a candidate is elected')
    this.#role = 'leader'
    this.#leader = this.id
    this.#ballot = null
    // Entries of older terms are committed only through one of our own (3.6.2), so we need one at once (6.4).
    this.#log.append(this.#term, 'noop', '')
    this.#leading = new Leader(this.#options, this.#term, this.#log, this.#output, this.#now)
    this.#leading.broadcast(this.#now)
  }

  #isLoyal(): boolean {
    return this.#leading !== null || this.#timer.isLoyal(this.#now)
  }

  // Messages

  #receive(from: string, message: RaftMessage): void {
    if (from === this.id) return
    if (message.term < this.#term) return answerStale(this.#term, this.#output, from, message)
    // Ignore vote requests of our own term too: a reply may have just raised our term while our leader still leads.
    if (message.type === 'vote' && !message.force && this.#isLoyal()) return
    // A pre-vote only proposes a term, so it does not raise ours.
    const isProspect = message.type === 'preVote' || (message.type === 'preVoteReply' && message.granted)
    if (message.term > this.#term && !isProspect) this.#becomeFollower(message.term, null)
    this.#dispatch(from, message)
  }

  #dispatch(from: string, message: RaftMessage): void {
    switch (message.type) {
      case 'append':
        this.#follow(from)
        return answerAppend(this.#log, this.#output, from, message)
      case 'snapshot':
        this.#follow(from)
        return answerSnapshot(this.#log, this.#output, from, message)
      case 'appendReply':
      case 'snapshotReply':
      case 'received':
        this.#leading?.onReply(from, message, this.#now)
        return this.#commit()
      case 'vote':
        return this.#onVote(from, message)
      case 'voteReply':
        return this.#onBallotReply('vote', from, message)
      case 'preVote':
        return this.#onPreVote(from, message)
      case 'preVoteReply':
        return this.#onBallotReply('preVote', from, message)
      case 'timeoutNow':
        if (this.isVoter && this.#leading === null) this.#campaign(true)
        return
      default:
        unreachable(message)
    }
  }

  #onVote(from: string, {lastIndex, lastTerm}: VoteMessage): void {
    const isFree = this.#vote === from || (this.#vote === null && this.#leader === null)
    const granted = isFree && this.#log.isCoveredBy(lastIndex, lastTerm)
    if (granted) {
      this.#vote = from
      this.#timer.endTurns()
      this.#timer.restart(this.#now)
    }
    this.#output.send(from, {type: 'voteReply', term: this.#term, granted}, 'step')
  }

  #onPreVote(from: string, {term, lastIndex, lastTerm}: PreVoteMessage): void {
    // Send no answer: the leader is alive, and the asking node will hear from it.
    if (this.#isLoyal()) return
    const granted = term > this.#term && this.#log.isCoveredBy(lastIndex, lastTerm)
    if (granted) this.#timer.endTurns()
    // Two pre-votes have crossed, which is common on a slow network. Both would succeed, and the candidates would then
    // split the vote. So the node with the higher id withdraws.
    if (granted && this.#ballot?.kind === 'preVote' && from < this.id) this.#becomeFollower(this.#term, null)
    this.#output.send(from, {type: 'preVoteReply', term: granted ? term : this.#term, granted}, 'nothing')
  }

  /** Counts a reply to our vote request in this term, or to our pre-vote for the next term. */
  #onBallotReply(
    kind: 'preVote' | 'vote',
    from: string,
    {term, granted}: VoteReplyMessage | PreVoteReplyMessage,
  ): void {
    if (this.#ballot?.kind !== kind) return
    if (granted && term !== this.#term + (kind === 'preVote' ? 1 : 0)) return
    this.#ballot[granted ? 'granted' : 'refused'].add(from)
    this.#countBallot()
  }

  /** Follows the leader of the current term, from which a message has just arrived. */
  #follow(leader: string): void {
    assert(this.#leader === null || this.#leader === leader, 'a term has one leader')
    if (this.#role !== 'follower' || this.#leader !== leader) this.#becomeFollower(this.#term, leader)
    this.#timer.heardLeader(this.#now)
    this.#timer.restart(this.#now)
  }

  // Commitment

  /**
   * Commits the last entry that is durable on a majority, if it is from the leader's own term. An older entry could
   * still be replaced (3.6.2).
   */
  #commit(): void {
    if (this.#leading === null) return
    const log = this.#log
    const index = this.#leading.matchOfMajority(this.#output.durableIndex)
    if (index <= log.commitIndex || log.termAt(index) !== this.#term) return
    const wasChanging = !log.isConfigCommitted
    log.commitTo(index)
    this.#leading.replicate(this.#now)
    if (wasChanging && log.isConfigCommitted) this.#onConfigCommitted(this.#leading)
  }

  /**
   * Updates the peers once a configuration is committed. A leader that is no longer a voter steps down only now
   * (4.2.2).
   */
  #onConfigCommitted(leading: Leader): void {
    if (this.isVoter) {
      leading.updatePeers(this.#now)
    } else {
      leading.bequeath()
      this.#becomeFollower(this.#term, null)
    }
  }

  #sendToVoters(message: RaftMessage, needs: Durability): void {
    for (const to of this.config.voters) if (to !== this.id) this.#output.send(to, message, needs)
  }
}
