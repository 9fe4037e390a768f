/**
 * One client of the proxy. It does no I/O and reads no clock: host.ts is all that it needs.
 *
 *   client -> Intake -> RequestQueue -> Flight -> Uplink -> node
 *   client <- ClientEnd <- Conversation <- NodeEnd <- ReplyReader <- node
 *
 * Requests for one bucket of the spread database go to their masters through a LaneFlight instead.
 *
 * This file joins the parts, and ends the session when the client leaves or the proxy stops. Event handlers only record
 * what has happened. `advance` acts on that afterwards, so the requests of one socket read are sent together.
 *
 * Hot path: `npm run bench -- proxy`.
 */
import {PRESUMED_BLOCKED_MS, UNREAD_REPLY_BYTES_MAX} from '../../constants.ts'
import {Backlog} from '../../resp/backlog.ts'
import {STALL_MS, UNREAD_BYTES_MAX} from '../limits.ts'
import {BlockedPop} from './blocked-pop.ts'
import {ClientEnd} from './client-end.ts'
import {Conversation, type Owner} from './conversation.ts'
import {Intake} from './intake.ts'
import {NodeEnd} from './node-end.ts'
import {errorReply} from './replies.ts'
import type {ClientLimits, OutputLimit} from '../../protocol/client-limits.ts'
import type {Channel, ChannelListener, DisconnectReason, SessionHost} from '../host.ts'
import type {QueuedRequest, RequestQueue} from './request-queue.ts'

/** The size limit for an incomplete request before the login: ten arguments of 16 KB, as in Redis. */
const UNAUTHENTICATED_BYTES_MAX = 160 * 1024
const UNAUTHENTICATED = errorReply('ERR Protocol error: unauthenticated bulk length')
const IDLE_MS = 2_000
/** Disconnects for these reasons are logged at debug level, because they are too common or harmless for a warning. */
const QUIET_REASONS: readonly DisconnectReason[] = ['gap', 'idle']

export class Session implements ChannelListener, Owner {
  /** True once the session has ended and needs no node. The client may still have replies to read. */
  isOver = false
  readonly #host: SessionHost
  readonly #client: ClientEnd
  readonly #talk: Conversation
  readonly #queue: RequestQueue
  readonly #intake: Intake
  /** The input that came while the queue was full. Raw bytes take far less memory than queued requests. */
  readonly #backlog = new Backlog()
  readonly #pop: BlockedPop
  readonly #node: NodeEnd
  #isPlanned = false
  #isDraining = false
  /** The blocking request that was at the head of the queue at the last tick, and when it was first seen there. */
  #waiting: {readonly request: QueuedRequest; readonly sinceMs: number} | null = null

  constructor(host: SessionHost, channel: Channel) {
    this.#host = host
    this.#client = new ClientEnd(host, channel, () => this.#outputLimit)
    this.#talk = new Conversation(host, this.#client, this)
    this.#queue = this.#talk.queue
    this.#intake = new Intake(this.#queue, this.#talk.replyMode, host.counts)
    this.#pop = new BlockedPop(host, this.#talk)
    this.#node = new NodeEnd(host, this.#talk, this.#pop)
  }

  /** The memory that counts toward `maxmemory-clients`. */
  get bufferedBytes(): number {
    const inputBytes = this.#backlog.bytes + this.#intake.heldBytes + this.#queue.bytes + this.#talk.transaction.bytes
    return inputBytes + this.#client.unreadBytes + this.#node.lanes.bufferedBytes
  }

  receive(bytes: Buffer, length: number): void {
    if (this.isOver) return
    this.#client.activeAtMs = this.#host.clock.nowMs
    if (this.#queue.isFull || !this.#backlog.isEmpty) this.#backlog.add(bytes.subarray(0, length))
    else this.#intake.read(bytes, length)
    this.#client.setPaused(this.#mustPause)
    this.wake()
  }

  /**
   * True if reading from the client must pause. Behind a command that is blocked, or held by CLIENT PAUSE, reading goes
   * on to notice a disconnect.
   */
  get #mustPause(): boolean {
    const queue = this.#queue
    return (queue.isFull && !queue.head!.hasBlocked && this.#talk.flight.pausedCount === 0) || this.#awaitsLogin
  }

  #takeBacklog(): void {
    const backlog = this.#backlog
    while (!backlog.isEmpty && !this.#queue.isFull) {
      const bytes = backlog.take()
      this.#intake.read(bytes, bytes.length)
    }
    if (backlog.isEmpty && this.#client.hasEnded) this.#intake.stop()
    else if (backlog.exceeds(this.#limits.inputBytes))
      this.cutOff('input_limit', 'its requests behind a blocked command exceed client-query-buffer-limit')
  }

  /** Called when the client has closed its sending side. The requests received so far still run. */
  ended(): void {
    this.#client.hasEnded = true
    // Stop now if no input is left, or if the first request has blocked: the requests after a blocked one never run.
    if (this.#backlog.isEmpty || this.#pop.isHolding || this.#queue.head?.hasBlocked) this.#intake.stop()
    this.wake()
  }

  closed(): void {
    this.#client.isGone = true
    this.ended()
  }

  backlogChanged(): void {
    this.wake()
  }

  wake(): void {
    if (this.#isPlanned) return
    this.#isPlanned = true
    this.#host.soon(this)
  }

  advance(): void {
    const {uplink} = this.#node
    this.#isPlanned = false
    if (this.#pop.isHolding) return
    if (this.#client.isTooSlow) this.cutOff('output_limit', 'its unread replies exceed client-output-buffer-limit')
    while (!this.isOver && this.#step());
    if (this.#node.lanes.isUnderWay && this.#node.lanes.heldBytes > UNREAD_REPLY_BYTES_MAX)
      this.cutOff('output_limit', 'too many of its replies wait for an earlier one')
    if (this.isOver) return this.#closeWhenRead()
    this.#client.setPaused(this.#mustPause)
    uplink.link?.channel.setPaused(this.#leavesRestWithNode)
  }

  /**
   * True if reading from the node should pause: the client is slowly reading one long reply, and no other reply or
   * message can be waiting behind it.
   */
  get #leavesRestWithNode(): boolean {
    const {subscriptions, settings} = this.#talk
    if (!this.#node.uplink.link!.reader.isStreaming || this.#client.unreadBytes <= UNREAD_BYTES_MAX) return false
    return this.#queue.head?.next === null && !subscriptions.isActive && settings.tracking === 'off'
  }

  get #limits(): ClientLimits {
    return this.#node.uplink.link?.endpoint.status?.limits ?? this.#host.nodes.limits
  }

  get #outputLimit(): OutputLimit {
    return this.#talk.subscriptions.isSubscribed ? this.#limits.pubsub : this.#limits.normal
  }

  tick(): void {
    const {nowMs} = this.#host.clock
    this.#client.tick()
    this.#closeIfIdle(nowMs - this.#client.activeAtMs)
    if (this.isOver) return
    if (this.#client.isTooSlow || !this.#backlog.isEmpty) this.wake()
    this.#node.tick()
    this.#presumeBlocked(nowMs)
    if (nowMs - this.#node.uplink.heardAtMs > IDLE_MS) this.#queue.shrink()
  }

  #closeIfIdle(idleMs: number): void {
    const limitMs = this.#limits.idleMs
    const waitsForNode = this.#queue.head !== null && !(this.#node.uplink.link && this.#leavesRestWithNode)
    if (this.isOver) {
      if (idleMs <= STALL_MS) return
      this.#host.counts.disconnects.stalled++
      this.destroy()
    } else if (waitsForNode || this.#talk.subscriptions.isActive) this.#client.activeAtMs = this.#host.clock.nowMs
    else if (limitMs > 0 && idleMs > limitMs) this.cutOff('idle', 'it was idle for longer than the setting timeout')
  }

  /**
   * Treats a blocking request as blocked after a while, even without the node's notice. So if a worker disconnects
   * during an outage, nothing is popped for it when the master is back.
   */
  #presumeBlocked(nowMs: number): void {
    const request = this.#queue.head
    if (!request?.mayWait || request.hasBlocked) this.#waiting = null
    else if (request !== this.#waiting?.request) this.#waiting = {request, sinceMs: nowMs}
    else if (nowMs - this.#waiting.sinceMs >= PRESUMED_BLOCKED_MS) {
      request.hasBlocked = true
      this.wake()
    }
  }

  /** Disconnects the client for `maxmemory-clients`. Returns false instead if it has sent CLIENT NO-EVICT ON. */
  evict(): boolean {
    if (this.#talk.settings.isNoEvict) return false
    this.cutOff('evicted', 'the clients of the proxy exceed maxmemory-clients')
    return true
  }

  cutOff(reason: DisconnectReason, why: string): void {
    if (!this.isOver) this.disconnect(reason, why)
    if (!this.#client.flush()) this.destroy()
  }

  /**
   * Ends the session as soon as no request or transaction is in progress. With `isUrgent` it accepts no new requests.
   */
  drain(isUrgent: boolean): void {
    this.#isDraining = true
    if (isUrgent) this.#intake.stop()
    this.wake()
  }

  destroy(): void {
    this.#client.destroy()
    this.#end()
    this.#closeWhenRead()
  }

  disconnect(reason: DisconnectReason, why: string, words?: Buffer): void {
    if (this.isOver) return this.wake()
    this.#host.counts.disconnects[reason]++
    this.#host.log[QUIET_REASONS.includes(reason) ? 'debug' : 'warn']({reason}, `a client is disconnected: ${why}`)
    this.#end()
    if (words !== undefined) this.#client.write(words)
  }

  /**
   * True if a remote client has sent a large incomplete request, and no node has authenticated it yet. The proxy then
   * buffers no more of its input.
   */
  get #awaitsLogin(): boolean {
    if (!this.#client.isRemote || this.#intake.heldBytes <= UNAUTHENTICATED_BYTES_MAX) return false
    const {hasLogin, wasLetIn} = this.#talk.settings
    return !hasLogin && !wasLetIn && this.#node.uplink.needsLogin !== false
  }

  /** Does the session's next piece of work. Returns true if there may be more to do at once. */
  #step(): boolean {
    if (!this.#backlog.isEmpty) this.#takeBacklog()
    if (this.isOver) return false
    this.#talk.postponed.requeue()
    const {head, sentCount} = this.#queue
    if (head === null) return this.#whenIdle()
    // As in Redis, a blocking command that finds an element at once still runs after its client has closed.
    const isDropped = this.#client.hasEnded && this.#talk.flight.pausedCount > 0
    const isGivenUp = this.#isDraining || isDropped || (this.#client.hasEnded && head.hasBlocked)
    const mustNotWait = head.mayWait && isGivenUp && !this.#talk.transaction.isOpen
    if (mustNotWait ? !this.#recall(head) : isDropped) return this.#end()
    if (head.kind !== 'quit' || sentCount > 0) return this.#node.send()
    if (this.#node.uplink.link?.reader.isStreaming) return false
    if (!this.#talk.replyMode.mutes(head)) this.#client.write(head.ownReply!)
    return this.#end()
  }

  #whenIdle(): boolean {
    const {uplink} = this.#node
    const isBetweenRequests = !this.#talk.transaction.isUnderWay && this.#intake.heldBytes === 0
    const isDone = this.#intake.isStopped || (this.#isDraining && isBetweenRequests)
    if (isDone && (this.#client.hasEnded || !uplink.link?.reader.isStreaming)) return this.#end()
    if (this.#awaitsLogin && uplink.needsLogin) {
      this.#intake.end(UNAUTHENTICATED)
      return true
    }
    if (this.#node.owesInvalidation || this.#node.owesSubscriptions || this.#awaitsLogin) this.#node.connect()
    else this.#node.rest()
    return false
  }

  /**
   * Cancels the blocking request at the head of the queue. Returns false if it has popped nothing that could be lost,
   * so that the session can end at once.
   */
  #recall(head: QueuedRequest): boolean {
    const {flight} = this.#talk
    const {link} = this.#node.uplink
    const isInFlight = this.#queue.sentCount > 0
    if (head.kind === 'blockingRead' || (this.#client.isGone && head.putBack === null)) return false
    if (!isInFlight && (!flight.isInDoubt || flight.isLostForGood(true))) return false
    if (flight.isRecalled) return true
    flight.isRecalled = true
    this.#pop.beLast()
    this.#intake.stop()
    this.#queue.keepOnlyHead()
    if (!isInFlight) return true
    // On a half-close the node cancels the wait, sends anything it has popped, and closes. If no reply comes, the next
    // attempt fetches the receipt.
    link!.isSpent = true
    link!.channel.halfClose()
    return true
  }

  #end(): false {
    this.isOver = true
    this.#pop.close()
    this.#intake.stop()
    this.#node.uplink.close()
    this.#node.lanes.close()
    this.#queue.clear()
    this.#backlog.clear()
    this.#talk.flight.release()
    this.wake()
    return false
  }

  #closeWhenRead(): void {
    this.#client.setPaused(false)
    if (!this.#client.flush()) return
    this.#client.close()
    this.#host.forget(this)
  }
}
