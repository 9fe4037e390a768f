/**
 * The target of a replay: a kv cluster, or any Redis or Valkey, with or without cluster mode. The replay first asks
 * what the target supports. It then pipelines ordinary commands to the master of each key.
 *
 * Everything that a replay sends is idempotent. So after a lost connection, a failover or a bucket move it retries for
 * a while, and only then reports the error.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {tagPrefix} from '../../base/database-tag.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {Router} from '../../client/routing/router.ts'
import {ReplyError} from '../../client/errors.ts'
import {isError, replyText, type Reply} from '../../client/protocol/reply.ts'
import {watchEvictions} from './evictions.ts'
import {isTemporary} from '../../client/routing/retry.ts'
import {retry, type RetryOptions} from '../cluster/retry.ts'
import type {TagUsers} from '../../base/keys/key-owner.ts'
import type {DatabaseLayout} from '../../base/spread.ts'
import type {Access} from '../../client/connection/access.ts'
import type {Argument} from '../../resp/request-encoder.ts'

/** How long a replay retries while the target is unreachable or in a failover. */
const REPLAY_RETRY_MS = 15_000
const PAUSE_MS_MAX = 1_000
/** Further error replies that are temporary, and so are retried. */
const WAITED_OUT = ['ASK', 'NOREPLICAS', 'BUSY']

/** Only a kv cluster has a layout. */
export interface TargetFacts extends DatabaseLayout {
  /** `kv 0.1.0`, `Redis 7.0.15`, `Valkey 8.0.1`: of one of its nodes. */
  readonly product: string
  readonly isCluster: boolean
  readonly masters: number
  /** The target has HPEXPIREAT and related commands. */
  readonly hasFieldExpiry: boolean
  readonly hasMemberExpiry: boolean
  /** The target has PEXPIRETIME. Otherwise PTTL is used, which is less exact. */
  readonly hasExpireTime: boolean
  /**
   * The ids of the target's nodes, or the run id of a standalone server. A target with none of them is a different one.
   */
  readonly ids: readonly string[]
  /** Keys on all masters when it was asked. */
  readonly keys: number
}

export interface TargetOptions {
  readonly access?: Access
  /** The database to select on a standalone server. */
  readonly db?: number | undefined
  /** Aborting it stops the retries. */
  readonly signal?: AbortSignal | undefined
  /** How long a target that is away is waited for; default REPLAY_RETRY_MS. */
  readonly retryMs?: number
}

export class ReplayTarget {
  readonly facts: TargetFacts
  readonly #client: Router
  readonly #retries: RetryOptions

  private constructor(client: Router, facts: TargetFacts, {signal, retryMs = REPLAY_RETRY_MS}: TargetOptions) {
    this.#client = client
    this.facts = facts
    this.#retries = {
      canRetry: (error) => isTemporary(error, WAITED_OUT),
      timeoutMs: retryMs,
      pauseMsMax: PAUSE_MS_MAX,
      signal,
      beforeRetry: () => client.refresh().catch(() => undefined),
    }
  }

  /** Connects and asks. Errors: those of the connection, E_TARGET if it cannot take the data. */
  static async connect(seeds: readonly Address[], options: TargetOptions = {}): Promise<ReplayTarget> {
    const client = await Router.connect(seeds, {...options.access, db: options.db})
    try {
      return new ReplayTarget(client, await ask(client), options)
    } catch (error) {
      client.cut()
      throw error
    }
  }

  /**
   * The reply to a request about this key. Errors: ReplyError, those of the connection, if they last; E_INTERRUPTED.
   */
  call(args: readonly Argument[], key: Uint8Array): Promise<Reply> {
    return retry(async () => {
      const reply = await this.#client.send(args, key)
      if (isError(reply)) throw new ReplyError(reply.text)
      return reply
    }, this.#retries)
  }

  /**
   * Tells a kv cluster whose keys are about to be written (base/keys/key-owner.ts). Errors: those of the connection.
   */
  async claimTags(users: TagUsers): Promise<void> {
    const claim = async (tag: number, user: string): Promise<void> => {
      const key = Buffer.from(tagPrefix(tag))
      // An older node keeps no such record, and a limited user writes as any cluster client does.
      await this.call(['KVLOAD', key, 'USED-BY', user], key).catch((error: unknown) => {
        if (!(error instanceof ReplyError && ['ERR', 'NOPERM'].includes(error.word))) throw error
      })
    }
    await Promise.all([
      ...users.databases.map((tag) => claim(tag, 'DATABASE')),
      ...users.cluster.map((tag) => claim(tag, 'CLUSTER')),
    ])
  }

  /**
   * The current number of keys in one bucket of a cluster. For a standalone server it counts the whole database, and
   * ignores `bucket`. Errors: as `call`.
   */
  async countKeys(bucket: number): Promise<number> {
    const {map} = this.#client
    const owner = map.ownerOf(bucket) ?? map.masters[0]!
    const command = this.facts.isCluster ? ['CLUSTER', 'COUNTKEYSINSLOT', bucket] : ['DBSIZE']
    const {reply} = await this.#client.sendTo(owner, command)
    if (isError(reply)) throw new ReplyError(reply.text)
    return Number(reply)
  }

  /**
   * Starts to count the keys that the masters evict. The function that it returns gives the count. Neither throws: a
   * silent master counts nothing.
   */
  watchEvictions(): Promise<() => Promise<number>> {
    return watchEvictions(
      () => this.#client.map.masters,
      (master) => callAt(this.#client, master, ['INFO']),
    )
  }

  /**
   * Gives a library of functions to every master, in place of one with its name. Errors: ReplyError, those of the
   * connection.
   */
  async loadLibrary(source: Buffer): Promise<void> {
    for (const master of this.#client.map.masters)
      await callAt(this.#client, master, ['FUNCTION', 'LOAD', 'REPLACE', source])
  }

  /** Never throws. */
  close(): Promise<void> {
    return this.#client.close()
  }
}

async function ask(client: Router): Promise<TargetFacts> {
  const {masters} = client.map
  const isCluster = await hasClusterMode(client)
  let unserved = 0
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (!client.map.ownerOf(bucket)) unserved++
  if (unserved > 0 || masters.length === 0) {
    throw new KvError(
      'E_TARGET',
      `The target does not serve ${unserved} of the ${BUCKET_COUNT} buckets (hash slots) now.`,
      'Fix it first: `kv cluster check` for a kv cluster, `redis-cli --cluster check` for a Redis cluster.',
    )
  }
  const sizes = await Promise.all(masters.map(async (master) => Number(await callAt(client, master, ['DBSIZE']))))
  const hasFieldExpiry = await hasCommand(client, ['HPEXPIRETIME', 'kv', 'FIELDS', 1, 'f'])
  const hasExpireTime = await hasCommand(client, ['PEXPIRETIME', 'kv'])
  const product = await productOf(client)
  return {
    product,
    ids: await idsOf(client, isCluster),
    isCluster,
    masters: masters.length,
    hasFieldExpiry,
    hasMemberExpiry: await hasCommand(client, ['SPEXPIRETIME', 'kv', 'MEMBERS', 1, 'm']),
    hasExpireTime,
    keys: sizes.reduce((sum, size) => sum + size, 0),
    ...(isCluster && product.startsWith('kv ') && (await layoutOf(client))),
  }
}

/** If the user may not run CLUSTER STATE, the cluster is assumed to have had no SWAPDB. */
async function layoutOf(client: Router): Promise<DatabaseLayout> {
  const reply = await (await client.connectionTo(client.map.masters[0]!)).send(['CLUSTER', 'STATE'])
  const {databaseTags = [], spread} = isError(reply) ? {} : (JSON.parse(replyText(reply)!) as DatabaseLayout)
  return {databaseTags, ...(spread && {spread})}
}

async function callAt(client: Router, address: Address, args: readonly Argument[]): Promise<Reply> {
  const connection = await client.connectionTo(address)
  return connection.call(args)
}

async function hasClusterMode(client: Router): Promise<boolean> {
  const connection = await client.connectionTo(client.map.masters[0] ?? failNoMaster())
  return !isError(await connection.send(['CLUSTER', 'COUNTKEYSINSLOT', 0]))
}

function failNoMaster(): never {
  throw new KvError('E_TARGET', 'The target has no master that could be written to.')
}

async function idsOf(client: Router, isCluster: boolean): Promise<string[]> {
  const reply = await callAt(client, client.map.masters[0]!, isCluster ? ['CLUSTER', 'NODES'] : ['INFO', 'server'])
  const ids = isCluster ? /^[0-9a-f]{40}(?= )/gm : /(?<=^run_id:)[0-9a-f]{40}/gm
  return [...new Set(replyText(reply)?.match(ids) ?? [])]
}

/** True if every master knows the command. MOVED and similar errors count as knowing it. */
async function hasCommand(client: Router, probe: readonly Argument[]): Promise<boolean> {
  for (const master of client.map.masters) {
    const reply = await (await client.connectionTo(master)).send(probe)
    if (isError(reply) && /unknown command/i.test(reply.text)) return false
  }
  return true
}

/** Errors: E_TARGET if it is too old. */
async function productOf(client: Router): Promise<string> {
  const [master] = client.map.masters
  const info = replyText(await callAt(client, master!, ['INFO', 'server'])) ?? ''
  const versionOf = (name: string): string | undefined => new RegExp(`^${name}_version:(\\S+)`, 'm').exec(info)?.[1]
  const redis = versionOf('redis')
  const [major = 0, minor = 0] = (redis ?? '').split('.').map(Number)
  if (redis !== undefined && (major < 6 || (major === 6 && minor < 2))) {
    throw new KvError(
      'E_TARGET',
      `${formatAddress(master!)} is Redis ${redis}; a replay needs 6.2 or later (SET with PXAT).`,
    )
  }
  const [kv, valkey] = [versionOf('kv'), versionOf('valkey')]
  if (kv !== undefined) return `kv ${kv}`
  return valkey !== undefined ? `Valkey ${valkey}` : `Redis ${redis ?? '(of unknown version)'}`
}
