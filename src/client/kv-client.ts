/** The client's public class, with one method for each operation. operation.ts routes and retries the operations. */
import {typedCommand} from './commands/command.ts'
import * as commands from './commands/commands.ts'
import {ClientError} from './errors.ts'
import {asKeys, bucketOf, type Key} from './routing/key-bucket.ts'
import {KvBloom} from './types/kv-bloom.ts'
import {KvJson} from './types/kv-json.ts'
import {KvList} from './types/kv-list.ts'
import {KvMap} from './types/kv-map.ts'
import {KvScript, type ScriptOptions} from './types/kv-script.ts'
import {KvSet} from './types/kv-set.ts'
import {KvSortedSet} from './types/kv-sorted-set.ts'
import {KvStream} from './types/kv-stream.ts'
import {listPopMany, type ListEnd, type PoppedValues} from './commands/list-commands.ts'
import {
  readOptions,
  readServers,
  type CallOptions,
  type ConnectOptions,
  type Settings,
  type WaitOptions,
} from './options.ts'
import {Pipeline} from './batch/pipeline.ts'
import {Router} from './routing/router.ts'
import {scanKeyBuffers, scanKeys, type ScanOptions} from './scan.ts'
import {connectFailure} from './connection/server-link.ts'
import {chosenDatabase} from './connection/server-url.ts'
import {findStandalonePorts} from './routing/standalone-ports.ts'
import {sortedSetPopMany, type PoppedScores, type ScoreEnd} from './commands/sorted-set-commands.ts'
import {AS_TEXT} from './commands/stream-commands.ts'
import {Subscription, type SubscribeOptions} from './pubsub/subscription.ts'
import {runTransaction, type TransactionOptions, type TransactionResult} from './batch/run-transaction.ts'
import {formatAddress, type Address} from '../base/address.ts'
import type {SetOptions, Value} from './commands/commands.ts'
import type {KvReply} from './protocol/plain-reply.ts'
import type {Transaction} from './batch/transaction.ts'
import {KvIndex} from './types/kv-index.ts'
import type {Argument} from '../resp/request-encoder.ts'

/** Options of a `set` that also returns the previous value. */
export interface SetAndGetOptions extends SetOptions, CallOptions {
  readonly get: true
}

export interface SendOptions extends CallOptions {
  /** Bulk strings of the reply come as buffers, not as text. */
  readonly buffers?: boolean
}

export interface PopOptions<End> extends WaitOptions {
  /** The end to pop from: `first` (the default) or `last` of a list, `min` (the default) or `max` of a sorted set. */
  readonly from?: End
  /** The maximum number of elements to pop. Default 1. */
  readonly count?: number
}

/**
 * Connects to a cluster (or a single node) by one or several of its addresses, of which one must answer; the client
 * learns the others itself.
 *
 *     const client = await connect('127.0.0.1:7379', {replyTimeoutMs: 1_000})
 *     const other = await connect('rediss://shop:password@10.0.0.1:7379', {tls: {ca}})
 *     const database = await connect('127.0.0.1:7379', {db: 3})
 *
 * Errors: `ClientError` with the code E_CONNECT (no address answers), E_TIMEOUT, E_AUTH, E_TLS, E_PROTOCOL, E_USAGE,
 * E_INTERRUPTED.
 */
export async function connect(
  addresses: string | Address | readonly (string | Address)[],
  options: ConnectOptions = {},
): Promise<KvClient> {
  const servers = readServers(addresses)
  const settings = readOptions({
    ...options,
    user: options.user ?? servers.user,
    password: options.password ?? servers.password,
    tls: options.tls || servers.isTls,
    db: chosenDatabase(options.db, servers),
  })
  const {db} = settings
  const seeds = db === undefined ? servers.addresses : await databaseSeeds(servers.addresses, db, settings)
  const router = new Router(seeds, settings)
  const abort = (): void => router.cut('The signal of the client was aborted.')
  settings.signal?.addEventListener('abort', abort, {once: true})
  if (settings.signal?.aborted) abort()
  try {
    await router.ready()
  } catch (error) {
    settings.signal?.removeEventListener('abort', abort)
    router.cut('The client could not connect.')
    throw error
  }
  return new KvClient(router, () => settings.signal?.removeEventListener('abort', abort))
}

function databaseSeeds(named: readonly Address[], db: number, settings: Settings): Promise<readonly Address[]> {
  const {signal, timeoutMs} = settings
  const ends = [signal ?? [], timeoutMs === Infinity ? [] : AbortSignal.timeout(Math.ceil(timeoutMs))].flat()
  return findStandalonePorts(named, db, {...settings, ...settings.access, signal: AbortSignal.any(ends)}).catch(
    (error: unknown) => {
      throw connectFailure(error, formatAddress(named[0]!))
    },
  )
}

/**
 * A client of a cluster. One connection per node carries all calls. Calls made in the same turn of the event loop are
 * sent together, so calls without `await` between them are pipelined. Create one client and share it.
 *
 * Every method may fail with a `ClientError`; its `outcome` says whether the operation took place. When a node fails,
 * operations are sent again within `timeoutMs`, and the cluster runs each write only once.
 */
export class KvClient implements AsyncDisposable {
  readonly #router: Router
  readonly #release: () => void

  /** Use `connect`. */
  constructor(router: Router, release: () => void) {
    this.#router = router
    this.#release = release
  }

  /**
   * Sends any command: `client.send(['OBJECT', 'ENCODING', 'key'])`. An error reply is thrown. The client knows where
   * the keys of each command are. An unknown command is routed by its first argument and treated as a write. A command
   * without a key, such as DBSIZE, KEYS or FLUSHALL, goes to any one node and applies only to that node.
   */
  send(args: readonly Argument[], options?: SendOptions): Promise<KvReply> {
    return this.#router.run(() => typedCommand(args, options?.buffers !== true), options)
  }

  /** The value of a key as text; null if it is not there. */
  get(key: Key, options?: CallOptions): Promise<string | null> {
    return this.#router.run(() => commands.get(key), options)
  }

  /** The value of a key as bytes; null if it is not there. */
  getBuffer(key: Key, options?: CallOptions): Promise<Buffer | null> {
    return this.#router.run(() => commands.getBuffer(key), options)
  }

  /** The values of any keys, in order; null for each missing key. The keys are read separately, not atomically. */
  getMany(keys: readonly Key[], options?: CallOptions): Promise<(string | null)[]> {
    return Promise.all(keys.map((key) => this.get(key, options)))
  }

  /** Returns a handle for the set at this key. Sends no request. */
  set(key: Key): KvSet
  /**
   * Stores a value and resolves to the previous one, or null if there was none. With `nx` or `xx`, the previous value
   * is returned whether or not the condition held.
   */
  set(key: Key, value: Value, options: SetAndGetOptions): Promise<string | null>
  /** Stores a value. False if a condition (`nx`, `xx`) did not hold. */
  set(key: Key, value: Value, options?: SetOptions & CallOptions & {readonly get?: false}): Promise<boolean>
  set(
    key: Key,
    value?: Value,
    options?: (SetOptions & CallOptions) | SetAndGetOptions,
  ): Promise<boolean | string | null> | KvSet {
    // An explicit `undefined` value is the caller's mistake and must fail, so count the arguments.
    if (value === undefined && arguments.length === 1) return new KvSet(this.#router, key)
    if (options && 'get' in options && options.get) {
      return this.#router.run(() => commands.setAndGet(key, value as Value, options), options)
    }
    return this.#router.run(() => commands.set(key, value as Value, options), options)
  }

  /**
   * Deletes keys of any type, and resolves to how many existed. Keys in different buckets are deleted separately. If
   * only some of those deletes succeed, the call fails with E_PARTIAL.
   */
  delete(keys: Key | readonly Key[], options?: CallOptions): Promise<number> {
    return this.#sum(keys, commands.remove, options)
  }

  /** How many of these keys are there. */
  exists(keys: Key | readonly Key[], options?: CallOptions): Promise<number> {
    return this.#sum(keys, commands.exists, options)
  }

  /** Sets the key's time to live in milliseconds. False if the key does not exist. */
  expire(key: Key, ttlMs: number, options?: CallOptions): Promise<boolean> {
    return this.#router.run(() => commands.expire(key, ttlMs), options)
  }

  /** The key's remaining time to live in milliseconds; Infinity if it has no expiry, null if it does not exist. */
  ttl(key: Key, options?: CallOptions): Promise<number | null> {
    return this.#router.run(() => commands.ttl(key), options)
  }

  /** Removes the key's expiry; false if it had none. */
  persist(key: Key, options?: CallOptions): Promise<boolean> {
    return this.#router.run(() => commands.persist(key), options)
  }

  /** Adds to the integer in a key, which counts as 0 if it is not there; resolves to the sum. */
  increment(key: Key, by: number | bigint = 1, options?: CallOptions): Promise<number> {
    return this.#router.run(() => commands.increment(key, by), options)
  }

  /** Subtracts from the integer in a key. */
  decrement(key: Key, by: number | bigint = 1, options?: CallOptions): Promise<number> {
    return this.increment(key, -by, options)
  }

  /** Returns a handle for the hash at this key. Sends no request. */
  map(key: Key): KvMap {
    return new KvMap(this.#router, key)
  }

  /** Returns a handle for the list at this key. Sends no request. For sets see `set`. */
  list(key: Key): KvList {
    return new KvList(this.#router, key)
  }

  /** Returns a handle for the sorted set at this key. Sends no request. */
  sortedSet(key: Key): KvSortedSet {
    return new KvSortedSet(this.#router, key)
  }

  /** Returns a handle for the JSON document at this key. Sends no request. */
  json<T = unknown>(key: Key): KvJson<T> {
    return new KvJson<T>(this.#router, key)
  }

  /** Returns a handle for the Bloom filter at this key. Sends no request. */
  bloom(key: Key): KvBloom {
    return new KvBloom(this.#router, key)
  }

  /** Returns a handle for the search index with this name. `T` is the type of its JSON documents. Sends no request. */
  index<T = Record<string, string>>(name: string): KvIndex<T> {
    return new KvIndex<T>((args, options) => this.send(args, options), name)
  }

  /** Returns a handle for the stream at this key. Sends no request. */
  stream(key: Key): KvStream {
    return new KvStream(this.#router, key, AS_TEXT)
  }

  /** Returns a handle for a Lua script that can be run many times. Sends no request. */
  script(source: string | Uint8Array, options?: ScriptOptions): KvScript {
    return new KvScript(this.#router, source, options)
  }

  /**
   * Pops values from the first non-empty list. Null if all are empty and nothing arrives within `waitMs`. All keys must
   * be in one bucket.
   */
  popFromLists(keys: readonly Key[], options: PopOptions<ListEnd> = {}): Promise<PoppedValues | null> {
    const {from = 'first', count = 1} = options
    return this.#router.run(() => listPopMany(keys, from, count, options), options)
  }

  /** Like `popFromLists`, for sorted sets. */
  popFromSortedSets(keys: readonly Key[], options: PopOptions<ScoreEnd> = {}): Promise<PoppedScores | null> {
    const {from = 'min', count = 1} = options
    return this.#router.run(() => sortedSetPopMany(keys, from, count, options), options)
  }

  /** Creates an empty pipeline: a list of commands that are sent together. */
  pipeline(): Pipeline {
    return new Pipeline(this.#router)
  }

  /**
   * Runs a check-and-set transaction. The body's writes are applied atomically, and only if `keys` and any other
   * keys that it reads through `tx` are unchanged. If another client has changed them, the body runs again.
   *
   *     const {value} = await client.transaction(['stock'], async (tx) => {
   *       const left = Number(await tx.get('stock'))
   *       if (left > 0) tx.set('stock', left - 1)
   *       return left
   *     })
   *
   * All keys must be in one bucket (give them a common hash tag), unless the client uses a database. Errors besides the
   * usual ones: E_USAGE (CROSSSLOT) before anything is sent, E_CONFLICT after too many tries, and whatever the body
   * throws, in which case nothing is written. If a node fails, the writes are still applied only once.
   */
  transaction<T>(
    keys: Key | readonly Key[],
    body: (tx: Transaction) => Promise<T> | T,
    options: TransactionOptions = {},
  ): Promise<TransactionResult<T>> {
    return runTransaction(this.#router, asKeys(keys), body, options)
  }

  /**
   * Iterates over all keys of the cluster. A key that exists throughout is returned exactly once, even if buckets move
   * or nodes fail meanwhile. A key that is created or deleted meanwhile may or may not be returned. Needs `kv` nodes.
   */
  scan(options: ScanOptions = {}): AsyncGenerator<string, void, void> {
    return scanKeys(this.#router, options)
  }

  /** Like `scan`, but returns the keys as bytes. */
  scanBuffers(options: ScanOptions = {}): AsyncGenerator<Buffer, void, void> {
    return scanKeyBuffers(this.#router, options)
  }

  /** Publishes a message to the channel. Resolves to the number of subscribers on the node that got the request. */
  publish(channel: Key, message: Value, options: CallOptions & {readonly sharded?: boolean} = {}): Promise<number> {
    return this.#router.run(() => commands.publish(channel, message, options.sharded === true), options)
  }

  /** Subscribes to channels or patterns, on a dedicated connection. Resolves when the node has confirmed. */
  subscribe(channels: string | readonly string[], options: SubscribeOptions = {}): Promise<Subscription> {
    return Subscription.open(this.#router, typeof channels === 'string' ? [channels] : channels, options)
  }

  /**
   * Closes the client gracefully. Requests in flight still get their replies, waiting calls fail, and each node is sent
   * GOODBYE. Never throws, and takes a second at most.
   */
  async close(): Promise<void> {
    this.#release()
    await this.#router.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Sends one command per bucket, and adds up the replies. */
  async #sum(
    keys: Key | readonly Key[],
    command: (keys: readonly Key[]) => ReturnType<typeof commands.remove>,
    options?: CallOptions,
  ): Promise<number> {
    const list = asKeys(keys)
    if (list.length === 1) return this.#router.run(() => command(list), options)
    const groups = new Map<number, Key[]>()
    for (const key of list) {
      const bucket = this.#router.topology.isStandalone ? 0 : bucketOf(key)
      const group = groups.get(bucket)
      if (group) group.push(key)
      else groups.set(bucket, [key])
    }
    const parts = [...groups.values()].map(command)
    const ends = await Promise.allSettled(parts.map((part) => this.#router.run(() => part, options)))
    const failures = ends.filter((end) => end.status === 'rejected').map(({reason}) => reason as ClientError)
    if (failures.length === 0) return ends.reduce((sum, end) => sum + (end as PromiseFulfilledResult<number>).value, 0)
    // A read has no effect, so it cannot succeed in part.
    if (failures.length === ends.length || parts[0]!.isRead)
      throw failures.find(({outcome}) => outcome !== 'none') ?? failures[0]!
    const text = `${failures.length} of ${ends.length} parts failed; the first: ${failures[0]!.message}`
    throw new ClientError('E_PARTIAL', 'maybe', text, 'See which keys are there now.')
  }
}
