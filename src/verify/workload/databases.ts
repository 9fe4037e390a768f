/**
 * Places the workload's keys in databases, for clients of the standalone port. The workload gives hash tags to keys
 * that it uses together. Here the tag only chooses the database, and is removed from the name: `{pair:1}a` is sent as
 * `(pair:1)a`, which a cluster port would refuse together with `(pair:1)b`. If the first database is spread, its keys
 * keep their names, except for the two accounts of a pair, which are then in two buckets.
 */
import {keyBucket} from '../../base/crc16.ts'
import {tagBucket, tagPrefix} from '../../base/database-tag.ts'
import {SPREAD_TAG} from '../../base/spread.ts'
import {TRANSFER, transferScript} from './scripts.ts'
import type {Request} from './types.ts'

/** The default database, and one each with a one-digit and a two-digit tag. */
export const DATABASES: readonly number[] = [0, 1, 15]
export const SPREAD_DATABASE = 0
const ACCOUNT = /^\{[^}]*(pair|transfer):\d+\}[ab]$/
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

/** The request as it is sent to its database. */
export function withoutTags(request: Request, isSpread = false): Request {
  return request.map((word) => (word === TRANSFER ? UNTAGGED_TRANSFER : nameIn(word, isSpread)))
}

/** Returns the name that a key of the workload has on the cluster port. */
export function storedKey(key: string, {isStandalone, isSpread}: Ports = {}): string {
  if (!isStandalone) return key
  const database = databaseOf(key)
  return isSpread && database === SPREAD_DATABASE ? nameIn(key, true) : tagPrefix(database) + withoutTag(key)
}

function nameIn(word: string, isSpread: boolean): string {
  return !isSpread || ACCOUNT.test(word) ? withoutTag(word) : word
}

/** The keys that the operations on this key of the workload use. */
function accountsOf(key: string): string[] {
  return ACCOUNT.test(`{${key}}a`) ? [`{${key}}a`, `{${key}}b`] : []
}

/** All buckets that an operation on this key of the workload may need, as units. */
export function unitsOf(key: string, isSpread = false): number[] {
  const unit = unitOf(key, isSpread)
  return unit < SPREAD_TAG ? [unit] : [unit, ...accountsOf(key).map((one) => SPREAD_TAG + bucketOf(withoutTag(one)))]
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
    ? [...new Set([...DATABASE_BUCKETS, ...keys.flatMap((key) => unitsOf(key, true).map(bucketOfUnit))])]
    : DATABASE_BUCKETS
}
