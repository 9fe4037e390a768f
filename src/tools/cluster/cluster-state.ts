/**
 * Parses and validates a node's `CLUSTER STATE`, the document that all cluster commands work from. Buckets come as
 * ranges, and a slot is a member's small number.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {parseBuckets} from '../../base/bucket-ranges.ts'
import {BUCKET_COUNT, DEFAULT_PORT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import type {Migration} from '../../protocol/migration.ts'
import type {Restore} from '../../protocol/restore.ts'
import type {DatabaseLayout} from '../../base/spread.ts'
import type {CorePlace} from '../../base/core-place.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import {requireAddress} from '../text/addresses.ts'
import {cleanTyped, typedList} from '../text/pasted-text.ts'

const VERSION = 1
const LOST = -1
/** Enough of an id to tell nodes apart, for people. */
const SHORT_ID_CHARS = 8

/** What only a node of a Redis or Valkey cluster has. */
export interface RedisMember {
  readonly masterId: string | null
  /** Why it did not answer; null if it did. */
  readonly silence: string | null
  /** Its table of slots differs from that of the asked node. */
  readonly disagrees: boolean
}

export interface MemberState {
  /** 40 hex digits. */
  readonly id: string
  readonly incarnation: string
  /** Of its kv; older ones do not say it. */
  readonly version?: string
  /** The highest feature level that it supports. */
  readonly level?: number
  readonly host: string
  readonly port: number
  readonly peerHost: string
  readonly peerPort: number
  readonly standalonePort?: number
  /** What fails together with it; older nodes do not say it. */
  readonly zone?: string
  readonly sentinelPort?: number
  readonly core?: CorePlace
  /** Absent: the node, or the one that was asked, is too old to tell. */
  readonly hasDataDir?: boolean
  readonly slot: number
  readonly isVoterOnly: boolean
  /** A data-log node: is it to be waited for, and is it? */
  readonly log?: 'async' | 'sync'
  readonly isLogOn?: boolean
  readonly isDown: boolean
  readonly isLeaving: boolean
  /** It has announced a stop of this kind. */
  readonly stop?: 'restart' | 'leave' | 'cluster'
  /** It is down on purpose, and the cluster waits for it until this time, Unix ms. */
  readonly isAway?: boolean
  readonly awayUntil?: number
  /** It is back from a planned stop, and is getting its buckets again. */
  readonly isReturning?: boolean
  readonly role: 'leader' | 'voter' | 'learner' | 'master' | 'replica'
  readonly redis?: RedisMember
  readonly isVoter: boolean
  /** Buckets of which it is master, has a copy in sync, is being given a copy. */
  readonly masters: number
  readonly copies: number
  readonly syncing: number
  /** Seen from the node that was asked. */
  readonly isConnected: boolean
  readonly unackedBytes: number
}

export interface Move {
  readonly kind: 'copy' | 'master' | 'drop'
  /** Ids; null: nobody. */
  readonly from: string | null
  readonly to: string | null
  readonly buckets: string
  readonly count: number
}

/** First and last bucket, slot of the master (-1: lost), slots of the replicas. */
export type RangeState = readonly [first: number, last: number, master: number, replicas: readonly number[]]

export interface RebalancePlan {
  readonly moves: readonly Move[]
  readonly members: readonly {readonly id: string; readonly masters: number; readonly copies: number}[]
  /** The spread stays uneven, because some node has no memory for its share. */
  readonly lacksRoom?: boolean
}

export interface LogLagState {
  readonly id: string
  readonly records: number
  readonly bytes: number
  readonly seconds: number
  readonly buckets: number
}

export interface ClusterState extends DatabaseLayout {
  /** Absent for kv. Otherwise the description was put together here (redis-state.ts). */
  readonly product?: 'Redis' | 'Valkey'
  readonly version: number
  /** Empty: the node belongs to no cluster. */
  readonly clusterId: string
  /** Id of the node that was asked. */
  readonly self: string
  readonly revision: number
  readonly leader: string | null
  readonly isAdmitted: boolean
  /** Copies besides the master that are wished for, and what so many nodes can give, the master included. */
  readonly replicas: number
  /** The feature level that was agreed on; older nodes do not know of any. */
  readonly level?: number
  /** When changes are safe on disks; older nodes do not say. */
  readonly fsync?: FsyncMode
  readonly wantedCopies: number
  readonly isBalancing: boolean
  readonly term: number
  /** The leader has renewed it within the failure timeout. */
  readonly hasLease: boolean
  readonly joinProblem: string
  /** Why the node that was asked cannot write what is agreed on, or ''; absent: its version does not say. */
  readonly diskProblem?: string
  /** Why it cannot write what it holds to its disk, or ''. */
  readonly ownDiskProblem?: string
  readonly hasUsers?: boolean
  /** The node's --acl-file differs from the cluster's users. */
  readonly hasOtherUsersFile?: boolean
  /** Those other users are directives of its configuration file. */
  readonly hasUserDirectives?: boolean
  /**
   * What should keep others from the node that was asked, and does not, though other machines reach it: `password`,
   * `secret`; absent: its version does not say.
   */
  readonly lacks?: readonly string[]
  /** Where others of its cluster are or were; only of a node that is not let in. */
  readonly waitsFor?: readonly (Address & Partial<MemberState>)[]
  /** That node handed its buckets over when it last stopped. */
  readonly hasLeft?: boolean
  /** The nodes that had to leave the cluster for a restart, and are not back. */
  readonly awaited?: readonly {readonly id: string; readonly address: string}[]
  readonly members: readonly MemberState[]
  /** Bucket ranges: the last copy is gone; the master is down; too few copies. */
  readonly lost: string
  readonly down: string
  readonly underReplicated: string
  /** The stale copies that the asked node has of lost buckets. */
  readonly staleCopies?: readonly (readonly [bucket: number, epoch: number, seq: number])[]
  /**
   * Copies that stay missing because no node has the memory. `willEvict`: a cache makes room for them after the wait.
   */
  readonly noRoom?: {readonly buckets: string; readonly bytes: number; readonly willEvict: boolean}
  /** Why the node that was asked refuses writes: `memory`, `min-replicas`, `disk`; absent: its version does not say. */
  readonly refusedWrites?: readonly string[]
  /** The search indexes that the asked node is still building. `progress` is from 0 to 1. */
  readonly unbuiltIndexes?: readonly {readonly name: string; readonly progress: number; readonly lacksRoom: boolean}[]
  readonly moves: readonly Move[]
  readonly ranges: readonly RangeState[]
  /** Buckets that are balanced by their bytes; absent: none. */
  readonly heavy?: readonly {readonly bucket: number; readonly bytes: number}[]
  /** The last migration from Redis or Valkey, if there was one. */
  readonly migration?: Migration
  /** The restore that is under way. */
  readonly restore?: Restore
  /** How far data-log nodes are behind the node that was asked. */
  readonly logLags?: readonly LogLagState[]
  readonly plan?: RebalancePlan
}

/** Errors: E_PROTOCOL if it is anything else. */
export function parseState(text: string, from: Address): ClusterState {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    value = null
  }
  const state = value as (ClusterState & {readonly underWay?: Pick<ClusterState, 'isBalancing' | 'moves'>}) | null
  const isWhole = Array.isArray(state?.members) && Array.isArray(state.ranges) && Array.isArray(state.moves)
  if (isWhole && state?.version === VERSION) {
    // While copies are missing the first version's fields are silent about what is under way
    // (core/commands/cluster/cluster-state.ts).
    const {underWay, ...rest} = state
    return {...rest, ...underWay}
  }
  const name = formatAddress(from)
  throw new KvError('E_PROTOCOL', `${name} describes its cluster in a format that this version of kv cannot read.`)
}

/** The node is no part of a cluster and never was: it serves everything itself. */
export function isAlone(state: ClusterState): boolean {
  return state.clusterId === '' && state.revision > 0
}

export function addressOf({host, port}: MemberState): string {
  return formatAddress({host, port})
}

export function shortId(id: string): string {
  return id.slice(0, SHORT_ID_CHARS)
}

/** A node as people read it: `10.0.0.1:7379 (ab12cd34)`. */
export function memberName(member: MemberState): string {
  return `${addressOf(member)} (${shortId(member.id)})`
}

export function memberById({members}: Pick<ClusterState, 'members'>, id: string | null): MemberState | undefined {
  return members.find((member) => member.id === id)
}

/** The address that names a node, `:7379` and `localhost:7379` included; undefined for (the beginning of) an id. */
export function nodeAddress(text: string): Address | undefined {
  if (!text.includes(':')) return undefined
  try {
    const address = requireAddress(text)
    return address.host === 'localhost' ? {...address, host: '127.0.0.1'} : address
  } catch {
    return undefined
  }
}

/**
 * A node by its id, its address, or the beginning of its id that no other has; `7380` and `localhost` are addresses,
 * too. Errors: E_NOT_FOUND, E_USAGE if it fits several.
 */
export function findMember({members}: ClusterState, text: string): MemberState {
  const wanted = cleanTyped(text).toLowerCase()
  const address = nodeAddress(text) ?? nodeAddress(/^\d+$/.test(wanted) ? `:${wanted}` : `${wanted}:${DEFAULT_PORT}`)
  const isMeant = (member: MemberState): boolean =>
    addressOf(member) === text ||
    (member.host === address?.host && [member.port, member.standalonePort].includes(address.port))
  const byAddress = members.find(isMeant)
  const byId = /^[0-9a-f]{1,40}$/.test(wanted) ? members.filter(({id}) => id.startsWith(wanted)) : []
  if (byAddress && byId.some((member) => member !== byAddress))
    throw new KvError(
      'E_USAGE',
      `${text} is a port and the beginning of a node id.`,
      `Write :${wanted}, or more of the id.`,
    )
  const found = byAddress ? [byAddress] : byId
  if (found.length === 1) return found[0]!
  const see = 'See `kv node list`.'
  if (found.length === 0) throw new KvError('E_NOT_FOUND', `No node of the cluster has the id or address ${text}.`, see)
  throw new KvError('E_USAGE', `${text} is the beginning of ${found.length} node ids.`, 'Type more of it.')
}

/** Buckets as people type them: `0-99,200`, in any order. Ascending, each once. Errors: E_USAGE. */
export function requireBuckets(text: string): number[] {
  const buckets = new Set<number>()
  const ranges = cleanTyped(text).replace(/\s*(-|\.\.+)\s*/g, '-')
  for (const part of typedList(ranges)) {
    // 1,000-1,100 is no list of three.
    const some = /(^|-)0\d/.test(part) ? null : parseBuckets(part)
    if (!some)
      throw new KvError(
        'E_USAGE',
        `"${part}" is not a range of buckets.`,
        'Write for example 0-99,1200; the last is 16383.',
      )
    for (const bucket of some) buckets.add(bucket)
  }
  if (buckets.size === 0) throw new KvError('E_USAGE', 'No bucket is named.', 'Write for example 0-99,200.')
  return [...buckets].sort((a, b) => a - b)
}

export function countOf(ranges: string): number {
  return parseBuckets(ranges)?.length ?? 0
}

/** What is known of one bucket. Slots; LOST or NOBODY = -1. */
export class BucketTable {
  readonly master = new Int16Array(BUCKET_COUNT).fill(LOST)
  /** Who is being given a copy, who shall become master. */
  readonly syncing = new Int16Array(BUCKET_COUNT).fill(LOST)
  readonly target = new Int16Array(BUCKET_COUNT).fill(LOST)
  readonly #replicas: (readonly number[])[] = new Array<readonly number[]>(BUCKET_COUNT).fill([])

  constructor(state: Pick<ClusterState, 'ranges' | 'moves' | 'members'>) {
    for (const [first, last, master, replicas] of state.ranges) {
      this.master.fill(master, first, last + 1)
      this.#replicas.fill(replicas, first, last + 1)
    }
    for (const {kind, to, buckets} of state.moves) {
      const slot = memberById(state, to)?.slot ?? LOST
      const table = kind === 'copy' ? this.syncing : this.target
      for (const bucket of parseBuckets(buckets) ?? []) table[bucket] = slot
    }
  }

  isInSync(bucket: number, slot: number): boolean {
    return this.master[bucket] === slot || this.#replicas[bucket]!.includes(slot)
  }

  copyCount(bucket: number): number {
    return this.master[bucket] === LOST ? 0 : 1 + this.#replicas[bucket]!.length
  }
}
