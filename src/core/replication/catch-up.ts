/**
 * Lets a node that restarted with its disk catch up, since it already has most of the data. The copier (copier.ts) asks any process that is not its node's
 * first incarnation:
 *
 *   WHERE (many buckets) ... PLACES      its position in each of them
 *   it is on our history (history.ts), and the backlog has the rest:  SYNC_RESUME, those records, then live ones; SYNC_END as after a snapshot
 *   otherwise, or if it does not answer:                              a snapshot
 *
 * The records are sent with the current epoch, so that the peer accepts them like live ones. A node at (epoch, seq) has what this master had at that seq, even
 * if that was before it became master.
 */
import {SYNC_WINDOW_BYTES} from '../../constants.ts'
import {
  MESSAGE_RECORDS,
  MESSAGE_SYNC_END,
  MESSAGE_SYNC_RESUME,
  MESSAGE_WHERE,
  encodeEpochs,
  encodeResume,
} from '../peer/message.ts'
import type {ClusterMap} from '../cluster/map/cluster-map.ts'
import type {Effects} from '../changes/effects.ts'
import type {Link} from '../peer/link.ts'
import type {Position} from '../peer/message.ts'
import type {History} from './history.ts'
import type {ReplicaSets} from './replica-sets.ts'

/** With more missed changes of one bucket than this a replica is copied again from scratch: they would hold up others, and the bucket may be smaller than its changes. */
const CATCH_UP_BYTES_MAX = 4 * 1024 * 1024

/** A member's process, and whether another one of its node was a member before it. */
interface Life {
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
}

export class CatchUp {
  readonly #effects: Effects
  readonly #sets: ReplicaSets
  readonly #history: History
  /** By node id. */
  #lives = new Map<string, Life>()

  constructor(effects: Effects, sets: ReplicaSets, history: History) {
    this.#effects = effects
    this.#sets = sets
    this.#history = history
  }

  /** Members came, went, or were started anew. */
  membersChanged({members}: ClusterMap): void {
    const lives = new Map<string, Life>()
    for (const member of members) {
      if (member === null) continue
      const {id, incarnation} = member
      const before = this.#lives.get(id)
      lives.set(id, before?.incarnation === incarnation ? before : {incarnation, isLater: before !== undefined})
    }
    this.#lives = lives
  }

  /** True if this member may have come back with something. */
  isFor({members, syncMode}: ClusterMap, slot: number): boolean {
    return syncMode !== 'no' && this.#lives.get(members[slot]?.id ?? '')?.isLater === true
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
   * True if the peer has nothing of the bucket that could be gone on with, or will not say: an answer comes before the acknowledgement of its question, or is lost with the
   * peer's stream. No clock decides: a busy peer would be given images, and be busier.
   */
  needsImage({askedAt, place}: Asked, link: Link | null): boolean {
    if (place !== null) return place.positionEpoch === 0
    return askedAt !== null && link?.isAcked(askedAt) === true
  }

  /**
   * Gives the peer what it lacks of these copies, up to now; all that was executed must have been sent. Returns those that it is given: some may have to wait for the next
   * call, the others need images. `index`: up to which the agreed log is applied here.
   */
  give<T extends Asked>(link: Link, copies: readonly T[], index: number): readonly T[] {
    const given: T[] = []
    let bytes = 0
    for (const copy of copies) {
      if (bytes > SYNC_WINDOW_BYTES) break
      if (this.#effects.isBusy(copy.bucket) || link.lanes.sending.has(copy.bucket)) continue
      const its = this.#pick(copy.place!)
      if (its < 0) copy.place = {...copy.place!, positionEpoch: 0}
      else given.push(copy)
      bytes += Math.max(0, its)
    }
    if (given.length === 0) return given
    const places = given.map(({place}) => place!)
    link.append(MESSAGE_SYNC_RESUME, encodeResume({index, places}))
    if (bytes > 0) link.append(MESSAGE_RECORDS, this.#sets.backlog!.take())
    link.append(MESSAGE_SYNC_END, encodeEpochs(places))
    return given
  }

  /** Bytes of the records that follow this place; -1: it is on another history, or too long ago. */
  #pick({bucket, epoch, positionEpoch, seq: from}: Position): number {
    const history = this.#history
    const to = this.#effects.seq[bucket]!
    if (!history.has(bucket, positionEpoch, from)) return -1
    if (from === to) return 0
    const span = {bucket, from, to, epochOf: (seq: number) => history.epochOf(bucket, seq)}
    return this.#sets.backlog?.pick(span, CATCH_UP_BYTES_MAX, epoch) ?? -1
  }
}

/** The peer has some past of the bucket, and it was not looked at yet. */
export function hasPlace({place}: Asked): boolean {
  return place !== null && place.positionEpoch !== 0
}
