/**
 * The state that all operations of a client share: the servers, the settings, and the operations that wait for the
 * cluster.
 *
 * `run` carries a command to its end, with retries. `send` and `sendTo` follow only `MOVED`, which sends nothing twice.
 * The tools, the console and the testers use those, because they must see every other failure.
 */
import {crossSlot, MANY_BUCKETS, nameOf, type Command} from '../commands/command.ts'
import {ClientError} from '../errors.ts'
import {Sender} from './attempts.ts'
import {HungNodes} from './hung-nodes.ts'
import {CallQueues} from './call-queues.ts'
import {Operation} from './operation.ts'
import {Topology} from './topology.ts'
import {WaitingCall} from './blocking-call.ts'
import {CLIENT_GOODBYE_TIMEOUT_MS, CLIENT_CONNECT_TIMEOUT_MS, CLIENT_REDIRECTS_MAX} from '../limits.ts'
import {CLIENT_REPLY_TIMEOUT_MS} from '../../constants.ts'
import {bucketOf, type Key} from './key-bucket.ts'
import {isError, type Reply} from '../protocol/reply.ts'
import type {Address} from '../../base/address.ts'
import type {Connection, ConnectionOptions} from '../connection/connection.ts'
import type {KvError} from '../../errors.ts'
import type {CallOptions, Settings} from '../options.ts'
import type {ServerLink} from '../connection/server-link.ts'
import type {Part, Waiter, Routes} from './routes.ts'
import type {SlotMap} from './slot-map.ts'
import type {Argument} from '../../resp/request-encoder.ts'

export type ToolOptions = Omit<ConnectionOptions, 'signal' | 'onPush' | 'onClose'>

/** A reply and the node that gave it, after redirects. */
export interface RoutedReply {
  readonly reply: Reply
  readonly from: Address
}

export class Router implements Routes {
  readonly settings: Settings
  readonly topology: Topology
  readonly queues: CallQueues | undefined
  readonly sender: Sender | undefined
  readonly #waiting = new Set<Waiter>()
  /** The parts that close with the client, such as subscriptions, blocking calls and a pending `ready`. */
  readonly #attached = new Set<Part>()
  #closed: ClientError | undefined
  #closing: Promise<void> | undefined

  /**
   * Creates a router without a map: the first requests go to a seed, and `MOVED` replies fill in the map. A failed node
   * may be tried again at once.
   */
  static forTool(seeds: readonly Address[], options: ToolOptions = {}): Router {
    const {
      connectTimeoutMs = CLIENT_CONNECT_TIMEOUT_MS,
      replyTimeoutMs = CLIENT_REPLY_TIMEOUT_MS,
      db,
      ...access
    } = options
    const limits = {connectTimeoutMs, replyTimeoutMs, timeoutMs: Infinity, backoff: {baseMs: 0, maxMs: 0, jitter: 0}}
    return new Router(seeds, {...limits, access, db, exactlyOnce: false, signal: undefined, isTool: true})
  }

  /** As `forTool`, and loads the map. Errors: those of `ready`. */
  static async connect(seeds: readonly Address[], options?: ToolOptions): Promise<Router> {
    const router = Router.forTool(seeds, options)
    await router.ready().catch((error: unknown) => {
      router.cut()
      throw error
    })
    return router
  }

  constructor(seeds: readonly Address[], settings: Settings) {
    this.settings = settings
    this.topology = new Topology(seeds, settings)
    this.topology.onChange = () => this.#wakeAll()
    if (!settings.exactlyOnce) return
    this.sender = new Sender(this.topology, settings.db)
    this.queues = new CallQueues(this, this.sender)
    this.attach(this.queues)
    this.attach(new HungNodes(this.topology))
  }

  /** The error that every call gets once the client is closed. */
  get closed(): ClientError | undefined {
    return this.#closed
  }

  /**
   * Resolves when the map is known. Errors: those of the last node that was asked; E_TIMEOUT after `timeoutMs`;
   * E_INTERRUPTED as soon as `cut` is called.
   */
  async ready(): Promise<void> {
    const {timeoutMs} = this.settings
    const late = new ClientError('E_TIMEOUT', 'none', `No node was ready within ${timeoutMs} ms.`)
    const end = Promise.withResolvers<void>()
    const waiter = {close: (): void => end.reject(this.#closed)}
    this.attach(waiter)
    const timer = timeoutMs === Infinity ? undefined : setTimeout(() => setImmediate(end.reject, late), timeoutMs)
    this.topology.refresh().then(end.resolve, end.reject)
    await end.promise.finally(() => {
      clearTimeout(timer)
      this.detach(waiter)
    })
  }

  /**
   * Builds a command and runs it. Errors: ClientError. All errors, including those of `make`, reject the promise and
   * are never thrown.
   */
  run<T>(make: () => Command<T>, options?: CallOptions): Promise<T> {
    return new Promise((resolve, reject) => this.begin(this.checked(make()), options, resolve, reject))
  }

  /** Errors: E_USAGE (CROSSSLOT) if the servers cannot take its keys together. */
  checked<T>(command: Command<T>): Command<T> {
    if (command.bucket !== MANY_BUCKETS || this.topology.isStandalone) return command
    throw crossSlot(nameOf(command).toUpperCase())
  }

  /** Like `run`, with callbacks instead of a promise. The command must have passed `checked`. */
  begin<T>(
    command: Command<T>,
    options: CallOptions | undefined,
    resolve: (value: T) => void,
    reject: (error: KvError) => void,
  ): void {
    if (this.#closed) return reject(this.#closed)
    if (command.wait) return void new WaitingCall(this, command, command.wait, options).run().then(resolve, reject)
    new Operation(this, command, options, resolve, reject).start()
  }

  /** The link for a command in this bucket (-1: any node). Undefined if no master is known or the client is closed. */
  linkFor(bucket: number): ServerLink | undefined {
    return this.#closed ? undefined : this.topology.linkFor(bucket)
  }

  /**
   * Sends a request to the master of `key`. Errors: those of `Connection.connect` and `send`; an error reply is a
   * value.
   */
  async send(args: readonly Argument[], key: Key): Promise<Reply> {
    // If no master is known, any node will do: it redirects, or replies CLUSTERDOWN.
    const {address} = this.topology.ownerOf(bucketOf(key)) ?? this.topology.anyone()
    return (await this.sendTo(address, args)).reply
  }

  /** As `send`, but begins at this node. */
  async sendTo(address: Address, args: readonly Argument[]): Promise<RoutedReply> {
    for (let from = address, redirects = 0; ; redirects++) {
      const reply = await (await this.connectionTo(from)).send(args)
      const to = isError(reply) && redirects < CLIENT_REDIRECTS_MAX && this.topology.follow(reply.text, from)
      if (!to) return {reply, from}
      from = to
    }
  }

  /** The shared connection to one node; opened if there is none. */
  connectionTo(address: Address): Promise<Connection> {
    return this.#closed ? Promise.reject(this.#closed) : this.topology.linkTo(address).connect()
  }

  /** The map as known now. */
  get map(): SlotMap {
    return this.topology.map
  }

  /** Loads the map again. Errors: those of the last node that was asked. */
  refresh(): Promise<void> {
    return this.topology.refresh()
  }

  refreshSoon(): void {
    this.topology.refreshSoon()
  }

  suspect(connection: Connection): void {
    this.topology.suspect(connection)
  }

  wait(waiter: Waiter): void {
    if (this.#closed) queueMicrotask(() => waiter.giveUp(this.#closed!))
    else this.#waiting.add(waiter)
  }

  stopWaiting(waiter: Waiter): void {
    this.#waiting.delete(waiter)
  }

  /** Registers a part to be closed with the client. Errors: E_CLOSED_UNSENT. */
  attach(part: Part): void {
    if (this.#closed) throw this.#closed
    this.#attached.add(part)
  }

  detach(part: Part): void {
    this.#attached.delete(part)
  }

  /** Closes gracefully: waiting calls fail, and requests in flight still get their replies. Never throws. */
  close(): Promise<void> {
    return (this.#closing ??= this.#end())
  }

  async #end(): Promise<void> {
    const ends = this.#close(new ClientError('E_CLOSED_UNSENT', 'none', 'The client is closed.'))
    // One time limit covers both steps: closing the parts and closing the connections.
    const timer = ends.length > 0 ? setTimeout(() => this.topology.cut(), CLIENT_GOODBYE_TIMEOUT_MS) : undefined
    if (ends.length > 0) await Promise.all(ends)
    await this.topology.close()
    clearTimeout(timer)
  }

  /** Ends everything now. */
  cut(reason = 'The client is closed.'): void {
    void this.#close(new ClientError('E_INTERRUPTED', 'none', reason))
    this.topology.cut()
  }

  /** Fails the waiting calls and closes the parts. Returns the promises of the parts that are still closing. */
  #close(error: ClientError): Promise<void>[] {
    if (this.#closed) return []
    this.queues?.flush()
    this.#closed = error
    for (const waiter of [...this.#waiting]) waiter.giveUp(error)
    return [...this.#attached].map((part) => part.close()).filter((end) => end !== undefined)
  }

  #wakeAll(): void {
    if (this.#waiting.size === 0) return
    for (const waiter of [...this.#waiting]) waiter.wake()
  }
}
