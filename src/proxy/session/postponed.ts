/**
 * Requests that a node has refused because their database was swapped, although later requests of their batch have run.
 * They go to the new database as soon as that batch has ended. The replies to the later requests wait for theirs.
 */
import type {Flight} from './flight.ts'
import type {QueuedRequest, RequestQueue} from './request-queue.ts'

export class Postponed {
  readonly #queue: RequestQueue
  readonly #flight: Flight
  readonly #requests: QueuedRequest[] = []

  constructor(queue: RequestQueue, flight: Flight) {
    this.#queue = queue
    this.#flight = flight
  }

  get isEmpty(): boolean {
    return this.#requests.length === 0
  }

  /** Postpones the oldest request of the queue. */
  add(): void {
    this.#requests.push(this.#takeOldest())
  }

  /** Keeps the reply to the oldest request of the queue, until the postponed requests before it have theirs. */
  keepReply(reply: Buffer): void {
    const request = this.#takeOldest()
    request.ownReply = reply
    ;(this.#requests.at(-1)!.followers ??= []).push(request, ...(request.followers ?? []))
  }

  /** Puts the requests back at the head of the queue, unless their batch still has requests that may have run. */
  requeue(): void {
    if (this.isEmpty || this.#queue.sentCount > 0 || this.#flight.isInDoubt) return
    this.#flight.release()
    for (const request of this.#requests.splice(0).reverse()) this.#queue.addFirst(request)
  }

  #takeOldest(): QueuedRequest {
    const request = this.#queue.shift()
    this.#flight.answered(request)
    return request
  }
}
