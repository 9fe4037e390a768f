/**
 * Entries of the Raft log, as JSON. Each is one change of the cluster map, with the conditions under which it applies
 * (cluster-map.ts). They come from disk and from peers, so every field is validated.
 *
 * All nodes must accept the same entries, including nodes of older versions. So the check of a type that they know may
 * never become stricter, and what they do not know is listed in replay-rules.ts.
 */
import {LEVEL_FIRST, LEVEL_MAX} from '../../../base/feature-level.ts'
import {isTagUsers} from '../../../base/keys/key-owner.ts'
import {FSYNC_MODES, type FsyncMode} from '../../../base/fsync-mode.ts'
import {MEMBERS_MAX, REPLICAS_MAX, DATABASES_MAX} from '../../../constants.ts'
import {isLeaseMs, type LeaseTerms} from './lease-terms.ts'
import {levelOfType} from './replay-rules.ts'
import {isWeightList, type Weight} from './weights.ts'
import {
  isCatalogContent,
  isLibraryList,
  isPermutation,
  isScriptList,
  isTextList,
  isUserList,
  type CatalogContent,
} from '../../../record/catalog.ts'
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import {isSpread} from '../../../base/spread.ts'
import {isRestoredCatalog, isSettingList, type CatalogEntry, type StoredSetting} from './catalog.ts'
import {isEventList, type ReportsEntry} from './history.ts'
import {isMigration} from '../../../protocol/migration.ts'
import {isRestore} from '../../../protocol/restore.ts'
import type {MemberInfo} from './member.ts'
import {isIndexList} from '../../../base/search/stored-index.ts'

/** Buckets and their epoch as the proposer knows it. The entry does not apply to a bucket whose epoch has changed. */
export interface EpochBuckets {
  readonly epoch: number
  readonly buckets: string
}

/** Like EpochBuckets, with the number of the order under which the copies were made (`ClusterMap.assignment`). */
export interface AssignedBuckets extends EpochBuckets {
  readonly assignment: number
}

interface FromMaster {
  readonly from: string
  readonly incarnation: string
  readonly groups: readonly EpochBuckets[]
}

export type MapEntry =
  | {
      readonly type: 'genesis'
      readonly clusterId: string
      readonly replicas: number
      readonly member: MemberInfo
      /**
       * If present, only these buckets get a master, and the others start as lost. The simulator uses this, because a
       * cluster with few buckets is cheap.
       */
      readonly buckets?: string
      /** The cluster's initial feature level. The default is LEVEL_FIRST. */
      readonly level?: number
      readonly fsync?: FsyncMode
      /** The catalog that came with the data from which the cluster is created. */
      readonly catalog?: CatalogContent
      /** The settings of the previous cluster that used the same data dir. */
      readonly settings?: readonly StoredSetting[]
    }
  | CatalogEntry
  | ReportsEntry
  | {readonly type: 'joined'; readonly member: MemberInfo}
  /**
   * Like `joined`, for a process whose disk has the data of its `previous` incarnation. `whole` lists the buckets that
   * are complete on that disk. See returning-members.ts.
   */
  | {readonly type: 'returned'; readonly member: MemberInfo; readonly previous: string; readonly whole: string}
  /** Names the new masters of the buckets that the recovering `nodes` hold. Valid only at this revision of the map. */
  | {
      readonly type: 'recovered'
      readonly revision: number
      readonly nodes: readonly {readonly node: string; readonly incarnation: string}[]
      readonly masters: readonly {readonly node: string; readonly buckets: string}[]
      /** The copies that are behind their new master, and so leave the in-sync set. */
      readonly behind?: readonly {readonly node: string; readonly buckets: string}[]
    }
  /**
   * An operator removes `nodes` permanently (forced-recovery.ts). Buckets without a surviving in-sync copy continue
   * with the stale copies in `older`. `mark` identifies this recovery.
   */
  | {
      readonly type: 'given-up'
      readonly nodes: readonly string[]
      readonly older: readonly {readonly node: string; readonly buckets: string}[]
      readonly mark: string
    }
  | {readonly type: 'fsync'; readonly mode: FsyncMode}
  | ({readonly type: 'lease'} & LeaseTerms)
  /** A node reports that it cannot write its buckets to disk, or that it can again (recovery/own-disk.ts). */
  | {readonly type: 'disk'; readonly node: string; readonly incarnation: string; readonly isBad: boolean}
  | {
      readonly type: 'down'
      readonly node: string
      readonly incarnation: string
      /** Other failed members. They go down in the same step, so that none of them is promoted in place of another. */
      readonly also?: readonly {readonly node: string; readonly incarnation: string}[]
    }
  | {readonly type: 'up'; readonly node: string; readonly incarnation: string}
  | {readonly type: 'leaving'; readonly node: string; readonly incarnation: string; readonly isLeaving: boolean}
  /**
   * Removes a member. With `incarnation`, it applies only if that incarnation is still leaving, so a node that has
   * restarted or cancelled its departure stays.
   */
  | {readonly type: 'removed'; readonly node: string; readonly incarnation?: string}
  /** stops.ts explains this entry and the next four. With `voters`, it is refused if the restart would stop service. */
  | {
      readonly type: 'stopping'
      readonly node: string
      readonly incarnation: string
      readonly mode: 'restart' | 'leave' | 'none'
      readonly waitMs: number
      readonly minCopies: number
      readonly voters?: readonly string[]
    }
  | {readonly type: 'away'; readonly node: string; readonly incarnation: string}
  | {readonly type: 'away-ended'; readonly node: string; readonly incarnation: string; readonly isOverdue: boolean}
  | {readonly type: 'cluster-stop'; readonly node: string; readonly incarnation: string; readonly waitMs: number}
  | {readonly type: 'drained'; readonly node: string; readonly incarnation: string}
  | {readonly type: 'log-sync'; readonly node: string; readonly incarnation: string; readonly isOn: boolean}
  | {
      readonly type: 'assign' | 'unassign' | 'target' | 'drop' | 'accept-loss'
      readonly node: string
      readonly buckets: string
    }
  | {readonly type: 'untarget'; readonly buckets: string}
  | {readonly type: 'restore'; readonly node: string; readonly incarnation: string; readonly buckets: string}
  | ({readonly type: 'in-sync'; readonly add: string; readonly groups: readonly AssignedBuckets[]} & FromMaster)
  | ({readonly type: 'out-of-sync'; readonly remove: string} & FromMaster)
  | ({readonly type: 'move'; readonly to: string} & FromMaster)
  /** The master gives up its copies, and an in-sync replica takes over; see faults/damaged-buckets.ts. */
  | ({readonly type: 'damaged'} & FromMaster)
  | {readonly type: 'replicas'; readonly count: number}
  | {readonly type: 'rebalance'}
  | {readonly type: 'balanced'; readonly revision: number}
  /**
   * Raises the feature level. All members support it, so its features may be used from now on. `isOffline` marks the
   * entry of an offline upgrade (node/cluster/offline-upgrade.ts).
   */
  | {readonly type: 'level'; readonly level: number; readonly isOffline?: true}
  /** Whether clients need a password; see password.ts. */
  | {readonly type: 'password'; readonly isWanted: boolean}
  /** A master reports which of its buckets are heavy, or no longer heavy (weights.ts). */
  | {readonly type: 'weights'; readonly node: string; readonly weights: readonly Weight[]}

const PORT_MAX = 65_535
const HOST_CHARS_MAX = 255

type Fields = Readonly<Record<string, unknown>>

const isId = (value: unknown): boolean => typeof value === 'string' && /^[0-9a-f]{40}$/.test(value)
const isIncarnation = (value: unknown): boolean => typeof value === 'string' && /^[0-9a-f]{8,40}$/.test(value)
const isMark = (value: unknown): boolean => typeof value === 'string' && /^[0-9a-f]{8}$/.test(value)
const isBuckets = (value: unknown): boolean => typeof value === 'string' && parseBuckets(value) !== null
const isCount = (value: unknown): boolean =>
  Number.isInteger(value) && Number(value) >= 0 && Number(value) <= REPLICAS_MAX
const isRevision = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) > 0
const isCounter = (value: unknown): boolean => value === 0 || isRevision(value)
const isLevel = (value: unknown): boolean =>
  Number.isInteger(value) && Number(value) >= LEVEL_FIRST && Number(value) <= LEVEL_MAX
const isFsync = (value: unknown): boolean => FSYNC_MODES.includes(value as FsyncMode)
const isBoolean = (value: unknown): boolean => typeof value === 'boolean'
const isPort = (value: unknown): boolean => Number.isInteger(value) && Number(value) > 0 && Number(value) <= PORT_MAX
const isHost = (value: unknown): boolean => typeof value === 'string' && value !== '' && value.length <= HOST_CHARS_MAX

/** Validates a member's `log` field. A data-log node must be voter-only, because it holds no buckets. */
function isLog(log: unknown, isVoterOnly: unknown): boolean {
  return log === undefined || ((log === 'async' || log === 'sync') && isVoterOnly === true)
}

function isMember(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  const member = value as Fields
  return (
    isId(member['id']) &&
    isIncarnation(member['incarnation']) &&
    isHost(member['host']) &&
    isPort(member['port']) &&
    isHost(member['peerHost']) &&
    isPort(member['peerPort']) &&
    isBoolean(member['isVoterOnly']) &&
    isLog(member['log'], member['isVoterOnly'])
  )
}

function isProcesses(value: unknown): boolean {
  if (!Array.isArray(value)) return false
  return value.every((process: unknown) => {
    if (typeof process !== 'object' || process === null) return false
    const {node, incarnation} = process as Fields
    return isId(node) && isIncarnation(incarnation)
  })
}

function isMasters(value: unknown): boolean {
  if (!Array.isArray(value)) return false
  return value.every((line: unknown) => {
    if (typeof line !== 'object' || line === null) return false
    return isId((line as Fields)['node']) && isBuckets((line as Fields)['buckets'])
  })
}

function isGroups(value: unknown): boolean {
  if (!Array.isArray(value)) return false
  return value.every((group: unknown) => {
    if (typeof group !== 'object' || group === null) return false
    const {epoch, buckets} = group as Fields
    return Number.isInteger(epoch) && Number(epoch) > 0 && isBuckets(buckets)
  })
}

function isAssignedGroups(value: unknown): boolean {
  return isGroups(value) && (value as Fields[]).every(({assignment}) => isRevision(assignment))
}

function isDatabase(value: unknown): boolean {
  return isCounter(value) && Number(value) < DATABASES_MAX
}

const NODE_BUCKETS = {node: isId, buckets: isBuckets}
const NODE_INCARNATION = {node: isId, incarnation: isIncarnation}
const FROM = {from: isId, incarnation: isIncarnation, groups: isGroups}

/** The field validators of each entry type. A new type does not compile until it is listed here. */
const SHAPES: Readonly<Record<MapEntry['type'], Readonly<Record<string, (value: unknown) => boolean>>>> = {
  genesis: {
    clusterId: isId,
    replicas: isCount,
    member: isMember,
    buckets: (value) => value === undefined || isBuckets(value),
    level: (value) => value === undefined || isLevel(value),
    fsync: (value) => value === undefined || isFsync(value),
    catalog: (value) => value === undefined || isCatalogContent(value),
    settings: (value) => value === undefined || isSettingList(value),
  },
  joined: {member: isMember},
  returned: {member: isMember, previous: isIncarnation, whole: isBuckets},
  recovered: {
    revision: isRevision,
    nodes: isProcesses,
    masters: isMasters,
    behind: (value) => value === undefined || isMasters(value),
  },
  'given-up': {
    nodes: (value) => Array.isArray(value) && value.length <= MEMBERS_MAX && value.every(isId),
    older: isMasters,
    mark: isMark,
  },
  fsync: {mode: isFsync},
  lease: {grantMs: isLeaseMs, waitMs: isLeaseMs},
  disk: {...NODE_INCARNATION, isBad: isBoolean},
  down: {...NODE_INCARNATION, also: (value) => value === undefined || isProcesses(value)},
  up: NODE_INCARNATION,
  leaving: {...NODE_INCARNATION, isLeaving: isBoolean},
  removed: {node: isId, incarnation: (value) => value === undefined || isIncarnation(value)},
  stopping: {
    ...NODE_INCARNATION,
    mode: (value) => value === 'restart' || value === 'leave' || value === 'none',
    waitMs: isCounter,
    minCopies: isRevision,
    voters: (value) => value === undefined || (Array.isArray(value) && value.every(isId)),
  },
  away: NODE_INCARNATION,
  'away-ended': {...NODE_INCARNATION, isOverdue: isBoolean},
  'cluster-stop': {...NODE_INCARNATION, waitMs: isCounter},
  drained: NODE_INCARNATION,
  'log-sync': {...NODE_INCARNATION, isOn: isBoolean},
  assign: NODE_BUCKETS,
  unassign: NODE_BUCKETS,
  target: NODE_BUCKETS,
  drop: NODE_BUCKETS,
  'accept-loss': NODE_BUCKETS,
  untarget: {buckets: isBuckets},
  restore: {...NODE_INCARNATION, buckets: isBuckets},
  'in-sync': {...FROM, groups: isAssignedGroups, add: isId},
  'out-of-sync': {...FROM, remove: isId},
  move: {...FROM, to: isId},
  damaged: FROM,
  replicas: {count: isCount},
  rebalance: {},
  balanced: {revision: isRevision},
  level: {level: isLevel},
  password: {isWanted: isBoolean},
  events: {...NODE_INCARNATION, first: isRevision, reports: isEventList},
  weights: {node: isId, weights: isWeightList},
  scripts: {flushes: isCounter, scripts: isScriptList},
  'scripts-flushed': {flushes: isCounter},
  'swap-databases': {version: isCounter, token: isIncarnation, first: isDatabase, second: isDatabase},
  spread: {version: isCounter, token: isIncarnation, spread: (value) => value === null || isSpread(value)},
  pin: NODE_BUCKETS,
  unpin: {},
  'tag-users': {added: isTagUsers},
  'database-events': {version: isCounter, token: isIncarnation, bits: isCounter},
  users: {version: isCounter, token: isIncarnation, removed: isTextList, added: isUserList},
  settings: {version: isCounter, token: isIncarnation, removed: isTextList, added: isSettingList},
  migration: {
    version: isCounter,
    token: isIncarnation,
    migration: isMigration,
    tags: (value) => value === undefined || isPermutation(value),
  },
  restoration: {
    version: isCounter,
    token: isIncarnation,
    restore: (value) => value === null || isRestore(value),
    added: (value) => value === undefined || isRestoredCatalog(value),
  },
  indexes: {version: isCounter, token: isIncarnation, removed: isTextList, added: isIndexList},
  libraries: {
    version: isCounter,
    token: isIncarnation,
    removed: isTextList,
    added: isLibraryList,
  },
}

export function isCatalogEntry(entry: MapEntry): entry is CatalogEntry {
  return /^(scripts|scripts-flushed|libraries|indexes|users|settings|migration|restoration|spread|swap-databases|database-events|pin|unpin|tag-users)$/.test(
    entry.type,
  )
}

/** Parses and validates an entry. Returns null if it is invalid, or if its type is unknown at this feature level. */
export function parseEntry(text: string, level = LEVEL_MAX): MapEntry | null {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    return null
  }
  if (typeof value !== 'object' || value === null) return null
  const entry = value as Fields
  const {type} = entry
  if (typeof type !== 'string' || !Object.hasOwn(SHAPES, type)) return null
  if (levelOfType(type) > level) return null
  const shape = SHAPES[type as MapEntry['type']]
  const isWhole = Object.entries(shape).every(([name, isValid]) => isValid(entry[name]))
  return isWhole ? (value as MapEntry) : null
}
