/**
 * Runs a transaction on a dedicated connection, because WATCH belongs to a connection.
 *
 *   WATCH keys -> body (reads at once, writes gathered) -> MULTI, writes, EXEC in one write
 *     ^                                                     |-> replies: done
 *     |                                                     |-> null: a watched key changed
 *     |                                                     |-> MOVED, CLUSTERDOWN ...: nothing was applied
 *     |                                                     |-> another error: fail (none)
 *     |                                                     '-> no answer: in doubt
 *     '---- pause, and the body once more <--- connection lost before EXEC: nothing was applied
 *
 * The body may read other keys than those named. Each is watched just before it is read.
 *
 * EXEC is a batch of its own (routing/attempts.ts). While it is in doubt, each try sends the same writes again from
 * MULTI on, without WATCH or the body. The master answers from the receipt, or with null because the watch is lost. On
 * a node without batches a lost EXEC fails with `maybe`.
 *
 * A connection that answered goes back to its pool. If EXEC did not end the watch, UNWATCH precedes its next request.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {KvError} from '../../errors.ts'
import {commonBucket, crossSlot, keysIn, MANY_BUCKETS, usage, type Command} from '../commands/command.ts'
import {Attempts} from '../routing/attempts.ts'
import {Deadline} from '../routing/deadline.ts'
import {ClientError, isOutcomeUnknown, ReplyError} from '../errors.ts'
import {callLimitMs, type CallOptions} from '../options.ts'
import {plainReply, toList, type KvReply} from '../protocol/plain-reply.ts'
import {isError, type Reply} from '../protocol/reply.ts'
import {checkArguments} from '../protocol/request-writer.ts'
import {Transaction} from './transaction.ts'
import {CLIENT_REDIRECTS_MAX} from '../limits.ts'
import {backoffMs, classify, isHopeless, noNodeServes, withDoubt} from '../routing/retry.ts'
import type {Connection} from '../connection/connection.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {Router} from '../routing/router.ts'
import type {ServerLink} from '../connection/server-link.ts'

/** By default, a transaction fails after this many conflicts with other writers of its keys. */
const CLIENT_TRANSACTION_TRIES_MAX = 32
const EXEC = {args: ['EXEC'], isText: true}

export interface TransactionOptions extends Omit<CallOptions, 'idempotent'> {
  /**
   * The transaction fails with E_CONFLICT after this many conflicts with other clients. Default 32. A retry after a
   * node failure does not count.
   */
  readonly tries?: number
}

export interface TransactionResult<T> {
  /** The return value of the body's last run. */
  readonly value: T
  /** The replies to the queued writes, in order. */
  readonly replies: readonly KvReply[]
}

/** Thrown by a try that applied nothing or is in doubt. Another try may follow. */
class Void extends Error {
  readonly reason: KvError | 'conflict'
  /** The next try needs no pause. */
  readonly isResolved: boolean
  constructor(reason: KvError | 'conflict', isResolved = reason !== 'conflict' && classify(reason) === 'redirected') {
    super('try again')
    this.reason = reason
    this.isResolved = isResolved
  }
}

/** The state that all tries of a transaction share. */
interface Commit<T> {
  /** Undefined if the client sends no batches. */
  readonly attempts: Attempts | undefined
  /** The return value and the queued writes of the body's last run. */
  made?: {readonly value: T; readonly queue: readonly Command<unknown>[]}
}

export async function runTransaction<T>(
  router: Router,
  keys: readonly Key[],
  body: (tx: Transaction) => Promise<T> | T,
  options: TransactionOptions,
): Promise<TransactionResult<T>> {
  if (keys.length === 0) throw usage('A transaction needs a key.', 'Name the keys that it watches.')
  const {isStandalone} = router.topology
  const common = commonBucket(keys)
  if (common === MANY_BUCKETS && !isStandalone) throw crossSlot('the transaction')
  const bucket = isStandalone ? MANY_BUCKETS : common
  const deadline = new Deadline('The transaction', callLimitMs(options, router.settings), options.signal)
  const pauses = new Pauses(router, deadline, options.tries ?? CLIENT_TRANSACTION_TRIES_MAX)
  const commit: Commit<T> = {attempts: router.sender && new Attempts(router.sender)}
  let run: Run | undefined
  // If the client closes while EXEC is in flight, the transaction still waits for the reply.
  const part = {close: (): void => void (run?.isExecuting || deadline.end(router.closed!))}
  try {
    router.attach(part)
    for (;;) {
      run = new Run(router, keys, bucket, deadline)
      try {
        return await run.once(body, commit)
      } catch (error) {
        if (!(error instanceof Void)) throw error
        await pauses.after(error)
      }
    }
  } catch (error) {
    throw error instanceof KvError && commit.attempts?.isInDoubt ? withDoubt(error, true) : error
  } finally {
    commit.attempts?.end()
    router.detach(part)
    deadline.release()
  }
}

/** Decides after a failed try whether to retry at once, retry after a backoff, or give up. */
class Pauses {
  readonly #router: Router
  readonly #deadline: Deadline
  readonly #tries: number
  #conflicts = 0
  #failures = 0

  constructor(router: Router, deadline: Deadline, tries: number) {
    this.#router = router
    this.#deadline = deadline
    this.#tries = tries
  }

  /** Errors: E_CONFLICT after too many conflicts; the error of a timeout, an aborted signal or a closed client. */
  async after({reason, isResolved}: Void): Promise<void> {
    if (this.#router.closed) throw this.#router.closed
    const isConflict = reason === 'conflict'
    const count = isConflict ? ++this.#conflicts : ++this.#failures
    const error = isConflict ? conflict(count) : reason
    if (isConflict && count >= this.#tries) throw error
    this.#deadline.lastError = error
    if (isResolved && count <= CLIENT_REDIRECTS_MAX) return
    if (!isConflict) this.#router.refreshSoon()
    const delayMs = backoffMs(this.#router.settings.backoff, count)
    const {signal} = this.#deadline
    await sleep(delayMs, undefined, {signal}).catch(() => signal.throwIfAborted())
  }
}

/** One try. */
class Run {
  readonly #router: Router
  readonly #keys: ReadonlySet<Key>
  readonly #bucket: number
  readonly #deadline: Deadline
  #connection: Connection | undefined
  #isWatching = false
  /** True if a request got no reply, so the connection must not be reused. */
  #isLate = false
  #isExecuting = false

  constructor(router: Router, keys: readonly Key[], bucket: number, deadline: Deadline) {
    this.#router = router
    this.#keys = new Set(keys)
    this.#bucket = bucket
    this.#deadline = deadline
  }

  /** True once EXEC has been sent with writes. They may be applied even if the call fails. */
  get isExecuting(): boolean {
    return this.#isExecuting
  }

  async once<T>(body: (tx: Transaction) => Promise<T> | T, commit: Commit<T>): Promise<TransactionResult<T>> {
    const {signal} = this.#deadline
    signal.throwIfAborted()
    const link = this.#router.linkFor(this.#bucket)
    if (!link) throw new Void(noNodeServes(this.#bucket))
    const connection = await this.#lease(link)
    this.#connection = connection
    const tx = new Transaction(this.#bucket, (command) => this.#read(command))
    const cut = (): void => connection.close()
    signal.addEventListener('abort', cut, {once: true})
    try {
      signal.throwIfAborted()
      const {attempts} = commit
      const way = attempts?.wayOn(connection, performance.now())
      if (way instanceof ClientError) throw new Void(way)
      if (!attempts?.isInDoubt) {
        await this.#ask({args: ['WATCH', ...this.#keys], isText: true})
        this.#isWatching = true
        commit.made = {value: await this.#runBody(body, tx), queue: tx.finish()}
      }
      const {value, queue} = commit.made!
      return {value, replies: await this.#execute(queue, way === 'batch' && queue.length > 0 ? attempts : undefined)}
    } catch (error) {
      throw signal.aborted ? this.#ended(signal.reason as ClientError) : error
    } finally {
      tx.finish()
      signal.removeEventListener('abort', cut)
      this.#giveBack(link, connection)
    }
  }

  /**
   * Runs the body. If it throws, an empty EXEC checks that the watched keys are unchanged. If they changed,
   * inconsistent reads may have caused the error, so it is ignored and the body runs again.
   */
  async #runBody<T>(body: (tx: Transaction) => Promise<T> | T, tx: Transaction): Promise<T> {
    try {
      return await this.#deadline.race((async () => body(tx))())
    } catch (error) {
      tx.finish()
      if (error instanceof Void || this.#deadline.signal.aborted) throw error
      await this.#execute([]).catch((cause: unknown) => {
        throw cause instanceof KvError ? new Void(cause) : cause
      })
      throw error
    }
  }

  async #lease(link: ServerLink): Promise<Connection> {
    const leased = link.lease()
    try {
      return await this.#deadline.race(leased)
    } catch (error) {
      leased.then((connection) => link.giveBack(connection)).catch(() => undefined)
      if (this.#deadline.signal.aborted || isHopeless(error as KvError)) throw error
      throw new Void(error as KvError)
    }
  }

  #ended({code, message, hint}: ClientError): ClientError {
    return new ClientError(code, this.#isExecuting ? 'maybe' : 'none', message, hint)
  }

  #giveBack(link: ServerLink, connection: Connection): void {
    if (this.#isLate) return link.discard(connection)
    if (this.#isWatching && connection.isOpen) void connection.send(['UNWATCH']).catch(() => undefined)
    link.giveBack(connection)
  }

  /** Sends MULTI, the queued commands and EXEC, and returns the replies of the queued commands. */
  async #execute(queue: readonly Command<unknown>[], batch?: Attempts): Promise<readonly KvReply[]> {
    const isWatchLost = batch?.isInDoubt === true
    const replies = await this.#sendQueue(queue, batch, isWatchLost)
    this.#isWatching = false
    const last = replies.at(-1)!
    if (batch) this.#settle(batch, replies)
    if (isError(last))
      throw this.#refused(batch && isOutcomeUnknown(last.text) ? last.text : replies.find(isError)!.text)
    if (last === null) throw isWatchLost ? new Void(watchLost(), true) : new Void('conflict')
    const answers = toList(last).map(plainReply)
    const failed = answers.find((answer) => answer instanceof ReplyError)
    if (failed === undefined) return answers
    const text = `The transaction was applied, but one command of it failed: ${failed.message}`
    throw new ClientError('E_PARTIAL', 'done', text, 'There is no rollback: read the current values.')
  }

  async #sendQueue(
    queue: readonly Command<unknown>[],
    batch: Attempts | undefined,
    isWatchLost: boolean,
  ): Promise<Reply[]> {
    // Check all commands before sending any, so that EXEC never applies only some of them.
    for (const {args} of queue) checkArguments(args)
    this.#isExecuting = queue.length > 0
    const replies = [['MULTI'], ...queue.map(({args}) => args)].map((args) => this.#request({args, isText: true}))
    batch?.sendLoneHeader(this.#connection!, false, {isWatchLost})
    try {
      return await Promise.all([...replies, this.#request(EXEC)])
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      batch?.lost(error, this.#connection!)
      throw batch || error.outcome === 'none' || queue.length === 0 ? new Void(error) : error
    }
  }

  /**
   * Ends the batch unless EXEC had a setback. If the node refuses a queued command, EXEC replies EXECABORT. That does
   * not show whether an earlier attempt ran, so the errors of the queued commands are checked instead.
   */
  #settle(batch: Attempts, replies: readonly Reply[]): void {
    const last = replies.at(-1)!
    const errors = !isError(last) ? [] : last.text.startsWith('EXECABORT') ? replies.filter(isError) : [last]
    for (const {text} of errors) {
      const setback = batch.setbackIn(text, EXEC, this.#connection!)
      if (setback) throw new Void(setback.error, setback.isResolved)
    }
    batch.end()
  }

  /** Runs a read of the body. A key that the call did not name is watched first, in the same round trip. */
  async #read<T>(command: Command<T>): Promise<T> {
    const unnamed = keysIn(command.args).filter((key) => !this.#keys.has(key))
    const watching = unnamed.length > 0 ? this.#ask({args: ['WATCH', ...unnamed], isText: true}) : undefined
    const [reply] = await Promise.all([this.#ask(command), watching])
    return command.convert(reply, this.#connection!)
  }

  /** Sends a read or WATCH. Neither changes data, so a lost reply has the outcome `none`. */
  async #ask(request: Pick<Command<unknown>, 'args' | 'isText'>): Promise<Reply> {
    const reply = await this.#request(request).catch((error: unknown) => {
      if (!(error instanceof ClientError) || error.code === 'E_USAGE') throw error
      throw new Void(new ClientError(error.code, 'none', error.message, error.hint))
    })
    if (isError(reply)) throw this.#refused(reply.text)
    return reply
  }

  #request({args, isText}: Pick<Command<unknown>, 'args' | 'isText'>): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const onLoss = (error: ClientError): void => {
        this.#isLate = true
        reject(error)
      }
      this.#connection!.request(args, {onReply: resolve, onLoss}, isText)
    })
  }

  /**
   * Returns the error to throw for an error reply: `Void` if nothing was applied and a retry, later or on another node,
   * may succeed.
   */
  #refused(text: string): Error {
    const error = new ReplyError(text)
    const failure = this.#router.topology.learnFrom(error, this.#connection!)
    return failure === 'final' || (failure === 'unknown' && this.#isExecuting) ? error : new Void(error)
  }
}

function watchLost(): ClientError {
  return new ClientError('E_CONNECT', 'none', 'The node that watched the keys was lost before it applied anything.')
}

function conflict(tries: number): ClientError {
  const text = `Other clients changed the keys of the transaction in each of ${tries} tries.`
  return new ClientError('E_CONFLICT', 'none', text, 'Give it more tries or time, or watch fewer keys.')
}
