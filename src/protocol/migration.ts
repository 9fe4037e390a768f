/**
 * The state of a migration from Redis or Valkey, as the cluster has agreed on it, and the messages between `kv migrate`
 * and the nodes (core/commands/internal/follow/).
 *
 *   copying <-> following -> holding -> done
 *      |           |  ^         |
 *      |           |  +------ lifting      a cutover that was given up
 *      +-----------+-> aborting -> aborted
 *
 * Until `done` the old server, the *source*, has the only data that counts. A new full copy leads from `following` back
 * to `copying`.
 */
import {parseBuckets} from '../base/bucket-ranges.ts'
import {keyBucket} from '../base/crc16.ts'
import {tagPrefix} from '../base/database-tag.ts'
import type {Address} from '../base/address.ts'

export const PHASES = ['copying', 'following', 'holding', 'lifting', 'aborting', 'done', 'aborted'] as const
export type Phase = (typeof PHASES)[number]

export const PHASE_WORDS: Readonly<Record<Phase, string>> = {
  copying: 'kv is taking a full copy',
  following: 'kv has the data and applies each write',
  holding: 'a cutover has begun',
  lifting: 'a cutover is being given up',
  aborting: 'kv is deleting its copy',
  done: 'kv has taken over',
  aborted: 'kv has deleted its copy',
}

/** A server of the source that may refuse writes because of a cutover, and the settings that it had before. */
export interface Fenced extends Address {
  readonly replicasToWrite: string
  readonly maxLag: string
}

/** A migration is part of the cluster map, so it contains no password. */
export interface Migration {
  /** A new token is chosen at each change. A change must name the token of the state that it replaces. */
  readonly token: string
  /** Counts the changes. */
  readonly revision: number
  readonly phase: Phase
  /** A URL, as `kv migrate start` takes it. */
  readonly source: string
  /** The number of followed databases. 0: the source is a cluster, and its keys keep their names. */
  readonly databases: number
  /** The followed buckets, as ranges. */
  readonly buckets: string
  /** The server to which the standalone port passes commands; null: there is none. */
  readonly master: Address | null
  /** True if nodes need the follower's `SourceLogin` to connect to `master`. */
  readonly needsLogin: boolean
  /** The one process that may write to the followed buckets, and its folder. */
  readonly follower: string
  readonly dir: string
  readonly fenced: readonly Fenced[]
  /** The id of the latest cutover attempt, and how long that attempt may hold requests. */
  readonly hold?: {readonly id: string; readonly ms: number}
  /** In the phase `done`: the marks have been deleted, and the source's clients disconnected. */
  readonly isTidy?: boolean
  /**
   * Counts the times that messages published on the source may have been lost. Each time, the nodes disconnect their
   * subscribers, so that the subscribers notice the gap.
   */
  readonly gaps?: number
}

/** The credentials for the source, which nodes keep only in memory. Certificates are PEM text. */
export interface SourceLogin {
  readonly user?: string | undefined
  readonly password?: string | undefined
  readonly tls?:
    | {readonly ca?: string | undefined; readonly cert?: string | undefined; readonly key?: string | undefined}
    | undefined
}

/** Requests that the old server has run, and that the spread database will refuse. */
export interface Crossing {
  readonly count: number
  /** The name of the last one's command. */
  readonly last: string
}

/** How far the follower is with one master of the source. Offsets are those of its replication stream. */
export interface ShardReport {
  /** The master's slots, as ranges. Empty for a single server. */
  readonly slots: string
  readonly step: 'connecting' | 'receiving' | 'loading' | 'streaming' | 'scanning'
  /** Bytes of the snapshot, or keys of a scan; `total` is 0 while it is not known. */
  readonly done: number
  readonly total: number
  readonly replicationId: string
  readonly received: number
  readonly applied: number
  /** Bytes after `applied` that are only a part of a command or transaction. */
  readonly incomplete?: number
  /** The token of the last hold or verification for which the follower has found all marks in place. */
  readonly checked: string
  /** The problem that the follower is waiting out, or ''. */
  readonly problem: string
}

export interface FollowerReport {
  readonly follower: string
  readonly shards: readonly ShardReport[]
  /** Why the follower has stopped. Absent while it runs. */
  readonly failure?: string
}

/**
 * Set by `kv migrate verify`: the follower must not apply the stream of the master with these slots beyond `offset`.
 * The limit lapses after FOLLOWER_SILENCE_MS unless it is sent again.
 */
export interface ApplyLimit {
  readonly token: string
  readonly slots: string
  readonly offset: number
}

/** The reply of KVFOLLOW. */
export interface FollowState {
  readonly migration: Migration | null
  /** Null if the follower has been silent for FOLLOWER_SILENCE_MS, unless its last report was a failure. */
  readonly report: FollowerReport | null
  readonly limit: ApplyLimit | null
  /** Clients of this node that have a connection to the source, and those of them that wait for its replies. */
  readonly passing: {readonly clients: number; readonly waiting: number}
  /** The requests of those clients that the spread database will refuse. */
  readonly crossing?: Crossing | null
}

/** kv's connections to the source have names that begin with this, so that they are not taken for applications. */
export const OWN_CLIENT_NAME = 'kv-migrate'
/** The `min-replicas-to-write` of a fenced server, which makes it refuse all writes. */
export const FENCE_REPLICAS = 1000
export const FOLLOWER_SILENCE_MS = 3_000
export const ERR_MIGRATION_CHANGED = 'CHANGED The migration has changed meanwhile'
export const ERR_NOT_FOLLOWER = 'TRYAGAIN This node knows another follower, or none'
/** The mark of a bucket in which a command has failed. No follower can resume from it. */
export const MARK_FAILED = 'failed'
/** Passed in place of the expected mark, to accept any mark. */
export const MARK_ANY = '*'

export function isActive(
  migration: Migration | null | undefined,
): migration is Migration & {readonly phase: Exclude<Phase, 'done' | 'aborted'>} {
  return !!migration && migration.phase !== 'done' && migration.phase !== 'aborted'
}

export function withSubscribersDropped({gaps = 0}: Migration): Pick<Migration, 'gaps'> {
  return {gaps: gaps + 1}
}

/** True while requests of the standalone port wait for the end of a cutover. */
export function isHeld({phase}: Migration): boolean {
  return phase === 'holding' || phase === 'lifting'
}

const isText = (value: unknown): boolean => typeof value === 'string'

function isAddress(value: Partial<Address> | null | undefined): boolean {
  return isText(value?.host) && Number.isInteger(value?.port) && value!.port! >= 0 && value!.port! <= 0xffff
}

export function isMigration(value: unknown): value is Migration {
  if (typeof value !== 'object' || value === null) return false
  const {token, phase, source, databases, buckets, master, follower, dir, fenced} = value as Migration
  const isFenced = (one: Fenced): boolean => isAddress(one) && isText(one.replicasToWrite) && isText(one.maxLag)
  return (
    [token, source, buckets, follower, dir].every(isText) &&
    PHASES.includes(phase) &&
    Number.isInteger(databases) &&
    parseBuckets(buckets) !== null &&
    (master === null || isAddress(master)) &&
    Array.isArray(fenced) &&
    fenced.every(isFenced)
  )
}

/** Caches the results of `keyOfBucket`, by bucket. Filled on demand. */
const BUCKET_KEYS = new Map<number, string>()
let nextTag = 0

/** The key by which KVAPPLY names a bucket: `{n}` with the lowest n that hashes to the bucket. */
export function keyOfBucket(bucket: number): string {
  while (!BUCKET_KEYS.has(bucket)) {
    const key = tagPrefix(nextTag++)
    const found = keyBucket(Buffer.from(key), 0, key.length)
    if (!BUCKET_KEYS.has(found)) BUCKET_KEYS.set(found, key)
  }
  return BUCKET_KEYS.get(bucket)!
}

/** A mark has the name of a receipt (base/receipt-key.ts), so clients, backups and exports do not see it. */
export function markName(bucketKey: string): string {
  return `kv:receipt:${bucketKey}${'0'.repeat(16)}:0`
}
