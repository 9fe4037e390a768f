/**
 * A subscription to channels. The server keeps no messages for a disconnected client, so some may be missed when a
 * connection is lost. The reader is told so.
 *
 *   line: connect -> SUBSCRIBE confirmed -> listening --lost, hung, SUNSUBSCRIBE by the node--> backoff -> connect ->
 *   confirmed, `gap` -> listening
 *
 * Sharded channels belong to their bucket's master, so each bucket has its own connection (`line`), which follows the
 * bucket. All other channels work on any node and share one. Unread messages wait in memory up to a limit. Beyond it
 * the oldest are dropped, which is also reported as a gap.
 */
import {usage} from '../commands/command.ts'
import {bucketOf} from '../routing/key-bucket.ts'
import {SubscriptionLine, type ChannelKind} from './subscription-connection.ts'
import type {CallOptions} from '../options.ts'
import type {Router} from '../routing/router.ts'
import type {SubscriptionEvent} from './events.ts'

/**
 * The default number of unread messages that a subscription buffers. Beyond it the oldest are dropped, with a gap
 * event.
 */
const CLIENT_MESSAGES_MAX = 10_000

export interface SubscribeOptions extends Omit<CallOptions, 'idempotent'> {
  /** The names are patterns: `news.*`. */
  readonly patterns?: boolean
  /** Sharded channels, which only the nodes of one bucket know (`SSUBSCRIBE`). */
  readonly sharded?: boolean
  /**
   * The most unread messages to buffer. Beyond that the oldest are dropped, and a `gap` is reported. Default 10,000.
   */
  readonly bufferMax?: number
}

/**
 * A stream of messages and gaps. Iterate over it with `for await`, or call `listen`. Either continues until the
 * subscription or the client is closed.
 */
export class Subscription implements AsyncIterableIterator<SubscriptionEvent>, AsyncDisposable {
  readonly #router: Router
  readonly #bufferMax: number
  #lines: readonly SubscriptionLine[] = []
  #events: SubscriptionEvent[] = []
  /** The index of the oldest unread event. Removing from the front of the array would move all the others. */
  #first = 0
  #dropped = 0
  #signal: AbortSignal | undefined
  readonly #readers: ((result: IteratorResult<SubscriptionEvent, undefined>) => void)[] = []
  #listener: ((event: SubscriptionEvent) => void) | undefined
  #isClosed = false

  /**
   * Use `client.subscribe`. Errors: E_USAGE, E_TIMEOUT, E_INTERRUPTED, E_REPLY if the node refuses, E_CLOSED_UNSENT.
   */
  static async open(router: Router, names: readonly string[], options: SubscribeOptions): Promise<Subscription> {
    if (names.length === 0) throw usage('There is no channel to listen to.', 'Name at least one.')
    if (options.patterns && options.sharded) {
      throw usage('Sharded channels have no patterns.', 'Give patterns or sharded, not both.')
    }
    const subscription = new Subscription(router, options.bufferMax ?? CLIENT_MESSAGES_MAX)
    router.attach(subscription)
    try {
      await subscription.#openLines(names, options)
    } catch (error) {
      subscription.close()
      throw error
    }
    subscription.#endWith(options.signal)
    return subscription
  }

  private constructor(router: Router, bufferMax: number) {
    this.#router = router
    this.#bufferMax = bufferMax
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /**
   * Calls the listener for every buffered and future event. Do not iterate after this. An error that the listener
   * throws becomes an uncaught exception, as with any event listener.
   */
  listen(listener: (event: SubscriptionEvent) => void): this {
    this.#listener = listener
    for (let event = this.#take(); event; event = this.#take()) this.#call(listener, event)
    return this
  }

  next(): Promise<IteratorResult<SubscriptionEvent, undefined>> {
    const value = this.#take()
    if (value) return Promise.resolve({value, done: false})
    if (this.#isClosed) return Promise.resolve({value: undefined, done: true})
    return new Promise((resolve) => this.#readers.push(resolve))
  }

  /** Closes the subscription. `for await` calls this when the loop is left early. */
  return(): Promise<IteratorResult<SubscriptionEvent, undefined>> {
    this.close()
    return Promise.resolve({value: undefined, done: true})
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  /** Ends the subscription. Buffered events can still be read. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#signal?.removeEventListener('abort', this.#abort)
    this.#router.detach(this)
    for (const line of this.#lines) line.close()
    for (const reader of this.#readers.splice(0)) reader({value: undefined, done: true})
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }

  async #openLines(names: readonly string[], options: SubscribeOptions): Promise<void> {
    const kind: ChannelKind = options.sharded ? 's' : options.patterns ? 'p' : ''
    const groups = new Map<number, string[]>()
    for (const name of new Set(names)) {
      const bucket = kind === 's' ? bucketOf(name) : -1
      groups.getOrInsert(bucket, []).push(name)
    }
    this.#lines = [...groups].map(
      ([bucket, group]) => new SubscriptionLine(this.#router, kind, group, bucket, (event) => this.#put(event)),
    )
    await Promise.all(this.#lines.map((line) => line.open(options)))
  }

  readonly #abort = (): void => this.close()

  #endWith(signal: AbortSignal | undefined): void {
    this.#signal = signal
    signal?.addEventListener('abort', this.#abort, {once: true})
    if (signal?.aborted) this.close()
  }

  #put(event: SubscriptionEvent): void {
    if (this.#isClosed) return
    if (this.#listener) return this.#call(this.#listener, event)
    const reader = this.#readers.shift()
    if (reader) return reader({value: event, done: false})
    this.#events.push(event)
    if (this.#events.length - this.#first <= this.#bufferMax) return
    this.#first++
    this.#dropped++
    this.#compact()
  }

  /**
   * Rethrows the listener's error in the next tick. Thrown here, it would interrupt the connection's decoder in the
   * middle of a reply.
   */
  #call(listener: (event: SubscriptionEvent) => void, event: SubscriptionEvent): void {
    try {
      listener(event)
    } catch (error) {
      process.nextTick(() => {
        throw error
      })
    }
  }

  #take(): SubscriptionEvent | undefined {
    if (this.#dropped > 0) {
      const detail = `${this.#dropped} messages were dropped because they were not read`
      this.#dropped = 0
      return {type: 'gap', reason: 'overflow', detail}
    }
    const event = this.#events[this.#first]
    if (event) {
      this.#first++
      this.#compact()
    }
    return event
  }

  #compact(): void {
    if (this.#first * 2 < this.#events.length) return
    this.#events = this.#events.slice(this.#first)
    this.#first = 0
  }
}
