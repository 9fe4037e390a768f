/**
 * Sends a client's requests for the spread database straight to their masters (tunnel/lane-batch.ts). A batch is any
 * number of requests of one bucket each, or a WATCH, or one transaction or write over several buckets, or a run of
 * reads over several buckets. The client has no other requests in flight meanwhile. Requests that a lane cannot answer
 * go through the client's own node:
 *
 *   handed back, or a lost read   only those requests, as a new flight
 *   a lost write                  the whole rest of the batch, as its second attempt
 *
 * Hot path: `npm run bench -- route`.
 */
import {LANE_REQUEST_BYTES_MAX, Lane, LaneBatch, LaneRequest, type LaneOwner} from '../../tunnel/lane-batch.ts'
import {ReplySplitter} from '../../tunnel/reply-splitter.ts'
import {STREAM_IDLE_MS} from '../../tunnel/limits.ts'
import {encodeRequest} from '../../resp/request-encoder.ts'
import {MINUS, OK, QUEUED} from './replies.ts'
import {bundleHead} from './bundle.ts'
import {LaneWatch} from './lane-watch.ts'
import type {LaneState} from '../../protocol/proxy-talk.ts'
import type {StreamReader} from '../../tunnel/stream.ts'
import type {SessionHost} from '../host.ts'
import type {Endpoint} from '../nodes/node-list.ts'
import type {Conversation} from './conversation.ts'
import type {Link} from './link.ts'
import type {QueuedRequest} from './request-queue.ts'

/**
 * After a failed lane batch, the next flights avoid the lanes. Each further failure doubles their number, up to this.
 */
const DETOURS_MAX = 64
/** The limit for a lane's name, user and password, so that its opening fits one tunnel frame even if fully escaped. */
const TEXT_CHARS_MAX = 4096

class ClientLane extends Lane implements StreamReader {
  /** When the lane last had a request, by the clock's `nowMs`. */
  usedAtMs = 0
  readonly splitter = new ReplySplitter(this)

  data(bytes: Buffer, from: number, to: number): void {
    this.splitter.receive(bytes, from, to)
  }

  closed(): void {
    this.lose()
  }
}

export class LaneFlight implements LaneOwner {
  readonly positions = 'in the batch'
  readonly watch: LaneWatch
  readonly #host: SessionHost
  readonly #talk: Conversation
  readonly #batch = new LaneBatch(this)
  readonly #lanes = new Map<Endpoint, ClientLane>()
  /**
   * The login and settings of the open lanes. Null if they are too long for an opening, so the client uses no lanes.
   */
  #state: LaneState | null = null
  /** The version of the settings from which `#state` was made. */
  #settingsVersion = -1
  #detours = 0
  #detoursLeft = 0
  /** The name of the last command sent on a lane, until it is reported to the client's own node. Otherwise ''. */
  #unreported = ''
  /** If the batch is a transaction, the number of its requests before EXEC. Otherwise 0. */
  #queuedCount = 0

  constructor(host: SessionHost, talk: Conversation) {
    this.#host = host
    this.#talk = talk
    this.watch = new LaneWatch(talk.transaction)
  }

  get isUnderWay(): boolean {
    return this.#batch.requests.length > 0
  }

  /** The size of the replies that wait for an earlier reply. */
  get heldBytes(): number {
    return this.#batch.heldBytes
  }

  /** The size of the waiting replies plus the incomplete ones. */
  get bufferedBytes(): number {
    return [...this.#lanes.values()].reduce((sum, {splitter}) => sum + splitter.heldBytes, this.heldBytes)
  }

  /**
   * Sends the requests at the head of the queue on lanes. Returns false if the first request must go through `link`
   * instead, which must be ready.
   */
  begin(link: Link): boolean {
    const {queue, flight} = this.#talk
    const {nodes} = this.#host
    const batch = this.#batch
    const head = queue.head!
    const {hasWideLanes: isWide = false, hasCrossingLanes: mayCross = false} = link.endpoint.status ?? {}
    if ((head.bucket < 0 && head.kind !== 'multi') || !this.#mayUseLanes(link) || this.reviewWatch()) return false
    if (isWide && !this.#talk.replyMode.mutes(head) && bundleHead(queue)) return false
    this.#queuedCount = 0
    if (head.kind === 'multi') {
      if (isWide) this.#addTransaction(head, mayCross)
    } else if (head.kind === 'watch') {
      if (isWide && this.watch.takes(head) && this.#takes(head, head.bucket)) this.#add(head, head.bucket)
    } else if (!head.crosses) this.#addPlain(isWide)
    else if (mayCross) this.#addCrossing(head)
    if (!this.isUnderWay) return false
    batch.send(flight.beginOnLanes(batch.requests.length, batch.writeCount, nodes.hello!.stamp))
    return true
  }

  #addPlain(isWide: boolean): void {
    for (let one = this.#talk.queue.head; one !== null && !one.crosses && one.kind !== 'watch'; one = one.next) {
      if (!this.#takes(one, one.bucket) || (!isWide && one.command.laneKeys!.first !== 1)) return
      this.#add(one, one.bucket)
    }
  }

  /** Reads that follow a read share its lane, on which they run in their order. */
  #addCrossing(head: QueuedRequest): void {
    for (let one: QueuedRequest | null = head; one?.crosses && this.#takes(one, head.bucket); one = one.next) {
      if (one !== head && (one.kind !== 'read' || head.kind !== 'read')) return
      this.#add(one, head.bucket)
    }
  }

  #add({bytes, from, to, kind, command}: QueuedRequest, bucket: number): void {
    const request = new LaneRequest(bytes, from, to, bucket, kind === 'write')
    request.isScript = command.isScript
    this.#batch.add(request)
    this.#unreported = command.name
  }

  /** Does nothing unless the whole transaction has arrived, and each of its commands could take a lane. */
  #addTransaction(multi: QueuedRequest, mayCross: boolean): void {
    const isWatched = this.#talk.transaction.watch !== 'none'
    const bucket = isWatched ? this.watch.bucket : (multi.next?.bucket ?? -1)
    if (bucket < 0 || (isWatched && this.watch.lane === null)) return
    const fits = (one: QueuedRequest): boolean =>
      (mayCross || (one.bucket === bucket && !one.crosses && !one.command.isScript)) && this.#takes(one, bucket)
    const requests = [multi]
    let one = multi.next
    for (; one !== null && one.kind !== 'watch' && fits(one); one = one.next) requests.push(one)
    if (one?.kind !== 'exec' || one.ownReply !== null || !this.#reaches(bucket)) return
    if (requests.reduce((sum, {length}) => sum + length, one.length) > LANE_REQUEST_BYTES_MAX) return
    const bytes = Buffer.concat([...requests, one].map((own) => own.bytes.subarray(own.from, own.to)))
    // Only a decision confirms that keys of several masters were unchanged at one moment, and it needs a receipt.
    const isWrite = isWatched || requests.some(({kind}) => kind === 'write')
    this.#batch.add(new LaneRequest(bytes, 0, bytes.length, bucket, isWrite))
    this.#queuedCount = requests.length
    this.#unreported = 'exec'
  }

  /** Call this before a new flight. Returns true if it must wait, because a watch is moving. */
  reviewWatch(): boolean {
    const {watch} = this
    if (watch.lane === null) return false
    const master = this.#host.nodes.bucketMasters[watch.bucket] ?? null
    watch.review(master === null ? undefined : this.#lanes.get(master))
    return watch.isMoving
  }

  #mayUseLanes(link: Link): boolean {
    const {settings, transaction, subscriptions, flight} = this.#talk
    if (settings.database !== this.#host.nodes.laneDatabase || !link.hasNotices || !link.takesBatches) return false
    if (transaction.isOpen || subscriptions.isActive || settings.tracking !== 'off') return false
    if (this.#detoursLeft-- > 0 || flight.isInDoubt) return false
    this.#detoursLeft = 0
    if (settings.version !== this.#settingsVersion) {
      const state = settings.laneState(link.endpoint.nodeId)
      this.#closeLanes()
      this.#settingsVersion = settings.version
      this.#state = `${state.name}${state.user}${state.password}`.length <= TEXT_CHARS_MAX ? state : null
    }
    return this.#state !== null && (settings.hasLogin || link.entry !== 'locked')
  }

  /** True if the request may join the batch, on the lane of this bucket. */
  #takes({bucket: own, length, command, scriptHash}: QueuedRequest, bucket: number): boolean {
    const {nodes, clock} = this.#host
    if (own < 0 || length > LANE_REQUEST_BYTES_MAX || !this.#batch.takes(bucket, command.mayWake)) return false
    if (command.isScript && nodes.detouredScripts.has(scriptHash, clock.nowMs)) return false
    return this.#reaches(bucket)
  }

  #reaches(bucket: number): boolean {
    const master = this.#host.nodes.bucketMasters[bucket] ?? null
    return master !== null && master.isAlive && this.#host.tunnelTo(master) !== null
  }

  laneTo(bucket: number): Lane {
    const master = this.#host.nodes.bucketMasters[bucket]!
    const known = this.#lanes.get(master)
    const lane = known === undefined || known.stream.isDestroyed ? this.#openLane(master) : known
    lane.usedAtMs = this.#host.clock.nowMs
    return lane
  }

  #openLane(master: Endpoint): ClientLane {
    const stream = this.#host.tunnelTo(master)!.openStream({address: this.#talk.client.address, lane: this.#state!})
    const lane = (stream.reader = new ClientLane(this.#batch, stream))
    if (!this.#lanes.has(master)) master.laneCount++
    this.#lanes.set(master, lane)
    return lane
  }

  progressed(): void {
    this.#talk.owner.wake()
  }

  /** Sends the client the replies that are next in order. Returns true if the batch has ended. */
  deliver(): boolean {
    const talk = this.#talk
    const batch = this.#batch
    for (let one = batch.nextAnswered; one !== null; one = batch.nextAnswered) {
      const {bytes, from, to, pieces} = one
      batch.dropNext()
      this.#host.counts.laneRequests += 1 + this.#queuedCount
      if (this.#queuedCount > 0) this.watch.executed()
      else if (talk.queue.head!.kind === 'watch' && bytes[from] !== MINUS) this.watch.add(one.lane!, talk.queue.head!)
      for (let i = 0; i < this.#queuedCount; i++) talk.answer(i === 0 ? OK : QUEUED)
      if (pieces === null) talk.answer(bytes, from, to)
      else talk.answerInPieces(pieces)
    }
    batch.throttle(talk.client.isCatchingUp)
    if (!batch.isSettled) return false
    const rest = batch.end()
    this.#detoursLeft = this.#detours = rest.length === 0 ? 0 : Math.min(2 * this.#detours || 1, DETOURS_MAX)
    if (rest.length > 0) this.#leaveToNode(rest)
    return true
  }

  #leaveToNode(rest: readonly LaneRequest[]): void {
    const {flight, queue} = this.#talk
    const {counts, nodes, clock} = this.#host
    counts.retries++
    for (let [i, own] = [0, queue.head]; i < rest.length; i++, own = own!.next)
      if (rest[i]!.isScript && rest[i]!.state === 'back') nodes.detouredScripts.add(own!.scriptHash, clock.nowMs)
    if (rest.some(({state, isWrite}) => state === 'lost' && isWrite)) return flight.lostOnLanes()
    flight.release()
    let unanswered = queue.head!
    for (const one of rest.slice(1)) {
      if (one.state === 'answered') queue.answerEarly(unanswered, Buffer.concat(one.reply))
      else unanswered = unanswered.next!
    }
  }

  /** Keeps CLIENT LIST and INFO on the client's own node up to date. Nothing may be in flight on `link`. */
  report({channel, entry}: Link): void {
    if (this.#unreported === '' || entry === null) return
    const note = encodeRequest(['KVBATCH', 'ACTIVE', this.#unreported])
    channel.write(note, 0, note.length)
    this.#unreported = ''
  }

  /**
   * Closes idle lanes and lanes to dead nodes. Also wakes the session, to deliver the first replies of a slow batch.
   */
  tick(): void {
    const {clock, nodes} = this.#host
    const wasMoving = this.watch.isMoving
    if (!this.isUnderWay) this.reviewWatch()
    for (const [endpoint, lane] of this.#lanes) {
      const {stream, requests, usedAtMs} = lane
      const isIdle = requests.length === 0 && lane !== this.watch.lane && clock.nowMs - usedAtMs > STREAM_IDLE_MS
      if (isIdle || stream.isDestroyed || (endpoint.isDead && nodes.hasGood)) this.#closeLane(endpoint)
    }
    if (this.isUnderWay || wasMoving) this.progressed()
  }

  close(): void {
    this.#closeLanes()
    this.#batch.end()
  }

  #closeLanes(): void {
    for (const endpoint of this.#lanes.keys()) this.#closeLane(endpoint)
  }

  #closeLane(endpoint: Endpoint): void {
    const lane = this.#lanes.get(endpoint)!
    this.#lanes.delete(endpoint)
    endpoint.laneCount--
    lane.stream.destroy()
    lane.lose()
  }
}
