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

/** The fields that only a node of a Redis or Valkey cluster has. */
export interface RedisMember {
  readonly masterId: string | null
  /** Why the node did not answer, or null if it did. */
  readonly silence: string | null
  /** The node's table of slots differs from that of the asked node. */
  readonly disagrees: boolean
}

export interface MemberState {
  /** 40 hex digits. */
  readonly id: string
  readonly incarnation: string
  /** The node's kv version. */
  readonly version?: string
  /** The highest feature level that it supports. */
  readonly level?: number
  readonly host: string
  readonly port: number
  readonly peerHost: string
  readonly peerPort: number
  readonly standalonePort?: number
  /** The node's failure zone. */
  readonly zone?: string
  readonly sentinelPort?: number
  readonly core?: CorePlace
  readonly hasDataDir?: boolean
  readonly slot: number
  readonly isVoterOnly: boolean
  /** For a data-log node: its configured mode, and whether masters currently wait for it. */
  readonly log?: 'async' | 'sync'
  readonly isLogOn?: boolean
  readonly isDown: boolean
  readonly isLeaving: boolean
  /** The kind of stop that the node has announced. */
  readonly stop?: 'restart' | 'leave' | 'cluster'
  /** The node has stopped on purpose, and the cluster waits for it until `awayUntil`, in Unix ms. */
  readonly isAway?: boolean
  readonly awayUntil?: number
  /** The node is back from a planned stop, and is getting its buckets again. */
  readonly isReturning?: boolean
  readonly role: 'leader' | 'voter' | 'learner' | 'master' | 'replica'
  readonly redis?: RedisMember
  readonly isVoter: boolean
  /** The number of buckets of which the node is master, has an in-sync copy, and is receiving a copy. */
  readonly masters: number
  readonly copies: number
  readonly syncing: number
  /** Seen from the node that was asked. */
  readonly isConnected: boolean
  readonly unackedBytes: number
}

export interface Move {
  readonly kind: 'copy' | 'master' | 'drop'
  /** Node ids, or null for no node. */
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
  /** Absent for kv. For Redis and Valkey, the CLI assembles the state itself (redis-state.ts). */
  readonly product?: 'Redis' | 'Valkey'
  readonly version: number
  /** Empty: the node belongs to no cluster. */
  readonly clusterId: string
  /** Id of the node that was asked. */
  readonly self: string
  readonly revision: number
  readonly leader: string | null
  readonly isAdmitted: boolean
  /** The configured number of replicas. `wantedCopies` is what the present nodes can hold, including the master. */
  readonly replicas: number
  /** The agreed feature level. */
  readonly level?: number
  /** When changes are synced to disk. */
  readonly fsync?: FsyncMode
  readonly wantedCopies: number
  readonly isBalancing: boolean
  readonly term: number
  /** True if the leader has renewed the asked node's lease within the failure timeout. */
  readonly hasLease: boolean
  readonly joinProblem: string
  /** Why the asked node cannot write its Raft state to disk, or ''. */
  readonly diskProblem?: string
  /** Why the asked node cannot write its buckets to disk, or ''. */
  readonly ownDiskProblem?: string
  readonly hasUsers?: boolean
  /** The node's --acl-file differs from the cluster's users. */
  readonly hasOtherUsersFile?: boolean
  /** The differing users come from directives in the node's configuration file. */
  readonly hasUserDirectives?: boolean
  /**
   * The protections that the asked node lacks although other machines can reach it: `password`, `secret`.
   */
  readonly lacks?: readonly string[]
  /** The current or last known addresses of the other members. Set only if the asked node is not admitted. */
  readonly waitsFor?: readonly (Address & Partial<MemberState>)[]
  /** The asked node handed its buckets over when it last stopped. */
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
   * Replicas that stay missing because no node has the memory. `willEvict`: a cache evicts keys for them after the
   * wait.
   */
  readonly noRoom?: {readonly buckets: string; readonly bytes: number; readonly willEvict: boolean}
  /** Why the node that was asked refuses writes: `memory`, `min-replicas`, `disk`. */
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

/** Errors: E_PROTOCOL if the text is not a state in a known format. */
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
    // While replicas are missing, a node of 0.9 has these two fields in `underWay`.
    const {underWay, ...rest} = state
    return {...rest, ...underWay}
  }
  const name = formatAddress(from)
  throw new KvError('E_PROTOCOL', `${name} describes its cluster in a format that this version of kv cannot read.`)
}

/** True if the node has never been in a cluster, and serves all buckets itself. */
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
 * Finds a node by its id, its address, or a unique prefix of its id. `7380` and `localhost` count as addresses. Errors:
 * E_NOT_FOUND, E_USAGE if several nodes match.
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
    // Reject leading zeros, so that 1,000-1,100 is not read as a list of three items.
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

/**
 * Each bucket's master and replicas, as member slots. -1 means that the bucket is lost, or that there is no such node.
 */
export class BucketTable {
  readonly master = new Int16Array(BUCKET_COUNT).fill(LOST)
  /** The node that is receiving a copy, and the node that is to become master. */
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
