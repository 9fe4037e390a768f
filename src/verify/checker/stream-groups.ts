/**
 * Checks one consumer group. Each entry passes through these states, and each answer proves how far it had come:
 *
 *   new --deliver--> pending, of the consumer that was given it or claimed it last --ack--> acknowledged
 *
 * A delivery whose answer was lost excuses entries that the group has passed. That hides no loss: those entries must be
 * pending from then on.
 */
import {itemsOf, placeOf} from './stream-entries.ts'
import {by} from './trail.ts'
import type {Operation} from './history.ts'
import type {Entry, StreamEntries} from './stream-entries.ts'

/** The progress of one entry through the group. */
interface Progress {
  readonly place: bigint
  /** The answered delivery, and the answered ack that found it pending. */
  delivery: Operation | null
  ack: Operation | null
  /** The answered deliveries and claims that gave the entry to their consumer. */
  readonly handovers: Operation[]
  /** The start of the first ack that may have found the entry pending. */
  ackFrom: number
  /** The first answers that proved the entry delivered, and acknowledged. */
  deliveredBy: Operation | null
  ackedBy: Operation | null
}

export class StreamGroup {
  readonly #name: string
  readonly #entries: StreamEntries
  readonly #progress = new Map<string, Progress>()
  /** The start of the first delivery whose answer was lost. */
  #unansweredFrom = Infinity
  /** The consumers that lost an answer, and so may own entries that the checker does not know of. */
  readonly #unanswered = new Set<string>()

  constructor(name: string, entries: StreamEntries) {
    this.#name = name
    this.#entries = entries
  }

  get held(): number {
    return [...this.#progress.values()].reduce((sum, {handovers}) => sum + 1 + handovers.length, this.#unanswered.size)
  }

  /** Notes what the operation did, or may have done. Operations may arrive in any order. */
  note(operation: Operation): void {
    const {kind, start, end, client} = operation
    if (kind === 'pending') return
    if (kind === 'ack') return this.#noteAck(operation)
    if (end === Infinity) {
      this.#unanswered.add(String(client))
      if (kind === 'deliver') this.#unansweredFrom = Math.min(this.#unansweredFrom, start)
      return
    }
    for (const {id} of itemsOf(operation)) {
      const progress = this.#progressOf(id)
      progress.handovers.push(operation)
      if (kind !== 'deliver') continue
      // `deliveredBy` counts too: an answer that is already judged ended before this operation began.
      const earlier = progress.delivery ?? progress.deliveredBy
      if (earlier) this.#wrong(id, 'was delivered twice', operation, earlier)
      progress.delivery = operation
    }
  }

  /** Call this in the order of the answers' ends, after noting all operations that began before. */
  judge(answer: Operation): void {
    if (answer.kind === 'ack') return this.#judgeAck(answer)
    const shown = answer.kind === 'pending' ? this.#listedBy(answer) : this.#entries.shownBy(answer)
    const leftOut = this.#entries.leftOut(answer, shown)
    if (answer.kind === 'deliver') {
      for (const {id} of [...leftOut, ...shown]) this.#mustBeDelivered(id, answer)
      return
    }
    for (const {id} of shown) this.#mustBePending(id, answer)
    for (const {id} of leftOut) this.#mustNotBePending(id, answer)
  }

  forget(below: bigint): void {
    for (const [id, {place}] of this.#progress) if (place < below) this.#progress.delete(id)
  }

  #noteAck(ack: Operation): void {
    if (ack.value === 0) return
    const progress = this.#progressOf(ack.id!)
    progress.ackFrom = Math.min(progress.ackFrom, ack.start)
    if (ack.end === Infinity) return
    if (progress.ack) this.#wrong(ack.id!, 'was acknowledged twice', ack, progress.ack)
    progress.ack = ack
  }

  #judgeAck(ack: Operation): void {
    const id = ack.id!
    if (placeOf(id) < this.#entries.keptFrom(ack)) return
    if (ack.value === 0) return this.#mustNotBePending(id, ack)
    this.#mustBePending(id, ack)
    this.#progressOf(id).ackedBy ??= ack
  }

  /**
   * Returns the entries in a reply to XPENDING, and checks that each has the right consumer. It skips an id that is
   * still unknown because its add's answer was lost.
   */
  #listedBy(answer: Operation): Entry[] {
    const keptFrom = this.#entries.keptFrom(answer)
    return itemsOf(answer).flatMap(({id, text: consumer}) => {
      if (placeOf(id) < keptFrom) return []
      const {handovers} = this.#progressOf(id)
      const mayBeLast = ({start, end}: Operation): boolean =>
        start < answer.end && !handovers.some((later) => later.start > end && later.end < answer.start)
      const mayHaveIt = handovers.some((one) => String(one.client) === consumer && mayBeLast(one))
      if (!mayHaveIt && !this.#unanswered.has(consumer)) {
        this.#wrong(id, `is pending with the wrong consumer, ${consumer},`, answer, handovers.at(-1) ?? null)
      }
      return this.#entries.get(id) ?? []
    })
  }

  #mustBeDelivered(id: string, proof: Operation): void {
    const progress = this.#progressOf(id)
    const {delivery} = progress
    progress.deliveredBy ??= proof
    if ((delivery?.start ?? this.#unansweredFrom) < proof.end) return
    this.#wrong(id, proof.kind === 'deliver' ? 'was passed over' : 'was pending before its delivery', proof, delivery)
  }

  #mustBePending(id: string, proof: Operation): void {
    this.#mustBeDelivered(id, proof)
    const {ackedBy} = this.#progressOf(id)
    if (ackedBy && ackedBy.end < proof.start) this.#wrong(id, 'was acknowledged, and is pending again', proof, ackedBy)
  }

  #mustNotBePending(id: string, proof: Operation): void {
    const progress = this.#progress.get(id)
    if (!progress?.deliveredBy || progress.deliveredBy.end > proof.start) return
    if (progress.ackFrom < proof.end) progress.ackedBy ??= proof
    else this.#wrong(id, 'was delivered, and is neither pending nor acknowledged', proof, progress.deliveredBy)
  }

  #progressOf(id: string): Progress {
    let progress = this.#progress.get(id)
    if (!progress) {
      progress = {
        place: placeOf(id),
        delivery: null,
        ack: null,
        handovers: [],
        ackFrom: Infinity,
        deliveredBy: null,
        ackedBy: null,
      }
      this.#progress.set(id, progress)
    }
    return progress
  }

  #wrong(id: string, what: string, proof: Operation, other: Operation | null): void {
    this.#entries.wrong(`${id} ${what} in group ${this.#name}${by(proof)}`, other, proof)
  }
}
