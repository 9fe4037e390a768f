/**
 * The connections to one kind of port: cluster ports, or standalone ports and proxies. One address is the *home*. If it
 * fails, another one replaces it. A request that certainly did not run is retried for a while. One that may have run is
 * reported to the user and never repeated.
 *
 * On cluster ports a request goes to the node that has its key, and on standalone ports to the home. MULTI, WATCH and
 * the commands after them use a dedicated connection.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress, type Address} from '../../../base/address.ts'
import {keyBucket} from '../../../base/crc16.ts'
import {pinnedArgs, waitingCommand, type Command} from '../../../client/commands/command.ts'
import {Connection, type ConnectionOptions} from '../../../client/connection/connection.ts'
import {ClientError, ReplyError} from '../../../client/errors.ts'
import {readOptions} from '../../../client/options.ts'
import {isError, replyEntries, replyText, type Reply} from '../../../client/protocol/reply.ts'
import {classify, isUnreachable} from '../../../client/routing/retry.ts'
import {Router, type RoutedReply} from '../../../client/routing/router.ts'
import {parseMoved} from '../../../client/routing/slot-map.ts'
import {KvError} from '../../../errors.ts'
import {retry} from '../../../tools/cluster/retry.ts'
import {requestOf, type Request} from './request.ts'
import type {Argument} from '../../../resp/request-encoder.ts'

const RETRY_PAUSE_MS = 100
/** A home that does not answer HELLO within this time is replaced, if another address answers. */
const HUNG_MS = 3_000

export interface PortOptions {
  readonly connection: ConnectionOptions
  /** A request that certainly did not run is retried for this long, for example while a node leaves. */
  readonly retryMs: number
  /** Called when another address has become the home. */
  readonly onSwitch?: (from: Address, to: Address) => void
  /** Checks a new home that the user did not name. False if the server there belongs to another cluster. */
  readonly isOurs: (connection: Connection) => Promise<boolean>
}

interface Transaction {
  readonly connection: Connection
  hasBegun: boolean
  hasSelected?: boolean
}

export class PortSession {
  readonly isStandalone: boolean
  /** False for Redis and Valkey. */
  readonly isKv: boolean
  /** The other nodes' ports of this kind. They may replace the home, if no seed answers. */
  spares: readonly Address[] = []
  #client: Router
  #options: PortOptions
  readonly #seeds: readonly Address[]
  #home: Address
  #transaction: Transaction | undefined

  /** Errors: those of the first seed, if none answers. */
  static async connect(seeds: readonly Address[], options: PortOptions): Promise<PortSession> {
    let firstError: unknown
    for (const seed of seeds) {
      const client = Router.forTool([seed, ...seeds], options.connection)
      try {
        return new PortSession(client, seed, seeds, options, await kindOf(client, seed))
      } catch (error) {
        client.cut()
        firstError ??= error
      }
    }
    throw firstError
  }

  private constructor(client: Router, home: Address, seeds: readonly Address[], options: PortOptions, kind: Kind) {
    this.#client = client
    this.#home = home
    this.#seeds = seeds
    this.#options = options
    this.isStandalone = kind.isStandalone
    this.isKv = kind.isKv
  }

  get home(): Address {
    return this.#home
  }

  /** As of the last `look`. Only the home if the server does not list its masters. */
  get masters(): readonly Address[] {
    const {masters} = this.#client.map
    return this.isStandalone || masters.length === 0 ? [this.#home] : masters
  }

  get db(): number {
    return this.#options.connection.db ?? 0
  }

  /** The home, and those that may take its place. */
  get candidates(): readonly Address[] {
    const all = [this.#home, ...(this.isStandalone ? [...this.#seeds, ...this.spares] : this.masters)]
    return [...new Map(all.map((address) => [formatAddress(address), address])).values()]
  }

  /** True from WATCH or MULTI until the end of the transaction. */
  get isPinned(): boolean {
    return this.#transaction !== undefined
  }

  get hasBegunTransaction(): boolean {
    return this.#transaction?.hasBegun === true
  }

  /** Makes another address the home. Errors: those of `Connection.connect`. */
  async use(address: Address): Promise<void> {
    await this.#client.connectionTo(address)
    this.#home = address
  }

  /** Errors: those of `Connection.connect`. */
  async isHomeOurs(): Promise<boolean> {
    return this.#options.isOurs(await this.#client.connectionTo(this.#home))
  }

  /** Closes the shared connections, so that the next ones have this database or login. */
  reopen(changes: ConnectionOptions): void {
    const {candidates} = this
    this.#client.cut()
    this.#options = {...this.#options, connection: {...this.#options.connection, ...changes}}
    this.#client = Router.forTool(candidates, this.#options.connection)
  }

  /**
   * Sends a request to the node that has its key. Errors: as `Connection.send`, once nothing more can be tried safely.
   */
  async send(request: Request): Promise<RoutedReply> {
    return this.#transaction || request.name === 'WATCH' ? this.#sendPinned(request) : this.sendAside(request)
  }

  /** Like `send`, but never as a part of the open transaction. */
  async sendAside(request: Request): Promise<RoutedReply> {
    const words = await this.#withPins(request)
    const answer = await retry(() => this.#client.sendTo(this.ownerOf(request.keys[0]), words), {
      canRetry: (error) => isRepeatable(error, request),
      timeoutMs: this.#options.retryMs,
      pauseMsMax: RETRY_PAUSE_MS,
      beforeRetry: () => this.look(),
    })
    if (this.#isSelecting(request) && !isError(answer.reply)) this.reopen({db: Number(request.texts[1] ?? 0)})
    return answer
  }

  /** Sends MULTI to the node that has this key, unless WATCH has already chosen the node. Errors: as `send`. */
  async begin(key: Buffer | undefined): Promise<void> {
    const {reply} = await this.#sendPinned({...requestOf(['MULTI']), keys: key ? [key] : []})
    if (!isError(reply)) return
    this.endTransaction()
    throw new ReplyError(reply.text)
  }

  /**
   * Sends a blocking request on its own connection, and follows its key if that moves meanwhile. Errors: E_INTERRUPTED
   * when the signal ends it; as `send`.
   */
  async wait(command: Command<unknown>, signal: AbortSignal): Promise<RoutedReply> {
    await this.look()
    const {user, password, tls, db} = this.#options.connection
    const router = new Router(await this.#checked(), readOptions({user, password, tls, db, exactlyOnce: false}))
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
    const connection = await Connection.connect(address, {...this.#options.connection, replyTimeoutMs: 0})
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

  /** Refreshes the cluster map. If the home does not answer, the first candidate that does becomes the home. */
  async look(): Promise<void> {
    const [isHung] = await Promise.all([
      this.#isHomeHung(),
      this.isStandalone || this.#client.refresh().catch(() => undefined),
    ])
    for (const address of this.candidates.slice(isHung ? 1 : 0)) {
      if (!(await this.#isUsable(address))) continue
      if (formatAddress(address) !== formatAddress(this.#home)) this.#options.onSwitch?.(this.#home, address)
      this.#home = address
      return
    }
  }

  /** The known master of a key. Without a key or a known master, the home. */
  ownerOf(key: Buffer | undefined): Address {
    if (this.isStandalone) return this.#home
    return (key && this.#client.map.ownerOf(keyBucket(key, 0, key.length))) ?? this.#home
  }

  /** Closes the transaction's connection, which discards the transaction. */
  endTransaction(): void {
    this.#transaction?.connection.close()
    this.#transaction = undefined
  }

  async close(): Promise<void> {
    this.endTransaction()
    await this.#client.close()
  }

  cut(): void {
    this.endTransaction()
    this.#client.cut()
  }

  /** A hung server keeps its connection open, so only a request shows it. */
  #isHomeHung(): Promise<boolean> {
    const asked = this.sendTo(this.#home, ['HELLO']).then(
      () => false,
      (error: unknown) => error instanceof KvError && error.code === 'E_TIMEOUT',
    )
    return Promise.race([asked, sleep(HUNG_MS, true, {ref: false})])
  }

  async #isUsable(address: Address): Promise<boolean> {
    const isKnown = !this.isStandalone || address === this.#home || this.#seeds.includes(address)
    return this.#client.connectionTo(address).then(
      (connection) => isKnown || this.#options.isOurs(connection),
      () => false,
    )
  }

  /** The candidates that are known to belong to the cluster. */
  async #checked(): Promise<readonly Address[]> {
    const {candidates} = this
    if (!this.isStandalone) return candidates
    const areUsable = await Promise.all(candidates.map((address) => this.#isUsable(address)))
    return candidates.filter((address, i) => areUsable[i] === true || address === this.#home)
  }

  /** A blocking request is sent again when its key moves, so arguments such as `$` are replaced by their values. */
  async #withPins({words}: Request): Promise<readonly Argument[]> {
    const waiting = waitingCommand(words)
    if (!waiting) return words
    return pinnedArgs(waiting, async ({args, convert}) => {
      const {reply, from} = await this.#client.sendTo(this.#home, args)
      if (isError(reply)) throw new ReplyError(reply.text)
      return convert(reply, await this.#client.connectionTo(from))
    })
  }

  async #sendPinned(request: Request): Promise<RoutedReply> {
    try {
      return await this.#sendInTransaction((this.#transaction ??= await this.#pin(request.keys[0])), request)
    } catch (error) {
      this.endTransaction()
      throw error
    }
  }

  async #pin(key: Buffer | undefined): Promise<Transaction> {
    await this.look()
    return {connection: await Connection.connect(this.ownerOf(key), this.#options.connection), hasBegun: false}
  }

  async #sendInTransaction(transaction: Transaction, request: Request): Promise<RoutedReply> {
    const {connection} = transaction
    const {name} = request
    const reply = await connection.send(request.words)
    const moved = isError(reply) ? parseMoved(reply.text, connection.address) : undefined
    if (moved) {
      const text = `The key is at ${formatAddress(moved.to)}, and a transaction runs on one node: nothing was done.`
      throw new KvError('E_REPLY', text, transaction.hasBegun ? 'Type DISCARD, and begin it again.' : 'Type it again.')
    }
    if (name === 'MULTI' && !isError(reply)) transaction.hasBegun = true
    const isOver = ['EXEC', 'DISCARD', 'RESET'].includes(name) || (name === 'UNWATCH' && !transaction.hasBegun)
    transaction.hasSelected ||= this.#isSelecting(request)
    // Only the server knows whether a SELECT in a transaction took effect.
    if (isOver && transaction.hasSelected) {
      const info = replyText(await connection.send(['CLIENT', 'INFO']).catch(() => null)) ?? ''
      this.reopen({db: Number(/ db=(\d+)/.exec(info)?.[1] ?? this.db)})
    }
    if (isOver) this.endTransaction()
    return {reply, from: connection.address}
  }

  #isSelecting({name}: Request): boolean {
    return this.isStandalone && (name === 'SELECT' || name === 'RESET')
  }
}

interface Kind {
  readonly isStandalone: boolean
  readonly isKv: boolean
}

/** Asks with HELLO, which needs no permission. Servers before Redis 6 lack it. Errors: as `Connection.connect`. */
async function kindOf(client: Router, seed: Address): Promise<Kind> {
  const hello = replyEntries(await (await client.connectionTo(seed)).send(['HELLO'])) ?? []
  const fields = new Map(hello.map(([name, value]) => [replyText(name), replyText(value)]))
  const mode = fields.get('mode')
  if (mode === undefined) await client.refresh().catch(() => undefined)
  return {isStandalone: mode ? mode !== 'cluster' : client.map.isStandalone, isKv: fields.has('kv_version')}
}

function isRepeatable(error: unknown, {isRead}: Request): boolean {
  if (!(error instanceof ClientError)) return isUnreachable(error)
  return classify(error) !== 'unknown' || (isRead && isUnreachable(error))
}
