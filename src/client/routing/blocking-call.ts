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
import type {Argument} from '../protocol/encoder.ts'
import type {KvError} from '../../errors.ts'
import type {ServerLink} from '../connection/server-link.ts'
import type {Routes} from './routes.ts'

/** Longer than this is for ever: timers do not count further. */
const FOR_EVER_MS = 2 ** 30
const LOST_HINT = 'Something may have been taken for it on the way. With `idempotent: true` the call keeps waiting.'
const nothing = (): void => undefined

/** Nothing was taken, or it does no harm: there may be another try. */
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
  /** Undefined if it takes nothing, or the client sends no batches. */
  readonly #attempts: Attempts | undefined
  /** Since when no node could be asked; Infinity: one can. */
  #troubleMs = Infinity
  #failures = 0
  /** Something may have been taken by an earlier try, and no receipt tells. */
  #isDoubtful = false
  /** Why it is given up. */
  #end: ClientError | undefined
  /** What is to be done at once when it is given up, and when the map changes. */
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

  /** The client closes, of which `close` tells as well. */
  giveUp(error: ClientError): void {
    this.#giveUp(error)
  }

  /** The client closes. Resolves when the node has said what the wait came to. */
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
   * What a batch in doubt has taken, if the call was given up. Errors: `error` if that is nothing, or no node tells.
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

  /** If the call is given up while the operation may be taking something, that has a moment to end. */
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

  /** On a connection of its own: whoever comes behind a request that waits would wait, too. */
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

  /** A node that let the call wait could be asked: the next move or failover has the whole of `timeoutMs` again. */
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

  /** What is left of the time; 0 is for ever. */
  #timeLeft(): string {
    const leftMs = Math.max(1, this.#untilMs - performance.now())
    if (leftMs === Infinity) return '0'
    return this.#wait.isInMs ? String(Math.ceil(leftMs)) : (leftMs / 1_000).toFixed(3)
  }

  /**
   * Settles as the promise does, or ends with the call. Errors: those of which another try may know better are `Again`.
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
   * One request to its end. If the call is given up meanwhile, `end` may make the node answer, which has a moment for
   * it.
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

  /** Of a request that waits the node has the usual time to say that its time is over. */
  #patienceMs(): number {
    const {replyTimeoutMs} = this.#router.settings
    const ms = Math.max(0, this.#untilMs - performance.now()) + (replyTimeoutMs || Infinity)
    return ms > FOR_EVER_MS ? Infinity : ms
  }

  /**
   * A node that has given the bucket away sends on who waits there. One that is cut off or hangs does not, and is given
   * up.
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

  /** What the loss of a request means. */
  #lost(error: ClientError): Error {
    if (this.#end) return new ClientError(this.#end.code, error.outcome, this.#end.message, this.#end.hint)
    if (error.outcome !== 'maybe' || this.#command.isRead) return new Again(error)
    if (this.#options.idempotent !== true) return new ClientError(error.code, 'maybe', error.message, LOST_HINT)
    this.#isDoubtful = true
    return new Again(error)
  }

  /** The reply, if it is none that says that nothing was taken. */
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

  /** Of a reply that ends the batch, if there is one. */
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
