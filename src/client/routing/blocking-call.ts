/**
 * A call that blocks at a node until a key has data for it: BLPOP, XREAD and related commands.
 *
 *   try without blocking, as an ordinary operation -> data: succeed
 *     '-> nothing: BLPOP with the remaining time, on a dedicated connection
 *     ^     |-> something, or nothing and the time is over ---------------------> succeed
 *     |     |-> MOVED, CLUSTERDOWN, unblocked by another client: retry at the key's current node
 *     |     |-> another error --------------------------------------------------> fail (none)
 *     |     '-> lost: again if it is a batch, reads or is idempotent, else -----> fail (maybe)
 *     '-- pause, or a change of the map <-'
 *
 * A call that takes something is a batch of its own (attempts.ts), so a value that was popped just before a crash comes
 * from the receipt. Each attempt has the remaining time in its arguments, and so needs no `waitedMs`.
 *
 * `timeoutMs` does not limit the wait, only the time in which no node can be reached. To cancel a batch, the client
 * closes its connection and recalls it (recall.ts). Without a batch it sends CLIENT UNBLOCK and reads the result on the
 * blocked connection. If data was taken at the same moment, the call succeeds with it, so nothing is lost.
 */
import {nameOf, pinnedArgs, type Command, type Wait} from '../commands/command.ts'
import {Attempts} from './attempts.ts'
import {givenUp} from './deadline.ts'
import {Operation} from './operation.ts'
import {recall} from './recall.ts'
import {idOf, unblock} from './unblock.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {callLimitMs, type CallOptions} from '../options.ts'
import {isError, type Reply} from '../protocol/reply.ts'
import {checkArguments} from '../protocol/request-writer.ts'
import {CLIENT_REDIRECTS_MAX, CLIENT_RETRY_MAX_MS, CLIENT_GOODBYE_TIMEOUT_MS} from '../limits.ts'
import {backoffMs, classify, isHopeless, noNodeServes, withDoubt} from './retry.ts'
import type {Connection} from '../connection/connection.ts'
import type {KvError} from '../../errors.ts'
import type {ServerLink} from '../connection/server-link.ts'
import type {Routes} from './routes.ts'
import type {Argument} from '../../resp/request-encoder.ts'

/** A longer time limit is treated as none, to stay within the range of timers. */
const FOR_EVER_MS = 2 ** 30
const LOST_HINT = 'The node may have popped a value for this call. With `idempotent: true` the call keeps waiting.'
const nothing = (): void => undefined

/** Thrown by a try that may be repeated: it popped nothing, or repeating it is harmless. */
class Again extends Error {
  readonly reason: KvError
  /** The next try needs no pause. */
  readonly isResolved: boolean
  constructor(reason: KvError, isResolved = classify(reason) === 'redirected') {
    super('try again')
    this.isResolved = isResolved
    this.reason = reason
  }
}

export class WaitingCall<T> {
  readonly #router: Routes
  readonly #command: Command<T>
  readonly #wait: Wait<T>
  readonly #options: CallOptions
  readonly #limitMs: number
  readonly #untilMs: number
  /** Undefined if the command only reads, or the client sends no batches. */
  readonly #attempts: Attempts | undefined
  /** The time since which no node could be reached, in monotonic ms. Infinity while one can. */
  #troubleMs = Infinity
  #failures = 0
  /** True if an earlier try without a receipt may have popped something. */
  #isDoubtful = false
  /** The reason why the call was cancelled, once it is. */
  #end: ClientError | undefined
  /** The current step's handlers for a cancellation and for a change of the map. */
  #onEnd: () => void = nothing
  #onChange: () => void = nothing
  readonly #over = Promise.withResolvers<void>()

  /** Errors: E_USAGE for a wrong option. */
  constructor(router: Routes, command: Command<T>, wait: Wait<T>, options: CallOptions = {}) {
    this.#router = router
    this.#command = command
    this.#wait = wait
    this.#options = options
    this.#limitMs = callLimitMs(options, router.settings)
    this.#untilMs = performance.now() + wait.ms
    this.#attempts = router.sender && !command.isRead ? new Attempts(router.sender) : undefined
  }

  async run(): Promise<T> {
    const {signal} = this.#options
    this.#router.attach(this)
    this.#router.wait(this)
    signal?.addEventListener('abort', this.#abort, {once: true})
    if (signal?.aborted) this.#abort()
    try {
      return await this.#run().catch((error: unknown) => this.#recall(error))
    } catch (error) {
      const isDoubtful = this.#isDoubtful || this.#attempts?.isInDoubt === true
      throw error instanceof ClientError ? withDoubt(error, isDoubtful) : error
    } finally {
      this.#attempts?.end()
      signal?.removeEventListener('abort', this.#abort)
      this.#router.stopWaiting(this)
      this.#router.detach(this)
      this.#over.resolve()
    }
  }

  /** The map has changed. */
  wake(): void {
    this.#onChange()
  }

  /** Called when the client closes. `close` is called then too. */
  giveUp(error: ClientError): void {
    this.#giveUp(error)
  }

  /** Called when the client closes. Resolves when the call has ended, with the node's last reply or without it. */
  close(): Promise<void> {
    this.#giveUp(this.#router.closed!)
    return this.#over.promise
  }

  readonly #abort = (): void => {
    this.#giveUp(givenUp(nameOf(this.#command), this.#options.signal, 'none'))
  }

  #giveUp(error: ClientError): void {
    if (this.#end) return
    this.#end = error
    this.#onEnd()
  }

  async #run(): Promise<T> {
    // These reads leave with the call, ahead of whatever its caller sends next.
    const args = this.#wait.pins?.length
      ? await pinnedArgs(this.#command, (read) => this.#router.run(() => read, this.#options))
      : this.#command.args
    let first = this.#wait.now
    for (;;) {
      try {
        if (this.#end) throw this.#end
        const value = first ? await this.#askNow(first) : await this.#askWaiting(args)
        const isOver = !first && performance.now() >= this.#untilMs
        if (value !== null || isOver) return value
        first = undefined
        this.#failures = 0
        this.#troubleMs = Infinity
      } catch (error) {
        if (!(error instanceof Again)) throw error
        await this.#pause(error)
      }
    }
  }

  /**
   * After a cancellation, fetches the value that a batch in doubt has popped. Errors: `error` if it popped nothing, or
   * no node answers.
   */
  async #recall(error: unknown): Promise<T> {
    const attempts = this.#attempts
    if (!this.#end || !attempts?.isInDoubt) throw error
    const command = this.#command
    const answer = await recall(this.#router.topology, attempts, command)
    if (answer === undefined) throw error
    const reply = this.#judgeOwn(answer.reply)
    const value = command.convert(reply, answer.connection)
    if (value === null) throw error
    return value
  }

  /**
   * Runs the non-blocking form. If the call is cancelled while that may be popping something, it gets a moment to
   * finish.
   */
  #askNow(command: Command<T>): Promise<T> {
    const {promise, resolve, reject} = Promise.withResolvers<T>()
    const operation = new Operation(this.#router, command, {...this.#options, signal: undefined}, resolve, reject)
    let timer: NodeJS.Timeout | undefined
    this.#onEnd = () => {
      if (operation.doubt === 'none') operation.giveUp(this.#end!)
      else timer = setTimeout(() => operation.giveUp(this.#end!), CLIENT_GOODBYE_TIMEOUT_MS)
    }
    operation.start()
    return promise.finally(() => {
      clearTimeout(timer)
      this.#onEnd = nothing
      this.#isDoubtful ||= operation.isDoubtful
    })
  }

  /** Runs the blocking form on a dedicated connection, because it would hold up later requests on a shared one. */
  async #askWaiting(pinned: readonly Argument[]): Promise<T> {
    const link = this.#router.linkFor(this.#command.bucket)
    if (!link) throw new Again(noNodeServes(this.#command.bucket))
    const connection = await this.#lease(link)
    let isAnswered = false
    try {
      const way = this.#attempts?.wayOn(connection, performance.now()) ?? 'plain'
      if (way instanceof ClientError) throw new Again(way)
      const batch = way === 'batch' ? this.#attempts : undefined
      if (!batch) await this.#race(idOf(connection))
      const args = pinned.with(this.#wait.timeAt, this.#timeLeft())
      const stopWatching = this.#watch(link, connection)
      const sentMs = performance.now()
      const end = (): void => (batch ? connection.close() : unblock(link, connection, () => isAnswered))
      const reply = await this.#request(connection, args, end, batch).finally(() => {
        stopWatching()
        this.#waitedSince(sentMs)
      })
      isAnswered = true
      return this.#command.convert(this.#judge(reply, connection, batch), connection)
    } finally {
      if (isAnswered) link.giveBack(connection)
      else link.discard(connection)
    }
  }

  /** A node that kept the call blocked was reachable. So the next move or failover gets the full `timeoutMs` again. */
  #waitedSince(sentMs: number): void {
    if (Math.min(performance.now(), this.#untilMs) - sentMs < CLIENT_RETRY_MAX_MS) return
    this.#failures = 0
    this.#troubleMs = Infinity
  }

  async #lease(link: ServerLink): Promise<Connection> {
    const leased = link.lease()
    try {
      return await this.#race(leased)
    } catch (error) {
      leased.then((connection) => link.giveBack(connection)).catch(() => undefined)
      throw error
    }
  }

  /** The remaining wait as a timeout argument; 0 means forever. */
  #timeLeft(): string {
    const leftMs = Math.max(1, this.#untilMs - performance.now())
    if (leftMs === Infinity) return '0'
    return this.#wait.isInMs ? String(Math.ceil(leftMs)) : (leftMs / 1_000).toFixed(3)
  }

  /**
   * Settles like the promise, or rejects when the call is cancelled. Errors that a retry may fix are wrapped in
   * `Again`.
   */
  #race<U>(promise: Promise<U>): Promise<U> {
    return new Promise((resolve, reject) => {
      this.#onEnd = () => reject(this.#end!)
      if (this.#end) return reject(this.#end)
      const settle = (then: () => void): void => {
        if (!this.#end) this.#onEnd = nothing
        then()
      }
      promise.then(
        (value) => settle(() => resolve(value)),
        (error: KvError) => settle(() => reject(isHopeless(error) ? error : new Again(error))),
      )
    })
  }

  /**
   * Sends one request and waits for its reply. If the call is cancelled meanwhile, `end` is called to end the wait, and
   * the node gets a moment to answer.
   */
  #request(connection: Connection, args: readonly Argument[], end: () => void, batch?: Attempts): Promise<Reply> {
    return new Promise((resolve, reject) => {
      if (this.#end) return reject(this.#end)
      let timer: NodeJS.Timeout | undefined
      const settle = (then: () => void): void => {
        clearTimeout(timer)
        this.#onEnd = nothing
        then()
      }
      const sink = {
        isWaiting: true,
        patienceMs: () => this.#patienceMs(),
        onReply: (reply: Reply) => settle(() => resolve(reply)),
        onLoss: (error: ClientError) =>
          settle(() => reject(batch ? new Again(batch.lost(error, connection).error) : this.#lost(error))),
      }
      checkArguments(args)
      batch?.sendLoneHeader(connection, true)
      const pending = connection.request(args, sink, this.#command.isText)
      if (!pending) return
      this.#onEnd = () => {
        const {code, message, hint} = this.#end!
        timer = setTimeout(() => {
          connection.abandon(pending)
          reject(new ClientError(code, 'maybe', message, hint))
        }, CLIENT_GOODBYE_TIMEOUT_MS)
        end()
      }
    })
  }

  /** The time limit of a blocking request: the remaining wait plus the usual reply timeout. */
  #patienceMs(): number {
    const {replyTimeoutMs} = this.#router.settings
    const ms = Math.max(0, this.#untilMs - performance.now()) + (replyTimeoutMs || Infinity)
    return ms > FOR_EVER_MS ? Infinity : ms
  }

  /**
   * Closes the connection if the map has named another master for a whole reply timeout. A healthy node redirects its
   * blocked clients when it gives a bucket away, but one that is cut off or hangs does not. Returns a function that
   * stops watching.
   */
  #watch(link: ServerLink, connection: Connection): () => void {
    let timer: NodeJS.Timeout | undefined
    const {replyTimeoutMs} = this.#router.settings
    this.#onChange = () => {
      const isThere = this.#router.linkFor(this.#command.bucket)?.name === link.name
      if (isThere) clearTimeout(timer)
      timer =
        isThere || replyTimeoutMs === 0 ? undefined : (timer ?? setTimeout(() => connection.close(), replyTimeoutMs))
    }
    return () => {
      clearTimeout(timer)
      this.#onChange = nothing
    }
  }

  /** Returns `Again` if a lost request may be retried, or else the error for the caller. */
  #lost(error: ClientError): Error {
    if (this.#end) return new ClientError(this.#end.code, error.outcome, this.#end.message, this.#end.hint)
    if (error.outcome !== 'maybe' || this.#command.isRead) return new Again(error)
    if (this.#options.idempotent !== true) return new ClientError(error.code, 'maybe', error.message, LOST_HINT)
    this.#isDoubtful = true
    return new Again(error)
  }

  /** Returns the reply. Throws `Again` for a redirect or a temporary refusal. */
  #judge(reply: Reply, connection: Connection, batch: Attempts | undefined): Reply {
    if (batch) {
      const setback = isError(reply) && batch.setbackIn(reply.text, this.#command, connection)
      if (setback) throw new Again(setback.error, setback.isResolved)
    } else if (isError(reply)) {
      const error = new ReplyError(reply.text)
      const failure = this.#router.topology.learnFrom(error, connection)
      if (failure === 'redirected' || failure === 'not-executed') throw new Again(error)
    }
    return this.#judgeOwn(reply)
  }

  /** Handles the command's real reply, which ends the batch if there is one. */
  #judgeOwn(reply: Reply): Reply {
    this.#attempts?.end()
    if (!isError(reply)) return reply
    const error = new ReplyError(reply.text)
    if (error.word === 'UNBLOCKED') return null
    throw error.outcome === 'maybe' ? this.#lost(error) : error
  }

  async #pause({reason, isResolved}: Again): Promise<void> {
    if (this.#end) throw this.#end
    const nowMs = performance.now()
    this.#troubleMs = Math.min(this.#troubleMs, nowMs)
    if (nowMs - this.#troubleMs >= this.#limitMs) throw this.#timedOut(reason)
    const failures = ++this.#failures
    if (isResolved && failures <= CLIENT_REDIRECTS_MAX) return
    this.#router.refreshSoon()
    const pause = Promise.withResolvers<void>()
    this.#onChange = pause.resolve
    const timer = setTimeout(pause.resolve, backoffMs(this.#router.settings.backoff, failures))
    await this.#race(pause.promise).finally(() => {
      clearTimeout(timer)
      this.#onChange = nothing
    })
  }

  #timedOut({message, hint}: KvError): ClientError {
    const text = `${nameOf(this.#command)} found no node to ask for ${Math.round(this.#limitMs)} ms. The last try: ${message}`
    return new ClientError('E_TIMEOUT', 'none', text, hint)
  }
}
