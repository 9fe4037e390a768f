/**
 * A master's stream to one data-log node: for each of its buckets a snapshot if one is needed, and then every record.
 *
 *   OFF --we become master, or the log node appears---> ASKED --it is at our position--> FOLLOWING
 *                                                        --it is elsewhere--> COPYING --the snapshot is durable
 *                                                        there--> FOLLOWING
 *                                                        --it is behind, and the backlog has the rest, sent with a
 *                                                        second question--> RESUMED
 *   RESUMED --the answer to the first question--> ASKED_AGAIN --yes--> SETTLING --what came from the backlog is durable
 *   there--> FOLLOWING
 *                                                             --no--> COPYING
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

/** Unacknowledged packets are sent to a data-log node again after this. Its acknowledgement waits for a disk. */
const LOG_RESEND_MS = 2_000
/** What goes to an asynchronous data-log node waits so long, so that one packet has the records of many turns. */
const LOG_LAZY_MS = 5
/** For a data-log node that is back so much of them is looked through, in one go. */
const LOG_REACH_BYTES = 32 * 1024 * 1024
/** ... and it gets no more than this. */
const LOG_REST_BYTES_MAX = 16 * 1024 * 1024
/**
 * Images of buckets that a master sends to one data-log node without an answer. Each round waits for a disk, and most
 * buckets are small; bytes have a limit of their own.
 */
const LOG_SNAPSHOTS_MAX = 1_024
/** Bytes of snapshots on the way to an asynchronous data-log node. Each round takes a sync of its disk. */
const LOG_WINDOW_BYTES = 4 * 1024 * 1024
const OFF = 0
const ASKED = 1
const RESUMED = 2
const ASKED_AGAIN = 3
const SETTLING = 4
const COPYING = 5
const FOLLOWING = 6

/** What a feed knows of its master. */
export interface FeedContext {
  readonly effects: Effects
  readonly sets: ReplicaSets
  /** The epoch in which we are master of each bucket; 0 = we are not. */
  readonly masterEpoch: Uint32Array
  linkOf(index: number): Link | null
  appliedIndex(): number
  now(): number
  requestWork(): void
  propose(entry: MapEntry): void
  /** The peers of the bucket changed. */
  updatePeers(bucket: number): void
}

export class LogFeed {
  readonly index: number
  readonly incarnation: string
  readonly #id: string
  /** It is waited for (`Member.isLogOn`). */
  isOn = false
  readonly #c: FeedContext
  /** The bucket is followed now, or not any more. */
  readonly #changed: (bucket: number) => void
  readonly #state = new Uint8Array(BUCKET_COUNT)
  readonly #copier: Copier
  /** Buckets that wait for their image. */
  readonly #queue = new Set<number>()
  /** Buckets that are followed, and whose image is wanted again. */
  readonly #renewals = new Set<number>()
  /** Position in the link behind what each got from the backlog; while it is RESUMED to SETTLING. */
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

  /** It has, or will have, every record of ours. */
  isFollowing(bucket: number): boolean {
    return this.#state[bucket] === FOLLOWING
  }

  /** The bucket's records are for it. Until its image begins, a log node that is elsewhere has no use for them. */
  isReceiver(bucket: number): boolean {
    const state = this.#state[bucket]
    return state !== OFF && (state !== COPYING || this.#copier.receiver(bucket) >= 0)
  }

  /** Is it where we are? */
  ask(position: Position): void {
    const {bucket} = position
    this.#clear(bucket)
    this.#asks.push(position)
    this.#state[bucket] = ASKED
    this.#changed(bucket)
  }

  /** Asks about all of our buckets, in the middle of their epochs. */
  begin(): void {
    const {effects, masterEpoch} = this.#c
    masterEpoch.forEach((epoch, bucket) => {
      if (epoch !== 0) this.ask({bucket, epoch, positionEpoch: effects.epoch[bucket]!, seq: effects.settledSeq(bucket)})
    })
  }

  /** Nothing of this bucket is for it any more. */
  end(bucket: number): void {
    this.#clear(bucket)
    this.#state[bucket] = OFF
  }

  /** Answers to our questions. */
  agreed(verdicts: readonly Verdict[]): void {
    // It executes what we send; from now on only its disk is waited for.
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
    // A no counts in any state: an older yes may have made us believe that it follows (the simulator's seed 1081).
    else if (!isSame) this.#copy(bucket)
    else if (state === ASKED) this.#follow(bucket)
    else if (state === ASKED_AGAIN) this.#state[bucket] = SETTLING
  }

  /** It is behind us, at these places: it gets what it missed, if that is still there. */
  resume(places: readonly Position[]): void {
    const link = this.#c.linkOf(this.index)
    const {effects, masterEpoch, sets} = this.#c
    if (!link || !sets.backlog) return
    // All that was executed is in the backlog then.
    sets.flush()
    const {backlog} = sets
    // One message: it is not to take long.
    let left = LOG_REST_BYTES_MAX
    const asks = places.filter(({bucket, positionEpoch: epoch, seq: from}) => {
      const to = effects.seq[bucket]!
      const isOurs = this.#state[bucket] === ASKED && masterEpoch[bucket] === epoch
      if (!isOurs || from >= to || effects.isBusy(bucket) || link.lanes.sending.has(bucket)) return false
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

  /** It misses nothing, but wants a new image. */
  renew(bucket: number): void {
    if (this.#state[bucket] !== FOLLOWING || this.#copier.isCopying(bucket, this.index)) return
    this.#renewals.add(bucket)
    this.#c.requestWork()
  }

  /** It has a gap, and says so once. */
  refused(bucket: number): void {
    if (this.#state[bucket] !== OFF) this.#copy(bucket)
  }

  /**
   * One that is late is not counted on any more, by agreement; if its link broke all begins again: what was on its way
   * is lost.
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

  /** Sends questions, begins images that wait, takes note of what has arrived. */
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
    // What came from the backlog carries no ticket: until it is on the disk there, the bucket is not followed (the
    // simulator's seed 1383).
    for (const [bucket, restAt] of this.#restAt) {
      if (this.#state[bucket] === SETTLING && link?.isAcked(restAt)) this.#follow(bucket)
    }
  }

  /** Sends some of the images; `budget`: records, about. True if there is more to do at once. */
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
