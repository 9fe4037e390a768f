/**
 * Lets a node that restarted with its disk catch up, since it already has most of the data. The copier (copier.ts) asks
 * any process that is not its node's first incarnation:
 *
 *   WHERE (many buckets) ... PLACES    the peer reports its position in each bucket
 *   the position is on our history (history.ts), and the backlog has the later records:
 *       SYNC_RESUME, those records, live records, and SYNC_END as after a snapshot
 *   otherwise, or if the peer does not answer:
 *       a snapshot
 *
 * The records travel in windows. Meanwhile the bucket's new records go only to the backlog. The window that reaches its
 * end switches to live records in the same step, so there is no gap. If the backlog drops a record first, the peer gets
 * a snapshot.
 *
 * The records are sent with the current epoch, so that the peer accepts them like live ones. A node at (epoch, seq) has
 * what this master had at that seq, even if that was before it became master.
 */
import {SYNC_WINDOW_BYTES} from '../../../constants.ts'
import {
  MESSAGE_RECORDS,
  MESSAGE_SYNC_END,
  MESSAGE_SYNC_RESUME,
  MESSAGE_WHERE,
  encodeEpochs,
  encodeResume,
} from '../peer/message.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Link} from '../peer/link.ts'
import type {Position} from '../peer/message.ts'
import type {Progress} from './backlog.ts'
import type {History} from './history.ts'
import type {ReplicaSets} from './replica-sets.ts'

/** A member's incarnation. `isLater` is true if this node saw an earlier incarnation of the same member. */
interface SeenIncarnation {
  readonly incarnation: string
  readonly isLater: boolean
}

/** The catch-up state of one bucket that is to be copied to a peer. */
export interface Asked {
  readonly bucket: number
  /** The link's position just after the WHERE message. Null until that message is sent. */
  askedAt: number | null
  /** The peer's position in the bucket. Null until the peer answers. */
  place: Position | null
  /** How far the missing records have been sent to the peer. Null if none were sent yet. */
  progress: Progress | null
}

export class CatchUp {
  readonly #effects: Effects
  readonly #sets: ReplicaSets
  readonly #history: History
  /** The last seen incarnation of each member, by node id. */
  #incarnations = new Map<string, SeenIncarnation>()

  constructor(effects: Effects, sets: ReplicaSets, history: History) {
    this.#effects = effects
    this.#sets = sets
    this.#history = history
  }

  /** Records which members have restarted. Called when the membership changes. */
  membersChanged({members}: ClusterMap): void {
    const incarnations = new Map<string, SeenIncarnation>()
    for (const member of members) {
      if (member === null) continue
      const {id, incarnation} = member
      const before = this.#incarnations.get(id)
      incarnations.set(id, before?.incarnation === incarnation ? before : {incarnation, isLater: before !== undefined})
    }
    this.#incarnations = incarnations
  }

  /** True if this member may have restarted with data on its disk, so that a catch-up is worth trying. */
  isFor({members, syncMode}: ClusterMap, index: number): boolean {
    const {id = '', absence} = members[index] ?? {}
    return syncMode !== 'no' && (absence !== undefined || this.#incarnations.get(id)?.isLater === true)
  }

  /** Sends WHERE for the buckets at the end of the queue that were not asked about yet. `now` is in monotonic ms. */
  ask(link: Link, queue: readonly Asked[], now: number, epochOf: (bucket: number) => number): void {
    let first = queue.length
    while (first > 0 && queue[first - 1]!.askedAt === null) first--
    if (first === queue.length) return
    const asked = queue.slice(first)
    link.append(MESSAGE_WHERE, encodeEpochs(asked.map(({bucket}) => ({bucket, epoch: epochOf(bucket)}))))
    link.flush(now)
    for (const copy of asked) copy.askedAt = link.position
  }

  /**
   * True if the peer has no usable data of the bucket, or its answer is lost. An answer arrives before the
   * acknowledgement of its question, unless the peer's stream broke. There is no timeout, because it would send
   * snapshots to a busy peer and make it busier.
   */
  needsSnapshot({askedAt, place}: Asked, link: Link | null): boolean {
    if (place !== null) return place.positionEpoch === 0
    return askedAt !== null && link?.isAcked(askedAt) === true
  }

  /**
   * Sends the peer one window of the records that it lacks, and returns the copies that are now complete. The others
   * wait for the next call, or need snapshots. The caller must flush all pending records first. `index` is the last
   * Raft index that this node has applied.
   */
  give<T extends Asked>(link: Link, copies: readonly T[], index: number): readonly T[] {
    const begun: Position[] = []
    const complete: T[] = []
    let bytes = 0
    for (const copy of copies) {
      if (bytes > SYNC_WINDOW_BYTES) break
      const {bucket, place, progress} = copy
      if (this.#effects.isBusy(bucket) || link.sideQueues.sending.has(bucket)) continue
      const next = this.#pick(place!, progress)
      if (next === null) {
        copy.place = {...place!, positionEpoch: 0}
        continue
      }
      const isComplete = next.seq === this.#effects.seq[bucket]
      const isFirst = (progress?.seq ?? place!.seq) === place!.seq
      if (isFirst && (isComplete || next.bytes > 0)) begun.push(place!)
      if (isComplete) complete.push(copy)
      copy.progress = next
      bytes += next.bytes
    }
    if (begun.length > 0) link.append(MESSAGE_SYNC_RESUME, encodeResume({index, places: begun}))
    if (bytes > 0) link.append(MESSAGE_RECORDS, this.#sets.backlog!.take())
    if (complete.length > 0) link.append(MESSAGE_SYNC_END, encodeEpochs(complete.map(({place}) => place!)))
    return complete
  }

  /**
   * Picks the next records after the peer's position. Returns null if that position is on another history, or if the
   * backlog no longer has the records.
   */
  #pick({bucket, epoch, positionEpoch, seq}: Position, progress: Progress | null): (Progress & {bytes: number}) | null {
    const history = this.#history
    const to = this.#effects.seq[bucket]!
    if (!history.has(bucket, positionEpoch, seq)) return null
    const {seq: from, chunk} = progress ?? {seq, chunk: 0}
    if (from === to) return {seq: to, chunk, bytes: 0}
    const span = {bucket, from, to, epochOf: (one: number) => history.epochOf(bucket, one)}
    return this.#sets.backlog?.pickNext(span, chunk, SYNC_WINDOW_BYTES, epoch) ?? null
  }
}

/** True if the peer reported an older state of the bucket from which it can still catch up. */
export function hasPlace({place}: Asked): boolean {
  return place !== null && place.positionEpoch !== 0
}
