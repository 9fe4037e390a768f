/**
 * Lets a node that restarted with its disk catch up, since it already has most of the data. The copier (copier.ts) asks
 * any process that is not its node's first incarnation:
 *
 *   WHERE (many buckets) ... PLACES      its position in each of them
 *   it is on our history (history.ts), and the backlog has the rest:  SYNC_RESUME, those records, then live ones;
 *                                                                     SYNC_END as after a snapshot
 *   otherwise, or if it does not answer:                              a snapshot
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

/** A member's process, and whether another one of its node was a member before it. */
interface SeenIncarnation {
  readonly incarnation: string
  readonly isLater: boolean
}

/** What is known of a copy that is to be made. */
export interface Asked {
  readonly bucket: number
  /** Position in the link behind the question; null: it was not asked yet. */
  askedAt: number | null
  /** Where the peer is with it; null: it has not said. */
  place: Position | null
  /** What it has been sent since; null: nothing. */
  progress: Progress | null
}

export class CatchUp {
  readonly #effects: Effects
  readonly #sets: ReplicaSets
  readonly #history: History
  /** By node id. */
  #incarnations = new Map<string, SeenIncarnation>()

  constructor(effects: Effects, sets: ReplicaSets, history: History) {
    this.#effects = effects
    this.#sets = sets
    this.#history = history
  }

  /** Members came, went, or were restarted. */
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

  /** True if this member may have come back with something. */
  isFor({members, syncMode}: ClusterMap, index: number): boolean {
    const {id = '', absence} = members[index] ?? {}
    return syncMode !== 'no' && (absence !== undefined || this.#incarnations.get(id)?.isLater === true)
  }

  /** Asks about those at the end of the queue that are new. `now`: monotonic ms. */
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
   * True if the peer has nothing of the bucket that could be gone on with, or will not say: an answer comes before the
   * acknowledgement of its question, or is lost with the peer's stream. No clock decides: a busy peer would be given
   * images, and be busier.
   */
  needsSnapshot({askedAt, place}: Asked, link: Link | null): boolean {
    if (place !== null) return place.positionEpoch === 0
    return askedAt !== null && link?.isAcked(askedAt) === true
  }

  /**
   * Gives the peer one window of what it lacks of these copies; all that was executed must have been sent. Returns
   * those that now have everything. The others wait for the next call, or need snapshots. `index`: up to which the
   * agreed log is applied here.
   */
  give<T extends Asked>(link: Link, copies: readonly T[], index: number): readonly T[] {
    const begun: Position[] = []
    const complete: T[] = []
    let bytes = 0
    for (const copy of copies) {
      if (bytes > SYNC_WINDOW_BYTES) break
      const {bucket, place, progress} = copy
      if (this.#effects.isBusy(bucket) || link.lanes.sending.has(bucket)) continue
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
   * Picks the next records after this place. Null: the place is on another history, or the backlog no longer has them.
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

/** The peer has some past of the bucket, and has not been given all that follows. */
export function hasPlace({place}: Asked): boolean {
  return place !== null && place.positionEpoch !== 0
}
