/**
 * Places the workload's keys in databases, for clients of the standalone port. The workload gives hash tags to keys
 * that it uses together. Here the tag only chooses the database, and is removed from the name: `{pair:1}a` is sent as
 * `(pair:1)a`, which a cluster port would refuse together with `(pair:1)b`. If the first database is spread, its keys
 * keep their names.
 */
import {keyBucket} from '../../base/crc16.ts'
import {tagBucket, tagPrefix} from '../../base/database-tag.ts'
import {SPREAD_TAG} from '../../base/spread.ts'
import {TRANSFER, transferScript} from './scripts.ts'
import type {Request} from './types.ts'

/** The default database, and one each with a one-digit and a two-digit tag. */
export const DATABASES: readonly number[] = [0, 1, 15]
export const SPREAD_DATABASE = 0
const UNTAGGED_TRANSFER = transferScript('(', ')')

export const DATABASE_BUCKETS: readonly number[] = DATABASES.map(tagBucket)

/** How clients reach the keys. */
export interface Ports {
  readonly isStandalone?: boolean | undefined
  readonly isSpread?: boolean | undefined
}

/** The key's bucket on the cluster port. */
export function bucketOf(key: string): number {
  return keyBucket(Buffer.from(key), 0, Buffer.byteLength(key))
}

export function databaseOf(key: string): number {
  return DATABASES[bucketOf(key) % DATABASES.length]!
}

export function withoutTags(request: Request): Request {
  return request.map((word) => (word === TRANSFER ? UNTAGGED_TRANSFER : withoutTag(word)))
}

/** Returns the name that a key of the workload has on the cluster port. */
export function storedKey(key: string, {isStandalone, isSpread}: Ports = {}): string {
  const database = databaseOf(key)
  return !isStandalone || (isSpread && database === SPREAD_DATABASE) ? key : tagPrefix(database) + withoutTag(key)
}

/** The unit with which a key fails over: its database, or SPREAD_TAG plus its bucket if that database is spread. */
export function unitOf(key: string, isSpread = false): number {
  const database = databaseOf(key)
  return isSpread && database === SPREAD_DATABASE ? SPREAD_TAG + bucketOf(key) : database
}

export function bucketOfUnit(unit: number): number {
  return unit < SPREAD_TAG ? tagBucket(unit) : unit - SPREAD_TAG
}

/** A JSON object also begins with a brace, but a quote follows. */
function withoutTag(word: string): string {
  return word.replace(/^\{(?!")(.*?)\}/, '($1)')
}

/** The buckets of the databases. If one is spread, the buckets of the given keys are included. */
export function bucketsOfDatabases(keys: readonly string[], isSpread = false): readonly number[] {
  return isSpread
    ? [...new Set([...DATABASE_BUCKETS, ...keys.map((key) => bucketOfUnit(unitOf(key, true)))])]
    : DATABASE_BUCKETS
}
