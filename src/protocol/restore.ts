/**
 * The state of a restore into a running cluster, as the cluster has agreed on it, and the messages between `kv restore`
 * and the nodes (core/commands/internal/restore/).
 *
 *   none -> fenced -> writing -> none      finished: one entry installs users, functions and settings, and lifts the
 *                                          fence
 *             |          +-----> none      aborted: what was written is deleted first
 *             +----------------> none      the target was not empty
 */
import {SPREAD_TAG} from '../base/spread.ts'
import {DATABASES_MAX} from '../constants.ts'

/**
 * The share by which a node may exceed its memory limit while a full cache is restored, because the keys never divide
 * among the nodes exactly as they did before.
 */
export const CACHE_EXCESS = 0.1

export interface Restore {
  /** A new token is chosen at each change. */
  readonly token: string
  /**
   * The catalog's version after the last change. Every request names it, so the requests of an earlier step or process
   * are refused.
   */
  readonly revision: number
  /** Identifies the data. Only a restore of the same data may continue this one. */
  readonly source: string
  /** The files, for messages. */
  readonly name: string
  /** Null: the whole cluster. Otherwise only this database is fenced. */
  readonly into: {readonly database: number; readonly tag: number} | null
  /** Unix ms. Keys that had expired by then are left out. */
  readonly startedAt: number
  /** The target was found empty behind the fence, or is to be replaced. So all its keys may be deleted. */
  readonly isWriting: boolean
  /** Nodes accept CACHE_EXCESS more than their limit, and evict that later. */
  readonly isCache?: boolean
}

/** The reply to KVRESTORE CHECK: how the file's users and settings go together with the target's. */
export interface RestoreOutlook {
  readonly users: readonly string[]
  /** Users that the target defines differently. The target keeps its own definitions. */
  readonly keptUsers: readonly string[]
  readonly settings: readonly string[]
  readonly skippedSettings: readonly SkippedSetting[]
  /** True if a client will need no password after the restore. */
  readonly isOpen: boolean
  /** True if a client needed no password in the cluster that wrote the file. */
  readonly wasOpen: boolean
}

export interface SkippedSetting {
  readonly name: string
  readonly value: string
  readonly why: string
}

export const ERR_RESTORING = 'TRYAGAIN A restore is writing these keys: see kv cluster check'
export const ERR_RESTORE_CHANGED = 'SUPERSEDED Another process has continued, finished or aborted this restore'

/** Memory limits describe the machines and not the data, so a restore never changes them. */
export function isMemoryLimit(setting: string): boolean {
  return setting === 'maxmemory' || setting === 'maxmemory-clients'
}

export function isRestore(value: unknown): value is Restore {
  if (typeof value !== 'object' || value === null) return false
  const {token, revision, source, name, into, startedAt, isWriting} = value as Restore
  const isDatabase = (index: unknown): boolean =>
    Number.isInteger(index) && Number(index) >= 0 && Number(index) < DATABASES_MAX
  return (
    [token, source, name].every((text) => typeof text === 'string') &&
    [revision, startedAt].every(Number.isSafeInteger) &&
    (into === null || (isDatabase(into?.database) && (isDatabase(into.tag) || into.tag === SPREAD_TAG))) &&
    typeof isWriting === 'boolean'
  )
}

/** `FILE`, or `FILE into database 3`. */
export function restoreInWords({name, into}: Pick<Restore, 'name' | 'into'>): string {
  return `${name}${into ? ` into database ${into.database}` : ''}`
}
