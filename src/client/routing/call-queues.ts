/**
 * Decides at the end of each turn how its calls leave. Hot path; `npm run bench -- client` measures it.
 *
 * A bucket has a queue (call-queue.ts) from the turn in which a call writes to it until all its calls are answered.
 * Every call for that bucket goes through the queue, also the reads before the write. Other calls go alone, and are
 * only counted, because a batch must not begin before they are over. On a standalone port the whole database is one
 * bucket.
 */
import {BUCKET_COUNT} from '../../constants.ts'
import {lacksBatches, type Sender} from './attempts.ts'
import {CallQueue, isBatchMaterial, type CallQueueOwner} from './call-queue.ts'
import type {Call, CallOrder, Part, Routes} from './routes.ts'

/** For the commands without a key on the cluster port. It never has a queue. */
const NO_BUCKET = BUCKET_COUNT
/** The shortest time between two checks for timeouts, because each check visits every call in every queue. */
const EXPIRY_PAUSE_MS = 5

export class CallQueues implements CallOrder, CallQueueOwner, Part {
  readonly routes: Routes
  readonly sender: Sender
  readonly #queues = new Map<number, CallQueue>()
  readonly #loneCounts = new Uint32Array(BUCKET_COUNT + 1)
  #turn: Call[] = []
  #hasWrites = false
  #due: CallQueue[] = []
  #isScheduled = false
  #timer: NodeJS.Timeout | undefined
  /** When the timer is due, monotonic ms. */
  #expiryMs = Infinity
  #onEmpty: (() => void) | undefined

  constructor(routes: Routes, sender: Sender) {
    this.routes = routes
    this.sender = sender
  }

  add(call: Call): void {
    if (this.#bucketOf(call) === NO_BUCKET) {
      // Send earlier calls first, as far as possible now, so that DBSIZE or FLUSHALL runs after them.
      this.flush()
      return call.goAlone(this.routes.topology.anyone())
    }
    this.#turn.push(call)
    this.#hasWrites ||= !call.command.isRead
    if (this.#isScheduled) return
    this.#isScheduled = true
    process.nextTick(this.#endTurn)
  }

  wentAlone(call: Call): void {
    this.#loneCounts[this.#bucketOf(call)]!++
  }

  endedAlone(call: Call): void {
    const bucket = this.#bucketOf(call)
    if (--this.#loneCounts[bucket]! > 0 || this.#queues.size === 0) return
    const queue = this.#queues.get(bucket)
    if (queue) this.advanceSoon(queue)
  }

  hasLoneCalls(bucket: number): boolean {
    return this.#loneCounts[bucket]! > 0
  }

  advanceSoon(queue: CallQueue): void {
    this.#markDue(queue)
    if (this.#isScheduled) return
    this.#isScheduled = true
    // A tick that a microtask asks for comes after all microtasks.
    queueMicrotask(() => process.nextTick(this.#endTurn))
  }

  remove(queue: CallQueue): void {
    if (this.#queues.get(queue.bucket) === queue) this.#queues.delete(queue.bucket)
    if (this.#queues.size === 0) this.#onEmpty?.()
  }

  /** Called when the client closes. Resolves when the queues are empty, so queued calls have been sent too. */
  close(): Promise<void> | undefined {
    clearTimeout(this.#timer)
    return this.#queues.size === 0 ? undefined : new Promise((resolve) => (this.#onEmpty = resolve))
  }

  readonly #endTurn = (): void => {
    this.#isScheduled = false
    this.flush()
  }

  /** Sends the calls of this turn so far. */
  flush(): void {
    const {topology} = this.routes
    const turn = this.#turn
    this.#turn = []
    if (this.#hasWrites) for (const call of turn) this.#openQueueFor(call)
    this.#hasWrites = false
    const hasQueues = this.#queues.size > 0
    const nowMs = hasQueues ? performance.now() : 0
    for (const call of turn) {
      const queue = hasQueues ? this.#queues.get(this.#bucketOf(call)) : undefined
      if (queue) this.#enter(queue, call, nowMs)
      else if (!call.isOver) call.goAlone(topology.linkFor(call.command.bucket))
    }
    if (this.#due.length > 0) this.sender.together(() => this.#advanceDue(nowMs))
  }

  #openQueueFor(call: Call): void {
    const bucket = this.#bucketOf(call)
    if (call.command.isRead || this.#queues.has(bucket) || !isBatchMaterial(call.command)) return
    const connection = this.routes.topology.linkFor(bucket)?.connection
    if (!connection || !lacksBatches(connection)) this.#queues.set(bucket, new CallQueue(this, bucket))
  }

  #enter(queue: CallQueue, call: Call, nowMs: number): void {
    queue.add(call)
    this.#markDue(queue)
    this.#expireAt(nowMs + call.patienceMs(nowMs))
  }

  #markDue(queue: CallQueue): void {
    if (!queue.isDue) this.#due.push(queue)
    queue.isDue = true
  }

  #advanceDue(nowMs: number): void {
    const due = this.#due
    this.#due = []
    for (const queue of due) {
      queue.isDue = false
      queue.advance(nowMs)
    }
  }

  #expireAt(atMs: number): void {
    if (atMs >= this.#expiryMs) return
    clearTimeout(this.#timer)
    this.#expiryMs = atMs
    const waitMs = Math.max(EXPIRY_PAUSE_MS, Math.ceil(atMs - performance.now()))
    // If this process was stalled, replies may have arrived already, so poll the sockets first.
    this.#timer = setTimeout(() => setImmediate(() => this.#expire()), waitMs).unref()
  }

  #expire(): void {
    const nowMs = performance.now()
    let nextMs = Infinity
    for (const queue of this.#queues.values()) nextMs = Math.min(nextMs, queue.expire(nowMs))
    this.#expiryMs = Infinity
    this.#expireAt(nowMs + nextMs)
  }

  #bucketOf({command: {bucket}}: Call): number {
    if (this.routes.topology.isStandalone) return 0
    return bucket < 0 ? NO_BUCKET : bucket
  }
}
