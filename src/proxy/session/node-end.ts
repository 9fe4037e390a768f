/**
 * A session's side toward the cluster. It finds a node for the waiting requests, pairs the node's replies with them,
 * and decides what follows when a request is handed back or refused, or the connection is lost.
 *
 * Hot path: `npm run bench -- proxy`.
 */
import {DATABASE_PATIENCE_MS} from '../../constants.ts'
import {ERR_LOADING, NOTICE_START, type NoticeKind} from '../../protocol/proxy-talk.ts'
import {DOUBT_PATIENCE_MS} from '../limits.ts'
import {LostRead} from './lost-read.ts'
import {Patience} from './patience.ts'
import {betterNode} from './placement.ts'
import {INVALIDATE_ALL, MINUS, OUTCOME_UNKNOWN, errorReply, lineText, startsWith} from './replies.ts'
import {Uplink, type LossCause, type UplinkOwner} from './uplink.ts'
import {LaneFlight} from './lane-flight.ts'
import type {HandBack} from '../../protocol/kvbatch.ts'
import type {SessionHost} from '../host.ts'
import type {Endpoint} from '../nodes/node-list.ts'
import type {BlockedPop} from './blocked-pop.ts'
import type {Conversation} from './conversation.ts'
import type {Link} from './link.ts'
import type {QueuedRequest, RequestQueue} from './request-queue.ts'

/**
 * A node that has held a blocking request for this long must have had a master. A node that keeps handing requests back
 * for this long may be cut off.
 */
const SETTLED_MS = 1_000
/** An idle client is connected to a node only after this time, so that after a node's death busy clients go first. */
const IDLE_CONNECT_MS = 1_000

export class NodeEnd implements UplinkOwner {
  readonly uplink: Uplink
  readonly lanes: LaneFlight
  /** True if the client's cache must be invalidated once tracking works again, even if the client sends nothing. */
  owesInvalidation = false
  readonly #host: SessionHost
  readonly #talk: Conversation
  readonly #queue: RequestQueue
  readonly #pop: BlockedPop
  readonly #patience = new Patience()
  readonly #lostRead = new LostRead()
  /** `#avoided` is the node that failed last. `#placedAtMs` is when the session last chose a node. */
  #avoided: Endpoint | null = null
  #placedAtMs = 0
  /** When the session began to wait for a free handshake slot, or null if it is not waiting. */
  #queuedAtMs: number | null = null
  /** The request whose long reply is being streamed, or null if the streamed frame is a message. */
  #streamed: QueuedRequest | null = null
  #isStreamMuted = false
  /** When the session connects to a node even if its client is idle. Without a node, CLIENT KILL would not find it. */
  #connectsAtMs: number

  constructor(host: SessionHost, talk: Conversation, pop: BlockedPop) {
    this.#host = host
    this.#talk = talk
    this.#queue = talk.queue
    this.#pop = pop
    this.#connectsAtMs = host.clock.nowMs + IDLE_CONNECT_MS
    this.uplink = new Uplink(host, talk, this)
    this.lanes = new LaneFlight(host, talk)
  }

  /**
   * Sends the requests that may be sent now. The queue must not be empty. Returns true if it answered requests instead.
   */
  send(): boolean {
    const {head, sentCount, unsent} = this.#queue
    const {flight} = this.#talk
    if (this.lanes.isUnderWay) return this.lanes.deliver()
    if (sentCount > 0) {
      if (unsent !== null && !this.uplink.link!.isSpent) flight.send(this.uplink.link!, this.#takesBatches)
      return false
    }
    const isReady = !flight.isLostForGood(true) && this.connect()
    if (this.#queue.head !== head) return true
    if (flight.isLostForGood(!isReady || this.#takesBatches)) {
      this.#lostRead.reset()
      this.#talk.answer(OUTCOME_UNKNOWN)
      return true
    }
    if (!isReady || this.lanes.reviewWatch()) return false
    if (this.#patience.failures === 0 && this.lanes.begin(this.uplink.link!)) return false
    if (this.#talk.transaction.needsWatchAtNode(head!.kind)) {
      this.lanes.watch.move(this.uplink, () => this.#talk.owner.wake())
      return false
    }
    this.lanes.report(this.uplink.link!)
    flight.send(this.uplink.link!, this.#takesBatches)
    return false
  }

  /** True if requests may be sent in batches. A RESP2 subscriber needs none, because it cannot send writes. */
  get #takesBatches(): boolean {
    return this.uplink.link!.takesBatches && (this.#talk.settings.protocol === 3 || !this.#talk.subscriptions.isActive)
  }

  /**
   * Connects to a node if necessary. Returns true if the connection is ready for a new flight. Nothing may be in
   * flight.
   */
  connect(): boolean {
    const {uplink} = this
    const {transaction, subscriptions, settings, owner} = this.#talk
    const {nowMs} = this.#host.clock
    if (uplink.link?.isSpent) uplink.leave()
    if (owner.isOver) return false
    if (this.#queuedAtMs !== null) this.#patience.excuse(nowMs - this.#queuedAtMs)
    this.#queuedAtMs = null
    if (this.#isOutOfPatience()) return this.#giveUp()
    if (!this.#patience.mayTry(nowMs)) return this.#tryLater()
    if (uplink.isBusy) return false
    const next = this.#nextNode()
    if (next !== null && this.#host.nodes.handshakes.mayBegin(owner)) {
      this.#placedAtMs = nowMs
      uplink.open(next)
      return false
    }
    if (uplink.link === null && next !== null) {
      this.#queuedAtMs = nowMs
      return false
    }
    if (uplink.link === null) {
      this.#patience.fail(nowMs)
      return this.#tryLater()
    }
    const mayAskHello = !transaction.isOpen && !subscriptions.isActive && settings.caching === null
    return uplink.prepare() && (!mayAskHello || uplink.isHelloCurrent())
  }

  /** True if a subscriber has no ready node connection. It needs one even if it sends nothing. */
  get owesSubscriptions(): boolean {
    return this.#talk.subscriptions.isActive && (this.uplink.link?.isShakingHands ?? true)
  }

  #isOutOfPatience(): boolean {
    const patience = this.#patience
    if (patience.failures === 0) return false
    patience.extend(this.#host.nodes.patienceMs)
    if (this.#talk.flight.isInDoubt) patience.extend(DOUBT_PATIENCE_MS)
    return patience.isOver(this.#host.clock.nowMs)
  }

  /** Called when no request is waiting for a node. Connects an idle session when that is due. */
  rest(): void {
    this.#patience.reset()
    if (this.#wantsNode) this.connect()
  }

  get #wantsNode(): boolean {
    return this.uplink.link === null && this.#host.clock.nowMs >= this.#connectsAtMs && this.#host.nodes.hasGood
  }

  tick(): void {
    this.uplink.tick()
    this.lanes.tick()
    if (this.uplink.link?.isShakingHands === false && this.#queue.sentCount === 0) this.lanes.report(this.uplink.link)
    if (this.#isUnheard()) this.uplink.leave()
    if (this.#patience.failures > 0 || this.#queuedAtMs !== null || this.#wantsNode) this.#talk.owner.wake()
  }

  #nextNode(): Endpoint | null {
    const {link, isPinned} = this.uplink
    if (link === null)
      return this.#lostRead.suspect ?? this.#host.nodes.choose(this.#talk.settings.database, this.#avoided)
    return isPinned || this.#patience.failures > 0
      ? null
      : betterNode(this.#host, this.#talk, link.endpoint, this.#placedAtMs)
  }

  #tryLater(): false {
    this.#host.later(this.#talk.owner)
    return false
  }

  #giveUp(): false {
    this.#lostRead.reset()
    this.uplink.leave()
    if (this.#queue.head === null) this.#talk.owner.disconnect('no_node', 'no node answers')
    else this.#talk.giveUp()
    this.#patience.reset()
    return false
  }

  /**
   * True if the node has been silent for so long that the connection counts as lost. This applies only to a shared
   * address, where the probe may reach a different node, and only if a retry is harmless.
   */
  #isUnheard(): boolean {
    const {head, sentCount} = this.#queue
    const {link, heardAtMs} = this.uplink
    const {flight, subscriptions} = this.#talk
    if (sentCount === 0 || link!.endpoint.nodeCount === 1 || this.#patience.failures > 0) return false
    if (head!.mayWait || flight.isRisky || subscriptions.isActive || link!.reader.isStreaming) return false
    if (head!.command.name.startsWith('wait')) return false
    return this.#host.clock.nowMs - Math.max(heardAtMs, flight.beganAtMs) > DATABASE_PATIENCE_MS + SETTLED_MS
  }

  /** The client's request that the next reply answers, or null if none is in flight. */
  get #awaited(): QueuedRequest | null {
    return this.#queue.sentCount > 0 ? this.#queue.head : null
  }

  frame(bytes: Buffer, from: number, to: number): void {
    const talk = this.#talk
    const request = this.#awaited
    if (startsWith(bytes, from, to, NOTICE_START))
      return this.#notice(bytes.toString('latin1', from + NOTICE_START.length, to - 2))
    if (this.uplink.link?.isShakingHands && talk.subscriptions.isOwnReply(bytes, from, to))
      return this.uplink.take(bytes, from, to)
    const role = talk.subscriptions.roleOf(bytes, from, to, request, talk.settings.protocol)
    if (role === 'reply') {
      // An unsolicited reply is an error that the node sends just before it closes the connection.
      if (request === null) return this.uplink.isBusy ? this.uplink.take(bytes, from, to) : this.uplink.leave()
      if (bytes[from] === MINUS && this.#isRetried(request, lineText(bytes, from, to))) return
      this.#progress()
      this.#checkSettings(request)
      if (!this.#pop.takes(request, this.uplink.link!, bytes, from, to)) talk.answer(bytes, from, to)
      return
    }
    if (role !== 'message' || talk.cursor.admits()) talk.client.write(bytes, from, to)
    if (role !== 'confirmation') return
    this.#progress()
    if (talk.subscriptions.confirm(bytes, to, request!)) talk.finish(false)
  }

  /** Handles a notice from the node (protocol/proxy-talk.ts). Unknown kinds, from later versions, are ignored. */
  #notice(line: string): void {
    const {cursor, flight, owner} = this.#talk
    const kind = line.split(' ', 1)[0] as NoticeKind
    const text = line.slice(kind.length + 1)
    if (kind === 'next') {
      if (!cursor.announce(text)) this.#talk.noteGap()
    } else if (kind === 'at') cursor.moveTo(text)
    else if (kind === 'proof') cursor.keepProof(text)
    else if (kind === 'gap') this.#talk.noteGap()
    else if (kind === 'paused') flight.pausedCount = this.#queue.sentCount
    else if (kind === 'closed') owner.cutOff('by_node', `its node has closed it because of ${text}`)
    else if (kind === 'goodbye' && this.uplink.link!.entry !== null) this.uplink.leave('goodbye')
    else if (kind === 'blocked' && this.#awaited !== null) {
      flight.isBlocked = this.#awaited.hasBlocked = true
      this.#progress()
    }
  }

  /**
   * If EXEC may have been answered from a receipt, the transaction's settings were applied to another connection. This
   * one is then retired, so that its replacement gets those settings.
   */
  #checkSettings({kind}: QueuedRequest): void {
    const {transaction, flight} = this.#talk
    if (kind === 'exec' && transaction.hasSettings && flight.isInDoubt) this.uplink.link!.isSpent = true
  }

  beginStream(start: Buffer): boolean {
    const {subscriptions, settings, transaction, postponed} = this.#talk
    const request = this.#awaited
    const role = subscriptions.roleOf(start, 0, start.length, request, settings.protocol)
    const isNeededWhole =
      request === null || (request.putBack ?? request.bundled) !== null || start[0] === MINUS || transaction.hasSettings
    if (role !== 'message' && (role !== 'reply' || isNeededWhole || !postponed.isEmpty)) return false
    // Deliver a held pop reply first, because nothing may be written between the pieces of the streamed frame.
    this.#pop.deliver()
    this.#streamed = role === 'reply' ? request : null
    this.#isStreamMuted = this.#streamed ? this.#talk.replyMode.mutes(this.#streamed) : !this.#talk.cursor.admits()
    if (!this.#isStreamMuted) this.#talk.client.write(start)
    return true
  }

  stream(bytes: Buffer, from: number, to: number, isLast: boolean): void {
    if (!this.#isStreamMuted) this.#talk.client.writeMore(bytes, from, to)
    if (!isLast || this.#streamed === null) return
    this.#streamed = null
    this.#progress()
    this.#talk.finish(false)
  }

  #progress(): void {
    this.#patience.reset()
    this.#lostRead.reset()
    this.#avoided = null
  }

  /** Returns true if the proxy handles this error itself, usually by a retry, instead of passing it to the client. */
  #isRetried(request: QueuedRequest, error: string): boolean {
    const {flight, subscriptions, owner} = this.#talk
    const handBack = flight.handBackIn(error)
    if (handBack !== null) this.#handedBack(handBack)
    else if (flight.isSwapRefusal(error)) this.#talk.postponed.add()
    else if (error === ERR_LOADING && this.#isQueued(request)) this.#moveTransaction()
    // Pass on a script's error, since a script can return any text. A read-only script may be retried on LOADING.
    else if (
      (request.command.isScript && !(error === ERR_LOADING && request.kind === 'read')) ||
      subscriptions.isActive
    )
      return false
    else if (error.startsWith('ERR Protocol error')) owner.disconnect('refused', error, errorReply(error))
    else if (error.startsWith('LOADING')) return this.#triesElsewhere(request)
    // For a batch in doubt CLUSTERDOWN is final, because a master has already looked for the receipt.
    else return error.startsWith('CLUSTERDOWN') && !flight.isInDoubt && this.#triesElsewhere(request)
    return true
  }

  #isQueued({kind}: QueuedRequest): boolean {
    return this.#talk.transaction.isOpen && kind !== 'exec'
  }

  /** Repeats the transaction on another node. This one has refused a queued command, and so would abort at EXEC. */
  #moveTransaction(): void {
    this.#fail(this.#talk.flight.beganAtMs)
    this.#talk.flight.notRun()
    this.uplink.leave()
  }

  /**
   * Retries on another node a request that this node refused to run. Returns false if the client must get the error.
   * This node may have run the requests after it.
   */
  #triesElsewhere(request: QueuedRequest): boolean {
    const {flight} = this.#talk
    const {nowMs} = this.#host.clock
    const isAlone = this.#queue.sentCount === 1
    if ((flight.mode === 'transaction' && request.kind !== 'exec') || (!isAlone && flight.isRisky)) return false
    this.#fail(request.mayWait ? nowMs : flight.beganAtMs)
    this.uplink.link!.isSpent = true
    if (this.#isOutOfPatience() && !flight.isInDoubt) return false
    if (isAlone || flight.mode === 'plain') flight.notRun()
    this.uplink.leave()
    return true
  }

  #handedBack(handBack: HandBack): void {
    const {uplink} = this
    const {transaction, flight} = this.#talk
    const link = uplink.link!
    const {nowMs} = this.#host.clock
    // Restart the timeout, as a node does, if a master has worked on the requests or a new master has answered.
    if (nowMs - flight.beganAtMs > SETTLED_MS || (handBack.reason === 'stale' && handBack.isPartial))
      this.#patience.reset()
    if (handBack.reason !== 'back' || !flight.hasProgressed) this.#fail(nowMs)
    uplink.skip(this.#queue.sentCount - 1)
    link.stamp = handBack.stamp
    if (handBack.reason === 'off') uplink.stopBatches()
    if (transaction.isOpen) transaction.lose()
    flight.handedBack(handBack)
    if (Math.min(this.#patience.waitedMs(nowMs), nowMs - link.openedAtMs) > SETTLED_MS) uplink.leave()
  }

  /** Records a failed attempt, after which the requests in flight must be sent again. */
  #fail(sinceMs: number): void {
    const {nowMs} = this.#host.clock
    if (this.#queue.head!.mayWait && nowMs - this.#talk.flight.beganAtMs > SETTLED_MS) this.#patience.reset()
    this.#patience.fail(nowMs, sinceMs)
    this.#host.counts.retries++
  }

  lost({endpoint, isShakingHands, reader}: Link, cause: LossCause): void {
    const {flight, subscriptions, transaction, settings, client, owner} = this.#talk
    const {nowMs} = this.#host.clock
    const request = this.#awaited
    this.#avoided = endpoint
    if (request !== null) this.#fail(nowMs)
    else if (isShakingHands || (transaction.isOpen && this.#queue.head !== null)) this.#patience.fail(nowMs)
    const isPlanned = cause === 'goodbye'
    this.#connectsAtMs = nowMs + (isPlanned ? 0 : IDLE_CONNECT_MS)
    if (isPlanned && request !== null) flight.notRun()
    else flight.lost()
    transaction.lose()
    if (endpoint === this.#lostRead.suspect) return this.#refuseRead()
    if (isShakingHands) return
    this.#host.counts[isPlanned ? 'moves' : 'losses']++
    if (reader.isStreaming) return owner.disconnect('cut_reply', 'its node was lost in the middle of a long reply')
    if ((subscriptions.isActive && !subscriptions.canResume) || settings.tracking === 'redirected')
      return owner.disconnect('gap', 'it may have missed messages')
    if (subscriptions.isActive && !isPlanned && !this.#talk.cursor.isReliable) this.#talk.noteGap()
    if (owner.isOver) return
    if (settings.isIncomplete) return owner.disconnect('login', 'it has too many settings to repeat')
    this.owesInvalidation = settings.tracking === 'on' && settings.protocol === 3
    if (this.owesInvalidation) client.write(INVALIDATE_ALL)
    if (request?.kind === 'read' && flight.mode === 'plain' && !isPlanned) this.#readLost(endpoint, cause === 'closed')
  }

  /** A node does not count against the read if the proxy left it early. */
  #readLost(endpoint: Endpoint, isByNode: boolean): void {
    if (!isByNode && this.#host.clock.nowMs - this.#talk.flight.beganAtMs < DATABASE_PATIENCE_MS) return
    if (this.#lostRead.add(endpoint) && (!isByNode || this.#isOutOfPatience())) this.#refuseRead()
  }

  #refuseRead(): void {
    this.#lostRead.reset()
    this.#talk.answer(OUTCOME_UNKNOWN)
  }

  connected(): void {
    this.#lostRead.suspect = null
    if (this.owesInvalidation) this.#talk.client.write(INVALIDATE_ALL)
    this.owesInvalidation = false
  }
}
