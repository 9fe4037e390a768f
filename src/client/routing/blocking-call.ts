/**
 * A call that blocks at a node until a key has data for it: BLPOP, XREAD and related commands.
 *
 *   try without blocking, on the shared connection -> data: succeed
 *     '-> nothing: BLPOP with the remaining time, on a dedicated connection
 *     ^     |-> something, or nothing and the time is over ---------------------> succeed
 *     |     |-> MOVED, CLUSTERDOWN, unblocked by another client: nothing was taken, so retry at the key's current node
 *     |     |-> another error --------------------------------------------------> fail (none)
 *     |     '-> lost: something may have been taken on the way; again only if it reads or is idempotent, else -> fail (maybe)
 *     '-- pause, or a change of the map <-'
 *
 * `timeoutMs` does not limit the wait, only the time in which no node can be reached. To cancel, the client sends CLIENT UNBLOCK and reads the result on the
 * blocked connection. If data was taken at the same moment, the call succeeds with it, so nothing is lost.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {nameOf, pinnedArgs, type Command, type Wait} from '../commands/command.ts'
import {givenUp} from './deadline.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {callLimitMs, type CallOptions} from '../options.ts'
import {isError, type Reply} from '../protocol/reply.ts'
import {CLIENT_REDIRECTS_MAX, CLIENT_RETRY_MAX_MS, CLIENT_GOODBYE_TIMEOUT_MS} from '../limits.ts'
import {backoffMs, classify, isHopeless, noNodeServes, withDoubt} from './retry.ts'
import type {Connection} from '../connection/connection.ts'
import type {Argument} from '../protocol/encoder.ts'
import type {KvError} from '../../errors.ts'
import type {ServerLink} from '../connection/server-link.ts'
import type {Routes} from './routes.ts'

/** Longer than this is for ever: timers do not count further. */
const FOR_EVER_MS = 2 ** 30
const UNBLOCK_PAUSE_MS = 10
const LOST_HINT = 'Something may have been taken for it on the way. With `idempotent: true` the call keeps waiting.'
const nothing = (): void => undefined

/** Nothing was taken, or it does no harm: there may be another try. */
class Again extends Error {
  readonly reason: KvError
  constructor(reason: KvError) {
    super('try again')
    this.reason = reason
  }
}

/** What a connection is called by its node, for CLIENT UNBLOCK. */
const ids = new WeakMap<Connection, Promise<Reply>>()

export class WaitingCall<T> {
  readonly #router: Routes
  readonly #command: Command<T>
  readonly #wait: Wait<T>
  readonly #options: CallOptions
  readonly #limitMs: number
  readonly #untilMs: number
  /** Since when no node could be asked; Infinity: one can. */
  #troubleMs = Infinity
  #failures = 0
  /** Something may have been taken by an earlier try. */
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
  }

  async run(): Promise<T> {
    const {signal} = this.#options
    this.#router.attach(this)
    this.#router.wait(this)
    signal?.addEventListener('abort', this.#abort, {once: true})
    if (signal?.aborted) this.#abort()
    try {
      return await this.#run()
    } catch (error) {
      throw error instanceof ClientError ? withDoubt(error, this.#isDoubtful) : error
    } finally {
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
        const link = this.#router.linkFor(this.#command.bucket)
        if (!link) throw new Again(noNodeServes(this.#command.bucket))
        const value = first ? await this.#askNow(link, first) : await this.#askWaiting(link, args)
        const isOver = !first && performance.now() >= this.#untilMs
        if (value !== null || isOver) return value
        first = undefined
        this.#failures = 0
        this.#troubleMs = Infinity
      } catch (error) {
        if (!(error instanceof Again)) throw error
        await this.#pause(error.reason)
      }
    }
  }

  /** On the connection that all share. */
  async #askNow(link: ServerLink, command: Command<T>): Promise<T> {
    const connection = await this.#race(link.connect())
    const reply = await this.#request(connection, command.args, () => undefined)
    return command.convert(this.#judge(reply, connection), connection)
  }

  /** On a connection of its own: whoever comes behind a request that waits would wait, too. */
  async #askWaiting(link: ServerLink, pinned: readonly Argument[]): Promise<T> {
    const connection = await this.#lease(link)
    let isAnswered = false
    const end = (): void =>
      void (async () => {
        while (!isAnswered && connection.isOpen) {
          const shared = await link.connect()
          // It finds nobody as long as the request is on its way there.
          await shared.send(['CLIENT', 'UNBLOCK', await idOf(connection)])
          await sleep(UNBLOCK_PAUSE_MS)
        }
      })().catch(() => undefined)
    try {
      await this.#race(idOf(connection))
      const args = pinned.with(this.#wait.timeAt, this.#timeLeft())
      const stopWatching = this.#watch(link, connection)
      const sentMs = performance.now()
      const reply = await this.#request(connection, args, end, true).finally(() => {
        stopWatching()
        this.#waitedSince(sentMs)
      })
      isAnswered = true
      return this.#command.convert(this.#judge(reply, connection), connection)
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

  /** Settles as the promise does, or ends with the call. Errors: those of which another try may know better are `Again`. */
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

  /** One request to its end. If the call is given up meanwhile, `end` may make the node answer, which has a moment for it. */
  #request(connection: Connection, args: readonly Argument[], end: () => void, isWaiting = false): Promise<Reply> {
    return new Promise((resolve, reject) => {
      if (this.#end) return reject(this.#end)
      let timer: NodeJS.Timeout | undefined
      const settle = (then: () => void): void => {
        clearTimeout(timer)
        this.#onEnd = nothing
        then()
      }
      const sink = {
        isWaiting,
        patienceMs: () => this.#patienceMs(isWaiting),
        onReply: (reply: Reply) => settle(() => resolve(reply)),
        onLoss: (error: ClientError) => settle(() => reject(this.#lost(error))),
      }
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
  #patienceMs(isWaiting: boolean): number {
    const {replyTimeoutMs} = this.#router.settings
    if (!isWaiting) return this.#limitMs
    const ms = Math.max(0, this.#untilMs - performance.now()) + (replyTimeoutMs || Infinity)
    return ms > FOR_EVER_MS ? Infinity : ms
  }

  /** A node that has given the bucket away sends on who waits there. One that is cut off or hangs does not, and is given up. */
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
  #judge(reply: Reply, connection: Connection): Reply {
    if (!isError(reply)) return reply
    const error = new ReplyError(reply.text)
    if (error.word === 'UNBLOCKED') return null
    const failure = this.#router.topology.learnFrom(error, connection)
    if (failure === 'unknown') throw this.#lost(error)
    throw failure === 'final' ? error : new Again(error)
  }

  async #pause(reason: KvError): Promise<void> {
    const nowMs = performance.now()
    this.#troubleMs = Math.min(this.#troubleMs, nowMs)
    if (nowMs - this.#troubleMs >= this.#limitMs) throw this.#timedOut(reason)
    const failures = ++this.#failures
    if (classify(reason) === 'redirected' && failures <= CLIENT_REDIRECTS_MAX) return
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

/** Of a server that does not say it, the wait cannot be ended without a doubt. */
async function idOf(connection: Connection): Promise<Argument> {
  const known = ids.get(connection) ?? connection.send(['CLIENT', 'ID'])
  ids.set(connection, known)
  const id = await known
  return typeof id === 'number' ? id : 0
}
