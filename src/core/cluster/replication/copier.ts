/**
 * Copies buckets to peers, at the pace of copy-pace.ts. Each peer gets one bucket after another, and a large bucket
 * takes turns with the others:
 *
 *   SYNC_BEGIN, then the snapshot in steps between the bucket's live records, SYNC_END ... acknowledged -> in sync
 *
 * SYNC_END costs the peer a sync of its disk, and the cluster an entry of the Raft log. So while more buckets follow,
 * several end together.
 *
 * A peer that has older data of the bucket may get only what it lacks, instead of the snapshot (catch-up.ts).
 *
 * Everything travels in one stream, so it arrives in the order in which it happened. After any failure (a gap, a lost
 * stream, a change of peer) the copy starts over. Nothing relies on it before the cluster map lists it.
 *
 * A broken connection is not such a failure: the link keeps unacknowledged packets, and the snapshot waits for the
 * window. So copying continues while the map wants it and the link has room for the live records. A replica of a heavy
 * bucket that fell out of sync keeps *following* in the same way, and needs no snapshot. When it has caught up,
 * SYNC_RESUME makes it check that it is at the master's position, and SYNC_END follows.
 */
import {SYNC_WINDOW_BYTES} from '../../../constants.ts'
import {RecordWriter} from '../../../record/codec.ts'
import {BucketSnapshot} from '../../storage/keyspace/bucket-snapshot.ts'
import {CopyPace} from './copy-pace.ts'
import {hasPlace, type Asked, type CatchUp} from './catch-up.ts'
import {
  MESSAGE_SNAPSHOT,
  MESSAGE_PAST,
  MESSAGE_SYNC_BEGIN,
  MESSAGE_SYNC_END,
  MESSAGE_SYNC_RESUME,
  encodeEpochs,
  encodePositions,
  encodeResume,
  encodeSyncBegin,
} from '../peer/message.ts'
import type {Link} from '../peer/link.ts'
import type {Position} from '../peer/message.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {ReplicaSets} from './replica-sets.ts'

/** After this many bytes of one snapshot, the other buckets that are queued for the same peer get a turn. */
const SYNC_TURN_BYTES = 16 * 1024 * 1024
/** The number of snapshot records that are written between two checks of the send window. */
const STEP_BUDGET = 200
/**
 * A bucket's SYNC_END is delayed to batch it with others, for at most this long or until SYNC_GATHER_BUCKETS are ready.
 */
export const SYNC_GATHER_MS = 500
const SYNC_GATHER_BUCKETS = 128

interface Copy extends Asked {
  readonly index: number
  /**
   * The number of the cluster map's order for this copy (cluster-map.ts). A later order for the same peer needs a new
   * copy.
   */
  readonly assignment: number
  /** True if the peer had the whole bucket and has been sent every record since, so it needs no snapshot. */
  readonly isFollowing: boolean
  snapshot: BucketSnapshot | null
  /** The snapshot bytes that were sent since this bucket last yielded to the others. */
  turnBytes: number
  /** The stream position that the peer must acknowledge. 0 until the whole copy has been sent. */
  position: number
  /**
   * The peer must also acknowledge the bucket's side queue up to this mark (`SideQueues.mark`), taken together with
   * `position`.
   */
  sideQueueMark: number
  isSent: boolean
  /** True once replies wait for the peer. Changes that were acknowledged before that may still be in flight to it. */
  isCounted: boolean
}

export interface CopierContext {
  linkOf(index: number): Link | null
  epochOf(bucket: number): number
  /** The last Raft index that this node has applied. */
  appliedIndex(): number
  /** Called when the peer starts or stops receiving the bucket's live records. */
  updatePeers(bucket: number): void
  /** Called when the peer has acknowledged the snapshot. From now on, replies must wait for that peer. */
  count(bucket: number, index: number, assignment: number): void
  /** Called when the peer has every acknowledged change of the bucket, so it can join the in-sync set. */
  inStep(bucket: number, index: number, assignment: number): void
  /** The number of the cluster map's current order to copy this bucket. */
  assignmentOf(bucket: number): number
  /** The ends of the bucket's earlier epochs. The peer gets them with the snapshot, in case it becomes master. */
  pastOf(bucket: number): readonly Position[]
  /** Returns the catch-up logic if the peer may already have data on its disk, and null otherwise. */
  catchUp(index: number): CatchUp | null
  /** Asks the host to call `work` again, because there is more to send. */
  requestWork(): void
  /**
   * Returns a count that rises while clients use this node, as master or as replica. If it is absent, copying runs at
   * the same pace with and without clients.
   */
  activity?(): number
  now(): number
}

/** The copies for one peer whose snapshots have been sent, but not yet their SYNC_END. */
interface Ending {
  readonly since: number
  readonly copies: Copy[]
}

export class Copier {
  readonly #effects: Effects
  readonly #sets: ReplicaSets
  readonly #context: CopierContext
  readonly #copies = new Map<number, Copy>()
  readonly #queues = new Map<number, Copy[]>()
  /** The copies that were sent completely and wait for acknowledgements. */
  readonly #sent = new Set<Copy>()
  readonly #writer = new RecordWriter()
  /** The copies whose SYNC_END is still to be sent, by the peer's member index. */
  readonly #endings = new Map<number, Ending>()
  readonly pace = new CopyPace()
  /** Injected bug `early-join`: the peer is declared in sync without waiting for its acknowledgement. */
  joinsEarly = false

  constructor(effects: Effects, sets: ReplicaSets, context: CopierContext) {
    this.#effects = effects
    this.#sets = sets
    this.#context = context
  }

  /** The peer that gets the bucket's live records while the bucket is being copied, or -1 if there is none. */
  receiver(bucket: number): number {
    const copy = this.#copies.get(bucket)
    return copy?.snapshot || copy?.isSent || copy?.isFollowing ? copy.index : -1
  }

  get isBusy(): boolean {
    return this.#copies.size > 0
  }

  get count(): number {
    return this.#copies.size
  }

  /** Queues a copy of the bucket for the peer, and cancels any earlier one. For `isFollowing`, see `Copy`. */
  start(bucket: number, index: number, isFollowing = false): void {
    this.cancel(bucket)
    const assignment = this.#context.assignmentOf(bucket)
    const begun = {
      snapshot: null,
      position: 0,
      sideQueueMark: 0,
      isSent: false,
      isCounted: false,
      askedAt: null,
      place: null,
    }
    const copy = {bucket, index, assignment, isFollowing, turnBytes: 0, progress: null, ...begun}
    this.#copies.set(bucket, copy)
    const queue = this.#queues.get(index)
    if (queue) queue.push(copy)
    else this.#queues.set(index, [copy])
  }

  /** Handles PLACES, in which the peer reports its position in the buckets that are to be copied to it. */
  answered(index: number, places: readonly Position[]): void {
    for (const place of places) {
      const copy = this.#copies.get(place.bucket)
      if (copy?.index !== index || copy.isFollowing) continue
      if (place.epoch === this.#context.epochOf(place.bucket)) copy.place = place
    }
    this.#context.requestWork()
  }

  /** True if a copy to this peer is in progress for the cluster map's current order. */
  isCopying(bucket: number, index: number): boolean {
    const copy = this.#copies.get(bucket)
    return copy?.index === index && copy.assignment === this.#context.assignmentOf(bucket)
  }

  cancel(bucket: number): void {
    const copy = this.#copies.get(bucket)
    if (!copy) return
    this.#copies.delete(bucket)
    this.#sent.delete(copy)
    const queue = this.#queues.get(copy.index)
    const at = queue?.indexOf(copy) ?? -1
    if (at >= 0) queue!.splice(at, 1)
    copy.snapshot?.end()
    copy.snapshot = null
    copy.isSent = false
  }

  /** Restarts all copies to this peer after its stream was lost. Returns their buckets. */
  restart(index: number): readonly number[] {
    const link = this.#context.linkOf(index)
    if (link) this.pace.forget(link)
    const lost = [...this.#copies.values()].filter((copy) => copy.index === index).map(({bucket}) => bucket)
    for (const bucket of lost) this.start(bucket, index)
    return lost
  }

  /** Sends about `budget` records. Returns true if more can be sent at once. */
  work(budget: number): boolean {
    if (!this.#mayWork()) return false
    let left = this.#context.activity ? this.pace.scale(budget) : budget
    let hasMore = false
    for (const [index, queue] of this.#queues) {
      if (queue.length === 0) {
        this.#queues.delete(index)
        continue
      }
      const link = this.#context.linkOf(index)
      if (!link || link.isBroken || !link.isConnected) continue
      const catchUp = this.#context.catchUp(index)
      if (catchUp) this.#resume(link, queue, catchUp)
      left = this.#send(link, queue, left)
      if (queue.length > 0 && left <= 0) hasMore = true
    }
    return hasMore
  }

  /**
   * Advances the copies after an acknowledgement, in two steps. Once the peer has the snapshot, replies start to wait
   * for it. Changes that were acknowledged without the peer may still be in flight then, so it is reported in sync only
   * when it has those too. Otherwise a failover could lose a write (the simulator's seed 56).
   */
  progress(): void {
    if (this.#copies.size + this.#endings.size === 0) return
    for (const [index, ending] of this.#endings) if (this.#isDue(index, ending)) this.#sendEnds(index, ending)
    const counted: Copy[] = []
    for (const copy of this.#sent) {
      if (copy.position === 0) continue
      if (!this.joinsEarly && !isAcked(copy, this.#context.linkOf(copy.index))) continue
      if (!copy.isCounted) counted.push(copy)
      else {
        this.#copies.delete(copy.bucket)
        this.#sent.delete(copy)
        this.#context.inStep(copy.bucket, copy.index, copy.assignment)
      }
    }
    if (counted.length > 0) this.#count(counted)
    if (this.#mayWork() && this.#hasRoom()) this.#context.requestWork()
  }

  #mayWork(): boolean {
    return this.#queues.size > 0 && this.pace.mayWork(this.#context.activity?.() ?? 0, this.#context.now())
  }

  #isDue(index: number, {since, copies}: Ending): boolean {
    const isLast = (this.#queues.get(index)?.length ?? 0) === 0
    return isLast || copies.length >= SYNC_GATHER_BUCKETS || this.#context.now() - since >= SYNC_GATHER_MS
  }

  #sendEnds(index: number, {copies}: Ending): void {
    const link = this.#context.linkOf(index)
    this.#endings.delete(index)
    const wanted = copies.filter((copy) => this.#sent.has(copy))
    if (!link || wanted.length === 0) return
    this.#sets.flush()
    for (const {bucket} of wanted)
      link.appendFor(bucket, MESSAGE_SYNC_END, encodeEpochs([{bucket, epoch: this.#context.epochOf(bucket)}]))
    link.flush(this.#context.now())
    for (const copy of wanted) notePosition(copy, link)
  }

  /** True if this copy does not use the backlog: the peer is following, or it needs a snapshot. */
  #isDirect(copy: Copy): boolean {
    if (copy.snapshot !== null || copy.isFollowing) return true
    return this.#context.catchUp(copy.index)?.needsSnapshot(copy, this.#context.linkOf(copy.index)) ?? true
  }

  /** True if some queued copy is not waiting for an answer, and less than half of its peer's window is in use. */
  #hasRoom(): boolean {
    const isReady = (copy: Copy): boolean => copy.askedAt === null || hasPlace(copy) || this.#isDirect(copy)
    for (const [index, queue] of this.#queues) {
      const link = this.#context.linkOf(index)
      if (!link?.isConnected || link.isBroken || !this.pace.hasRoom(link, 1 / 2)) continue
      if (queue.some((copy) => isReady(copy) && !link.sideQueues.sending.has(copy.bucket))) return true
    }
    return false
  }

  #count(copies: readonly Copy[]): void {
    for (const copy of copies) {
      copy.isCounted = true
      this.#context.count(copy.bucket, copy.index, copy.assignment)
    }
    this.#sets.flush()
    for (const index of new Set(copies.map((copy) => copy.index)))
      this.#context.linkOf(index)?.flush(this.#context.now())
    for (const copy of copies) notePosition(copy, this.#context.linkOf(copy.index))
  }

  #send(link: Link, queue: Copy[], budget: number): number {
    let left = budget
    const ended: Copy[] = []
    while (left > 0 && this.pace.hasRoom(link)) {
      // Skip buckets that are in a long change or are sending a large message.
      const at = queue.findIndex(
        (copy) =>
          this.#isDirect(copy) && !this.#effects.isBusy(copy.bucket) && !link.sideQueues.sending.has(copy.bucket),
      )
      const copy = queue[at]
      if (!copy) break
      if (copy.isFollowing) this.#confirm(link, copy)
      else left = this.#step(link, copy, left)
      if (copy.isSent) {
        queue.splice(at, 1)
        if (copy.isFollowing) ended.push(copy)
      } else if (copy.turnBytes >= SYNC_TURN_BYTES) {
        copy.turnBytes = 0
        queue.push(...queue.splice(at, 1))
      }
      if (link.pendingBytes > SYNC_WINDOW_BYTES / 4) this.#flush(link, ended)
    }
    if (left < budget || ended.length > 0) this.#flush(link, ended)
    return left
  }

  /** Asks the peer for its positions, and sends the missing records of buckets in which it can catch up. */
  #resume(link: Link, queue: Copy[], catchUp: CatchUp): void {
    catchUp.ask(link, queue, this.#context.now(), (bucket) => this.#context.epochOf(bucket))
    if (!this.pace.hasRoom(link) || !queue.some(hasPlace) || this.#sets.backlog?.prepare() === false) return
    this.#sets.flush()
    const given = new Set(catchUp.give(link, queue.filter(hasPlace), this.#context.appliedIndex()))
    queue.splice(0, queue.length, ...queue.filter((copy) => !given.has(copy)))
    for (const copy of given) {
      this.#ended(copy)
      this.#context.updatePeers(copy.bucket)
    }
    this.#flush(link, [...given])
  }

  #flush(link: Link, ended: Copy[]): void {
    const bytes = link.pendingBytes
    link.flush(this.#context.now())
    this.pace.sent(link, bytes)
    for (const copy of ended.splice(0)) notePosition(copy, link)
  }

  /** Asks a following peer to confirm that it is at our position. If it is not, it refuses and gets a snapshot. */
  #confirm(link: Link, copy: Copy): void {
    const {bucket} = copy
    const {epoch, seq} = this.#effects
    this.#sets.flush()
    const places = [{bucket, epoch: this.#context.epochOf(bucket), positionEpoch: epoch[bucket]!, seq: seq[bucket]!}]
    link.appendFor(bucket, MESSAGE_SYNC_RESUME, encodeResume({index: this.#context.appliedIndex(), places}))
    link.appendFor(bucket, MESSAGE_SYNC_END, encodeEpochs(places))
    this.#ended(copy)
  }

  #step(link: Link, copy: Copy, budget: number): number {
    const {bucket} = copy
    // Earlier changes must precede this step's snapshot records in the stream.
    this.#sets.flush()
    if (!copy.snapshot) {
      const epoch = this.#context.epochOf(bucket)
      const positionEpoch = this.#effects.epoch[bucket]!
      const seq = this.#effects.seq[bucket]!
      const logIndex = this.#context.appliedIndex()
      link.appendFor(bucket, MESSAGE_SYNC_BEGIN, encodeSyncBegin({bucket, epoch, positionEpoch, seq, index: logIndex}))
      const past = this.#context.pastOf(bucket)
      if (past.length > 0) link.appendFor(bucket, MESSAGE_PAST, encodePositions(past))
      copy.snapshot = new BucketSnapshot(this.#effects, bucket, this.#writer, false, true)
      this.#context.updatePeers(bucket)
    }
    const given = Math.min(budget, STEP_BUDGET)
    const left = copy.snapshot.step(given)
    copy.turnBytes += this.#writer.pendingBytes
    if (this.#writer.pendingBytes > this.#sets.largeBytes)
      link.give({bucket, type: MESSAGE_SNAPSHOT, rows: this.#writer.frames(), largeEpoch: this.#effects.epoch[bucket]!})
    else if (this.#writer.pendingBytes > 0) link.appendFor(bucket, MESSAGE_SNAPSHOT, this.#writer.frame())
    if (left > 0) {
      const ending = this.#endings.get(copy.index) ?? {since: this.#context.now(), copies: []}
      ending.copies.push(copy)
      this.#endings.set(copy.index, ending)
      this.#ended(copy)
    }
    return budget - Math.max(1, given - Math.max(0, left))
  }

  #ended(copy: Copy): void {
    copy.isSent = true
    copy.snapshot = null
    this.#sent.add(copy)
  }
}

function notePosition(copy: Copy, link: Link | null): void {
  copy.position = link?.position ?? 0
  copy.sideQueueMark = link?.sideQueues.mark ?? 0
}

function isAcked({bucket, position, sideQueueMark}: Copy, link: Link | null): boolean {
  return link !== null && link.isAcked(position) && link.sideQueues.isAcked(bucket, sideQueueMark)
}
