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
import type {Argument} from './protocol/encoder.ts'
import type {KvReply} from './protocol/plain-reply.ts'
import type {Transaction} from './batch/transaction.ts'
import {KvIndex} from './types/kv-index.ts'

/** Options of `set` that also gives back what was there. */
export interface SetAndGetOptions extends SetOptions, CallOptions {
  readonly get: true
}

export interface SendOptions extends CallOptions {
  /** Bulk strings of the reply come as buffers, not as text. */
  readonly buffers?: boolean
}

export interface PopOptions<End> extends WaitOptions {
  /** Where it is taken: `first` (the default) or `last` of a list, `min` (the default) or `max` of a sorted set. */
  readonly from?: End
  /** No more than so many. Default 1. */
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
 * A client of a cluster. One connection a node carries all calls; those of one turn of the event loop leave together,
 * so many calls without `await` between them are a pipeline. Make one client and share it.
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
   * Sends any command: `client.send(['OBJECT', 'ENCODING', 'key'])`. An error reply is thrown. Its keys are found by
   * its name; one that the client does not know is routed by its first argument and counts as a write. One without a
   * key goes to any node and is about that node alone: DBSIZE, KEYS, FLUSHALL.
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

  /** The values of any keys, in their order; null for each that is not there. They are not read at one moment. */
  getMany(keys: readonly Key[], options?: CallOptions): Promise<(string | null)[]> {
    return Promise.all(keys.map((key) => this.get(key, options)))
  }

  /** The set under this key. Nothing is sent by this. */
  set(key: Key): KvSet
  /** Stores a value and gives back the one before, null if there was none; with a condition, whether or not it held. */
  set(key: Key, value: Value, options: SetAndGetOptions): Promise<string | null>
  /** Stores a value. False if a condition (`nx`, `xx`) did not hold. */
  set(key: Key, value: Value, options?: SetOptions & CallOptions & {readonly get?: false}): Promise<boolean>
  set(
    key: Key,
    value?: Value,
    options?: (SetOptions & CallOptions) | SetAndGetOptions,
  ): Promise<boolean | string | null> | KvSet {
    // A value that is undefined by mistake is none that was left out.
    if (value === undefined && arguments.length === 1) return new KvSet(this.#router, key)
    if (options && 'get' in options && options.get) {
      return this.#router.run(() => commands.setAndGet(key, value as Value, options), options)
    }
    return this.#router.run(() => commands.set(key, value as Value, options), options)
  }

  /**
   * Deletes keys of either kind; resolves to how many were there. Keys of different buckets are deleted on their own:
   * E_PARTIAL says that only some could be.
   */
  delete(keys: Key | readonly Key[], options?: CallOptions): Promise<number> {
    return this.#sum(keys, commands.remove, options)
  }

  /** How many of these keys are there. */
  exists(keys: Key | readonly Key[], options?: CallOptions): Promise<number> {
    return this.#sum(keys, commands.exists, options)
  }

  /** The key is gone after so many milliseconds. False if it is not there. */
  expire(key: Key, ttlMs: number, options?: CallOptions): Promise<boolean> {
    return this.#router.run(() => commands.expire(key, ttlMs), options)
  }

  /** Milliseconds until the key is gone; Infinity if it stays, null if it is not there. */
  ttl(key: Key, options?: CallOptions): Promise<number | null> {
    return this.#router.run(() => commands.ttl(key), options)
  }

  /** Takes the expiry of a key away; false if it had none. */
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

  /** The map under this key. Nothing is sent by this. */
  map(key: Key): KvMap {
    return new KvMap(this.#router, key)
  }

  /** The list under this key. Nothing is sent by this. For sets see `set`. */
  list(key: Key): KvList {
    return new KvList(this.#router, key)
  }

  /** The sorted set under this key. Nothing is sent by this. */
  sortedSet(key: Key): KvSortedSet {
    return new KvSortedSet(this.#router, key)
  }

  /** The JSON document under this key. Nothing is sent by this. */
  json<T = unknown>(key: Key): KvJson<T> {
    return new KvJson<T>(this.#router, key)
  }

  /** The Bloom filter under this key. Nothing is sent by this. */
  bloom(key: Key): KvBloom {
    return new KvBloom(this.#router, key)
  }

  /** The search index with this name. `T` is the type of its JSON documents. Nothing is sent by this. */
  index<T = Record<string, string>>(name: string): KvIndex<T> {
    return new KvIndex<T>((args, options) => this.send(args, options), name)
  }

  /** The stream under this key. Nothing is sent by this. */
  stream(key: Key): KvStream {
    return new KvStream(this.#router, key, AS_TEXT)
  }

  /** A Lua script, to be run many times. Nothing is sent by this. */
  script(source: string | Uint8Array, options?: ScriptOptions): KvScript {
    return new KvScript(this.#router, source, options)
  }

  /**
   * Takes values from the first of several lists that has some; null if none has, and none came within `waitMs`. All
   * are in one bucket.
   */
  popFromLists(keys: readonly Key[], options: PopOptions<ListEnd> = {}): Promise<PoppedValues | null> {
    const {from = 'first', count = 1} = options
    return this.#router.run(() => listPopMany(keys, from, count, options), options)
  }

  /** As `popFromLists`, of sorted sets. */
  popFromSortedSets(keys: readonly Key[], options: PopOptions<ScoreEnd> = {}): Promise<PoppedScores | null> {
    const {from = 'min', count = 1} = options
    return this.#router.run(() => sortedSetPopMany(keys, from, count, options), options)
  }

  /** A batch of commands that leaves together. */
  pipeline(): Pipeline {
    return new Pipeline(this.#router)
  }

  /**
   * A transaction with check-and-set: what the body reads is as it read it when its writes are applied, all of them or
   * none. If another client was faster, the body runs again.
   *
   *     const {value} = await client.transaction(['stock'], async (tx) => {
   *       const left = Number(await tx.get('stock'))
   *       if (left > 0) tx.set('stock', left - 1)
   *       return left
   *     })
   *
   * All keys are in one bucket (give them a common hash tag), or the client uses a database. Errors beside the usual:
   * E_USAGE (CROSSSLOT) before anything is sent, E_CONFLICT after too many tries, and whatever the body throws, in
   * which case nothing is written. If a node fails, the writes are still applied only once.
   */
  transaction<T>(
    keys: Key | readonly Key[],
    body: (tx: Transaction) => Promise<T> | T,
    options: TransactionOptions = {},
  ): Promise<TransactionResult<T>> {
    return runTransaction(this.#router, asKeys(keys), body, options)
  }

  /**
   * All keys of the cluster, one after the other. A key that is there from the beginning to the end comes exactly once,
   * also if buckets move or nodes fail meanwhile; one that comes or goes meanwhile is reported or not. Needs `kv`
   * nodes.
   */
  scan(options: ScanOptions = {}): AsyncGenerator<string, void, void> {
    return scanKeys(this.#router, options)
  }

  /** As `scan`, as bytes: for keys that are no text. */
  scanBuffers(options: ScanOptions = {}): AsyncGenerator<Buffer, void, void> {
    return scanKeyBuffers(this.#router, options)
  }

  /** Sends a message to all who listen to the channel; resolves to how many did, on the node that was asked. */
  publish(channel: Key, message: Value, options: CallOptions & {readonly sharded?: boolean} = {}): Promise<number> {
    return this.#router.run(() => commands.publish(channel, message, options.sharded === true), options)
  }

  /** Listens to channels or patterns, on a connection of its own. Resolves when the node has confirmed. */
  subscribe(channels: string | readonly string[], options: SubscribeOptions = {}): Promise<Subscription> {
    return Subscription.open(this.#router, typeof channels === 'string' ? [channels] : channels, options)
  }

  /**
   * Ends the client: what was sent is answered, what waits fails, each node is told GOODBYE. Never throws, and takes a
   * second at most.
   */
  async close(): Promise<void> {
    this.#release()
    await this.#router.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** One command for each bucket; the numbers that they answer together. */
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
    // Of reads nothing remains.
    if (failures.length === ends.length || parts[0]!.isRead)
      throw failures.find(({outcome}) => outcome !== 'none') ?? failures[0]!
    const text = `${failures.length} of ${ends.length} parts failed; the first: ${failures[0]!.message}`
    throw new ClientError('E_PARTIAL', 'maybe', text, 'See which keys are there now.')
  }
}
