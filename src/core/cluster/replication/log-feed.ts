/**
 * A master's stream to one data-log node: for each of its buckets a snapshot if one is needed, and then every record.
 *
 *   OFF          -> ASKED         we become master, or the log node appears
 *   ASKED        -> FOLLOWING     the log node is at our position
 *   ASKED        -> COPYING       it is at another position
 *   ASKED        -> RESUMED       it is behind, and we send the rest from the backlog with a second question
 *   RESUMED      -> ASKED_AGAIN   the answer to the first question arrives
 *   ASKED_AGAIN  -> SETTLING      the second answer is yes
 *   ASKED_AGAIN  -> COPYING       the second answer is no
 *   SETTLING     -> FOLLOWING     the records from the backlog are durable on the log node
 *   COPYING      -> FOLLOWING     the snapshot is durable on the log node
 *
 * A log node that misses nothing may still want a new snapshot, so that it can delete old segments. It gets it while it
 * follows, after all buckets that miss something.
 *
 * The bucket's records follow the question in the same stream, so none is missing if the answer is yes. If the log node
 * cannot keep up, its link breaks (peer/link.ts) and the feed starts over. The snapshots then contain what it missed.
 */
import {ACK_TIMEOUT_MS, BUCKET_COUNT, PROPOSAL_RETRY_MS, SYNC_WINDOW_BYTES} from '../../../constants.ts'
import {MESSAGE_AGREE, MESSAGE_RECORDS, encodePositions} from '../peer/message.ts'
import {Copier} from './copier.ts'
import {askIfSame} from './position-check.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {MapEntry} from '../map/entry.ts'
import type {Link} from '../peer/link.ts'
import type {Position, Verdict} from '../peer/message.ts'
import type {ReplicaSets} from './replica-sets.ts'
import type {Member} from '../map/member.ts'

/** The resend timeout for a data-log node. It is long because that node acknowledges only after a disk sync. */
const LOG_RESEND_MS = 2_000
/** Records for an asynchronous data-log node are delayed this long, so that one packet covers many turns. */
const LOG_LAZY_MS = 5
/** How many bytes of the backlog are searched, in a single step, for a data-log node that has returned. */
const LOG_REACH_BYTES = 32 * 1024 * 1024
/** The most bytes from the backlog that a returning data-log node gets in one message. */
const LOG_REST_BYTES_MAX = 16 * 1024 * 1024
/**
 * The most unacknowledged snapshots that a master sends to one data-log node. The limit is high because each round
 * waits for a disk and most buckets are small. Bytes have a separate limit.
 */
const LOG_SNAPSHOTS_MAX = 1_024
/** The most snapshot bytes in flight to an asynchronous data-log node. Each round takes a sync of its disk. */
const LOG_WINDOW_BYTES = 4 * 1024 * 1024
const OFF = 0
const ASKED = 1
const RESUMED = 2
const ASKED_AGAIN = 3
const SETTLING = 4
const COPYING = 5
const FOLLOWING = 6

/** The parts of the master that a feed uses. */
export interface FeedContext {
  readonly effects: Effects
  readonly sets: ReplicaSets
  /** The epoch in which this node is master of each bucket, or 0 if it is not the master. */
  readonly masterEpoch: Uint32Array
  linkOf(index: number): Link | null
  appliedIndex(): number
  now(): number
  requestWork(): void
  propose(entry: MapEntry): void
  /** Recomputes which peers receive the bucket's records. */
  updatePeers(bucket: number): void
}

export class LogFeed {
  readonly index: number
  readonly incarnation: string
  readonly #id: string
  /** True if replies wait for this log node (`Member.isLogOn`). */
  isOn = false
  readonly #c: FeedContext
  /** Called when the log node starts or stops following the bucket. */
  readonly #changed: (bucket: number) => void
  readonly #state = new Uint8Array(BUCKET_COUNT)
  readonly #copier: Copier
  /** The buckets that wait for their snapshot to start. */
  readonly #queue = new Set<number>()
  /** The buckets that the log node follows, and for which it has requested a new snapshot. */
  readonly #renewals = new Set<number>()
  /** For each bucket in the states RESUMED to SETTLING, the link's position after its records from the backlog. */
  readonly #restAt = new Map<number, number>()
  #asks: Position[] = []
  #gaveUpAt = Number.NEGATIVE_INFINITY

  constructor(context: FeedContext, {id, index, incarnation}: Member, changed: (bucket: number) => void) {
    this.#c = context
    this.#id = id
    this.index = index
    this.incarnation = incarnation
    this.#changed = changed
    this.#copier = new Copier(context.effects, context.sets, {
      linkOf: (index) => context.linkOf(index),
      epochOf: (bucket) => context.masterEpoch[bucket]!,
      appliedIndex: () => context.appliedIndex(),
      updatePeers: (bucket) => context.updatePeers(bucket),
      assignmentOf: () => 0,
      count: () => undefined,
      inStep: (bucket) => this.#follow(bucket),
      catchUp: () => null,
      pastOf: () => [],
      requestWork: () => context.requestWork(),
      now: () => context.now(),
    })
  }

  /** True if the log node has every record of the bucket, apart from those in flight. */
  isFollowing(bucket: number): boolean {
    return this.#state[bucket] === FOLLOWING
  }

  /** True if the log node is sent the bucket's live records. If it needs a snapshot, it gets none until that begins. */
  isReceiver(bucket: number): boolean {
    const state = this.#state[bucket]
    return state !== OFF && (state !== COPYING || this.#copier.receiver(bucket) >= 0)
  }

  /** Queues the question (AGREE) whether the log node is at this position. */
  ask(position: Position): void {
    const {bucket} = position
    this.#clear(bucket)
    this.#asks.push(position)
    this.#state[bucket] = ASKED
    this.#changed(bucket)
  }

  /** Asks for the log node's position in every bucket of which this node is already master. */
  begin(): void {
    const {effects, masterEpoch} = this.#c
    masterEpoch.forEach((epoch, bucket) => {
      if (epoch !== 0) this.ask({bucket, epoch, positionEpoch: effects.epoch[bucket]!, seq: effects.settledSeq(bucket)})
    })
  }

  /** Stops sending this bucket to the log node. */
  end(bucket: number): void {
    this.#clear(bucket)
    this.#state[bucket] = OFF
  }

  /** Handles the log node's answers to AGREE. */
  agreed(verdicts: readonly Verdict[]): void {
    // An answer shows that the log node processes our packets. From now on, only its disk delays acknowledgements.
    const link = this.#c.linkOf(this.index)
    if (link) link.resendMs = LOG_RESEND_MS
    for (const {bucket, epoch, code} of verdicts) {
      if (this.#c.masterEpoch[bucket] === epoch) this.#answered(bucket, code === 1)
    }
  }

  #answered(bucket: number, isSame: boolean): void {
    const state = this.#state[bucket]
    if (state === OFF || state === COPYING) return
    if (state === RESUMED) this.#state[bucket] = ASKED_AGAIN
    // A no applies in any state, because an outdated yes may have moved us to FOLLOWING (the simulator's seed 1081).
    else if (!isSame) this.#copy(bucket)
    else if (state === ASKED) this.#follow(bucket)
    else if (state === ASKED_AGAIN) this.#state[bucket] = SETTLING
  }

  /** Sends a log node that is behind the records after `places`, if the backlog still has them. */
  resume(places: readonly Position[]): void {
    const link = this.#c.linkOf(this.index)
    const {effects, masterEpoch, sets} = this.#c
    if (!link || !sets.backlog) return
    // Flush first, so that the backlog has every executed change.
    sets.flush()
    const {backlog} = sets
    // All records go into one message, so limit its size to keep this step short.
    let left = LOG_REST_BYTES_MAX
    const asks = places.filter(({bucket, positionEpoch: epoch, seq: from}) => {
      const to = effects.seq[bucket]!
      const isOurs = this.#state[bucket] === ASKED && masterEpoch[bucket] === epoch
      if (!isOurs || from >= to || effects.isBusy(bucket) || link.sideQueues.sending.has(bucket)) return false
      const bytes = backlog.pick({bucket, from, to, epochOf: () => epoch, reach: LOG_REACH_BYTES}, left)
      left -= Math.max(0, bytes)
      return bytes >= 0
    })
    if (asks.length === 0) return
    link.append(MESSAGE_AGREE, encodePositions(asks.map((place) => ({...place, epoch: masterEpoch[place.bucket]!}))))
    link.append(MESSAGE_RECORDS, backlog.take())
    link.flush(this.#c.now())
    for (const {bucket} of asks) {
      this.#state[bucket] = RESUMED
      this.#restAt.set(bucket, link.position)
    }
  }

  /** Queues a new snapshot of a bucket that the log node follows without a gap. */
  renew(bucket: number): void {
    if (this.#state[bucket] !== FOLLOWING || this.#copier.isCopying(bucket, this.index)) return
    this.#renewals.add(bucket)
    this.#c.requestWork()
  }

  /** Queues a snapshot after the log node reported a gap in the bucket. It reports each gap only once. */
  refused(bucket: number): void {
    if (this.#state[bucket] !== OFF) this.#copy(bucket)
  }

  /**
   * Proposes to stop waiting for a synchronous log node that lags or whose link broke. If replies do not wait for the
   * node, a broken link restarts the whole feed, because the data in flight is lost.
   */
  tick(link: Link, now: number): void {
    if (this.isOn && (link.isBroken || link.lateness(now) > ACK_TIMEOUT_MS)) {
      if (now - this.#gaveUpAt < PROPOSAL_RETRY_MS) return
      this.#gaveUpAt = now
      this.#c.propose({type: 'log-sync', node: this.#id, incarnation: this.incarnation, isOn: false})
    } else if (link.isBroken) {
      link.restart()
      this.begin()
    }
  }

  /** Sends queued questions, starts queued snapshots and processes acknowledgements. */
  pump(): void {
    const link = this.#c.linkOf(this.index)
    if (this.#asks.length > 0) {
      askIfSame(this.#c.effects, link, this.#asks)
      this.#asks = []
    }
    for (const queue of [this.#queue, this.#renewals]) this.#startCopies(queue)
    this.#copier.pace.windowBytes = this.isOn ? SYNC_WINDOW_BYTES : LOG_WINDOW_BYTES
    this.#copier.progress()
    if (link) link.lazyMs = this.isOn ? 0 : LOG_LAZY_MS
    // Records from the backlog carry no ticket, so the bucket counts as followed only when they are on the log node's
    // disk (the simulator's seed 1383).
    for (const [bucket, restAt] of this.#restAt) {
      if (this.#state[bucket] === SETTLING && link?.isAcked(restAt)) this.#follow(bucket)
    }
  }

  /** Sends about `budget` snapshot records. Returns true if more can be sent at once. */
  work(budget: number): boolean {
    return this.#copier.work(budget)
  }

  #startCopies(queue: Set<number>): void {
    for (const bucket of queue) {
      if (this.#copier.count >= LOG_SNAPSHOTS_MAX) return
      queue.delete(bucket)
      this.#copier.start(bucket, this.index)
      this.#c.requestWork()
    }
  }

  #follow(bucket: number): void {
    this.#restAt.delete(bucket)
    this.#state[bucket] = FOLLOWING
    this.#changed(bucket)
  }

  #copy(bucket: number): void {
    this.#clear(bucket)
    this.#state[bucket] = COPYING
    this.#queue.add(bucket)
    this.#changed(bucket)
  }

  #clear(bucket: number): void {
    this.#queue.delete(bucket)
    this.#renewals.delete(bucket)
    this.#restAt.delete(bucket)
    this.#copier.cancel(bucket)
  }
}
