/**
 * The console's connections to the cluster. One node is its *home*, and requests with keys go to the node that has
 * them. If the home fails, another node replaces it. A request that certainly did not run is retried for a while. One
 * that may have run is reported to the user and never repeated.
 *
 * MULTI, WATCH and the commands after them use a dedicated connection to the node that has the keys. MULTI is sent with
 * the first command that has a key.
 *
 * On a standalone port all requests go to the home. After SELECT every connection is reopened, so that all use that
 * database.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress, type Address} from '../base/address.ts'
import {keyBucket} from '../base/crc16.ts'
import {Connection, type ConnectionOptions} from '../client/connection/connection.ts'
import {ClientError, ReplyError} from '../client/errors.ts'
import {readOptions} from '../client/options.ts'
import {isError, replyText, type Reply} from '../client/protocol/reply.ts'
import {Router, type RoutedReply} from '../client/routing/router.ts'
import {parseMoved} from '../client/routing/slot-map.ts'
import {KvError} from '../errors.ts'
import {classify, isUnreachable} from '../client/routing/retry.ts'
import type {Command} from '../client/commands/command.ts'
import type {Argument} from '../client/protocol/encoder.ts'

/** A request that certainly did not run is retried for this long, for example while a node leaves. */
const REPL_RETRY_MS = 5_000
const RETRY_PAUSE_MS = 100

export interface Request {
  readonly words: readonly Buffer[]
  /** The key by which it is routed. */
  readonly key: Buffer | undefined
  /** The request changes nothing, so it may be retried even if the first attempt ran. */
  readonly isReadOnly?: boolean
}

interface Transaction {
  readonly connection: Connection
  hasBegun: boolean
  hasSelected?: boolean
}

export class ClusterSession {
  #client: Router
  #options: ConnectionOptions
  #seeds: readonly Address[] = []
  #named: readonly Address[] = []
  readonly #note: (text: string) => void
  #home: Address
  #transaction: Transaction | undefined
  /** MULTI was typed, and no command with a key since. */
  #isMultiPending = false

  /**
   * `named`: the addresses that the user gave, from which the seeds were found. Errors: E_CONNECT and related codes if
   * no seed answers.
   */
  static async connect(
    seeds: readonly Address[],
    options: ConnectionOptions,
    note: (text: string) => void,
    named = seeds,
  ): Promise<ClusterSession> {
    let firstError: unknown
    for (const seed of seeds) {
      const client = Router.forTool([seed, ...seeds], options)
      try {
        await client.connectionTo(seed)
        await client.refresh()
        const session = new ClusterSession(client, seed, options, note)
        session.#seeds = seeds
        session.#named = named
        if (client.map.isStandalone && options.db === undefined) session.#select(0)
        return session
      } catch (error) {
        client.cut()
        firstError ??= error
      }
    }
    throw firstError
  }

  private constructor(client: Router, home: Address, options: ConnectionOptions, note: (text: string) => void) {
    this.#client = client
    this.#home = home
    this.#options = options
    this.#note = note
  }

  get home(): Address {
    return this.#home
  }

  get masters(): readonly Address[] {
    return this.db === undefined ? this.#client.map.masters : [this.#home]
  }

  /** The selected database. Undefined if the console uses cluster ports. */
  get db(): number | undefined {
    return this.#options.db
  }

  /** KV_NODE for a command of kv; one that works with keys gets the console's database. */
  nodesFor(usesKeys: boolean): string {
    const {db, home} = this
    if (db !== undefined && usesKeys) return `redis://${formatAddress(home)}/${db}`
    const nodes = db === undefined ? [home, ...this.masters.filter((address) => address !== home)] : this.#named
    return nodes.map((address) => formatAddress(address)).join(',')
  }

  /** The home, and those that may take its place. */
  get #candidates(): readonly Address[] {
    return [this.#home, ...(this.db === undefined ? this.masters : this.#seeds)]
  }

  get isInTransaction(): boolean {
    return this.#isMultiPending || this.#transaction?.hasBegun === true
  }

  /** Makes another node the one that is asked. Errors: those of `Connection.connect`. */
  async use(address: Address): Promise<void> {
    await this.#client.connectionTo(address)
    this.#home = address
  }

  /**
   * Sends a request to the node that has its key. Errors: as `Connection.send`, once nothing more can be tried safely.
   */
  async send(request: Request): Promise<RoutedReply> {
    const name = request.words[0]!.toString().toUpperCase()
    if (this.#transaction || this.#isMultiPending || name === 'MULTI' || name === 'WATCH')
      return this.#sendInTransaction(name, request)
    let until = Infinity
    for (;;) {
      try {
        const answer = await this.#client.sendTo(this.ownerOf(request.key), request.words)
        if (this.#isSelecting(name) && !isError(answer.reply)) this.#select(Number(request.words[1]?.toString() ?? 0))
        return answer
      } catch (error) {
        // Counted from the first failure: a node that hangs fails late.
        until = Math.min(until, performance.now() + REPL_RETRY_MS)
        if (!isRepeatable(error, request) || performance.now() >= until) throw error
        await this.#look()
        await sleep(RETRY_PAUSE_MS)
      }
    }
  }

  /**
   * Sends a blocking request on its own connection, and follows its key if that moves meanwhile. Errors: E_INTERRUPTED
   * when the signal ends it; as `send`.
   */
  async wait(command: Command<unknown>, signal: AbortSignal): Promise<RoutedReply> {
    const {user, password, tls, db} = this.#options
    const router = new Router(this.#candidates, readOptions({user, password, tls, db, exactlyOnce: false}))
    try {
      await router.ready()
      const convert = (reply: Reply, {address}: Connection): RoutedReply | null =>
        reply === null ? null : {reply, from: address}
      const {ms, timeAt, isInMs = false, pins = []} = command.wait!
      const answer = await router.run(() => ({...command, convert, wait: {ms, timeAt, isInMs, pins}}), {signal})
      return answer ?? {reply: null, from: this.#home}
    } catch (error) {
      if (error instanceof ReplyError) return {reply: {kind: 'error', text: error.message}, from: this.#home}
      if (!(error instanceof ClientError) || error.code !== 'E_INTERRUPTED') throw error
      const isSure = error.outcome === 'none' || command.isRead
      throw new KvError(
        'E_INTERRUPTED',
        `Interrupted. ${isSure ? 'Nothing was taken.' : 'Something may have been taken.'}`,
      )
    } finally {
      await router.close()
    }
  }

  /** Sends a request to one node; MOVED is an answer like any other. */
  async sendTo(address: Address, words: readonly Argument[]): Promise<RoutedReply> {
    const connection = await this.#client.connectionTo(address)
    return {reply: await connection.send(words), from: address}
  }

  /**
   * Like `sendTo`, for a blocking request: it gets its own connection and no reply timeout. The signal closes that
   * connection, which ends the wait at the node. Errors: as `Connection.send`.
   */
  async waitAt(address: Address, words: readonly Argument[], signal: AbortSignal): Promise<RoutedReply> {
    const connection = await Connection.connect(address, {...this.#options, replyTimeoutMs: 0})
    const cut = (): void => connection.close()
    signal.addEventListener('abort', cut, {once: true})
    if (signal.aborted) cut()
    try {
      return {reply: await connection.send(words), from: address}
    } finally {
      signal.removeEventListener('abort', cut)
      cut()
    }
  }

  /** Asks the home. */
  async ask(...words: readonly string[]): Promise<Reply> {
    return (await this.sendTo(this.#home, words)).reply
  }

  /** Refreshes the cluster map. If the home does not answer, the first master that does becomes the home. */
  async look(): Promise<void> {
    await this.#look().catch(() => undefined)
  }

  async close(): Promise<void> {
    this.#endTransaction()
    await this.#client.close()
  }

  async #look(): Promise<void> {
    await this.#client.refresh().catch(() => undefined)
    for (const address of this.#candidates) {
      try {
        await this.#client.connectionTo(address)
        if (address !== this.#home && formatAddress(address) !== formatAddress(this.#home)) {
          this.#note(`${formatAddress(this.#home)} does not answer any more; asking ${formatAddress(address)} now.`)
          this.#home = address
        }
        return
      } catch {
        // The next one may answer.
      }
    }
  }

  /** The known master of a key. Without a key or a known master, the home. */
  ownerOf(key: Buffer | undefined): Address {
    if (this.db !== undefined) return this.#home
    return (key && this.#client.map.ownerOf(keyBucket(key, 0, key.length))) ?? this.#home
  }

  async #sendInTransaction(name: string, request: Request): Promise<RoutedReply> {
    if (name === 'MULTI' && !this.#transaction && !this.#isMultiPending) {
      this.#isMultiPending = true
      return {reply: 'OK', from: this.#home}
    }
    if (name === 'DISCARD' && this.#isMultiPending && !this.#transaction) {
      this.#isMultiPending = false
      return {reply: 'OK', from: this.#home}
    }
    try {
      return await this.#sendPinned(name, request)
    } catch (error) {
      this.#endTransaction()
      throw error
    }
  }

  async #sendPinned(name: string, request: Request): Promise<RoutedReply> {
    const transaction = (this.#transaction ??= await this.#pin(this.ownerOf(request.key)))
    const {connection} = transaction
    if (this.#isMultiPending) {
      await connection.call(['MULTI'])
      this.#isMultiPending = false
      transaction.hasBegun = true
    }
    const reply = await connection.send(request.words)
    const moved = isError(reply) ? parseMoved(reply.text, connection.address) : undefined
    if (moved) {
      const hadBegun = transaction.hasBegun
      this.#endTransaction()
      await this.look()
      const text = `The key is at ${formatAddress(moved.to)}, and a transaction runs on one node: nothing was done.`
      throw new KvError('E_REPLY', text, hadBegun ? 'Begin it again with MULTI.' : 'Type it again.')
    }
    if (name === 'MULTI' && !isError(reply)) transaction.hasBegun = true
    const isOver = name === 'EXEC' || name === 'DISCARD' || (name === 'UNWATCH' && !transaction.hasBegun)
    transaction.hasSelected ||= this.#isSelecting(name)
    // Only the server knows whether a SELECT in a transaction took effect.
    if (isOver && transaction.hasSelected) {
      const info = replyText(await connection.send(['CLIENT', 'INFO']).catch(() => null)) ?? ''
      this.#select(Number(/ db=(\d+)/.exec(info)?.[1] ?? this.db))
    }
    if (isOver) this.#endTransaction()
    return {reply, from: connection.address}
  }

  #isSelecting(name: string): boolean {
    return this.db !== undefined && (name === 'SELECT' || name === 'RESET')
  }

  #select(db: number): void {
    this.#client.cut()
    this.#options = {...this.#options, db}
    this.#client = Router.forTool(this.#candidates, this.#options)
  }

  async #pin(address: Address): Promise<Transaction> {
    return {connection: await Connection.connect(address, this.#options), hasBegun: false}
  }

  #endTransaction(): void {
    this.#transaction?.connection.close()
    this.#transaction = undefined
    this.#isMultiPending = false
  }
}

function isRepeatable(error: unknown, {isReadOnly = false}: Request): boolean {
  if (!(error instanceof ClientError)) return isUnreachable(error)
  return classify(error) !== 'unknown' || (isReadOnly && isUnreachable(error))
}
