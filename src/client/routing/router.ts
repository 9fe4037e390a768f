/** The state that all operations of a client share: the servers, the settings, and the operations that wait for the cluster. */
import {crossSlot, MANY_BUCKETS, nameOf, type Command} from '../commands/command.ts'
import {ClientError} from '../errors.ts'
import {Operation} from './operation.ts'
import {Topology} from './topology.ts'
import {WaitingCall} from './blocking-call.ts'
import {CLIENT_GOODBYE_TIMEOUT_MS} from '../limits.ts'
import type {Address} from '../../base/address.ts'
import type {Connection} from '../connection/connection.ts'
import type {KvError} from '../../errors.ts'
import type {CallOptions, Settings} from '../options.ts'
import type {ServerLink} from '../connection/server-link.ts'
import type {Part, Waiter, Routes} from './routes.ts'

export class Router implements Routes {
  readonly settings: Settings
  readonly topology: Topology
  readonly #waiting = new Set<Waiter>()
  /** What ends with the client: subscriptions, calls that wait for a key, and the wait for its beginning. */
  readonly #attached = new Set<Part>()
  #closed: ClientError | undefined
  #closing: Promise<void> | undefined

  constructor(seeds: readonly Address[], settings: Settings) {
    this.settings = settings
    this.topology = new Topology(seeds, settings)
    this.topology.onChange = () => this.#wakeAll()
  }

  /** What everybody is told once the client is closed. */
  get closed(): ClientError | undefined {
    return this.#closed
  }

  /** Resolves when the map is known. Errors: those of the last node that was asked; E_TIMEOUT after `timeoutMs`; E_INTERRUPTED as soon as it is cut. */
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

  /** Makes a command and carries it out. Errors: ClientError, never thrown but always in the promise, those of `make`, too. */
  run<T>(make: () => Command<T>, options?: CallOptions): Promise<T> {
    return new Promise((resolve, reject) => this.begin(this.checked(make()), options, resolve, reject))
  }

  /** Errors: E_USAGE (CROSSSLOT) if the servers cannot take its keys together. */
  checked<T>(command: Command<T>): Command<T> {
    if (command.bucket !== MANY_BUCKETS || this.topology.isStandalone) return command
    throw crossSlot(nameOf(command).toUpperCase())
  }

  /** As `run`, without a promise, of a command that is `checked`. */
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

  /** Where a command for this bucket (-1: any node will do) goes now; nowhere, if the client is closed. */
  linkFor(bucket: number): ServerLink | undefined {
    if (this.#closed) return undefined
    return bucket < 0 ? this.topology.anyone() : this.topology.ownerOf(bucket)
  }

  moved(bucket: number, to: Address): void {
    this.topology.moved(bucket, to)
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

  /** It is closed when the client is. Errors: E_CLOSED_UNSENT. */
  attach(part: Part): void {
    if (this.#closed) throw this.#closed
    this.#attached.add(part)
  }

  detach(part: Part): void {
    this.#attached.delete(part)
  }

  /** Ends those that wait, and lets those that were sent be answered. Never throws. */
  close(): Promise<void> {
    return (this.#closing ??= this.#end())
  }

  async #end(): Promise<void> {
    const ends = this.#close(new ClientError('E_CLOSED_UNSENT', 'none', 'The client is closed.'))
    // Both together take no longer than each of them.
    const timer = ends.length > 0 ? setTimeout(() => this.topology.cut(), CLIENT_GOODBYE_TIMEOUT_MS) : undefined
    if (ends.length > 0) await Promise.all(ends)
    await this.topology.close()
    clearTimeout(timer)
  }

  /** Ends everything now. */
  cut(reason: string): void {
    void this.#close(new ClientError('E_INTERRUPTED', 'none', reason))
    this.topology.cut()
  }

  /** Those whose end is to be waited for. */
  #close(error: ClientError): Promise<void>[] {
    if (this.#closed) return []
    this.#closed = error
    for (const waiter of [...this.#waiting]) waiter.giveUp(error)
    return [...this.#attached].map((part) => part.close()).filter((end) => end !== undefined)
  }

  #wakeAll(): void {
    if (this.#waiting.size === 0) return
    for (const waiter of [...this.#waiting]) waiter.wake()
  }
}
