/**
 * The value of the setting `database-limits`, which `kv database set` changes. It has a word `TAG:BYTES:POLICY` for
 * each database with a limit or a policy. The policy is empty if the database has the cluster's.
 */
import {DATABASES_MAX} from '../constants.ts'
import {LIMITS, type SettingValues} from './table.ts'

export const DATABASE_LIMITS = 'database-limits'
export const POLICY_NAMES = LIMITS.maxMemoryPolicy.value.flagWords

export interface DatabaseLimit {
  /** 0: no limit. */
  readonly maxBytes: number
  readonly policy: SettingValues['maxMemoryPolicy'] | null
}

/** By the databases' tags. */
export type DatabaseLimits = ReadonlyMap<number, DatabaseLimit>

/** Null if the text is malformed. */
export function parseDatabaseLimits(text: string): Map<number, DatabaseLimit> | null {
  const limits = new Map<number, DatabaseLimit>()
  for (const word of text.split(' ').filter(Boolean)) {
    const [, tag, bytes, name] = /^(\d{1,4}):(\d{1,15}):([a-z-]*)$/.exec(word) ?? []
    const policy = name === '' ? null : POLICY_NAMES.find((known) => known === name)
    if (policy === undefined || Number(tag) >= DATABASES_MAX) return null
    limits.set(Number(tag), {maxBytes: Number(bytes), policy})
  }
  return limits
}

export function formatDatabaseLimits(limits: DatabaseLimits): string {
  return [...limits]
    .filter(([, {maxBytes, policy}]) => maxBytes > 0 || policy !== null)
    .sort(([a], [b]) => a - b)
    .map(([tag, {maxBytes, policy}]) => `${tag}:${maxBytes}:${policy ?? ''}`)
    .join(' ')
}
