/**
 * Places the workload's keys in databases, for clients of the standalone port. The workload gives hash tags to keys that it uses together. Here the tag only chooses the
 * database, and is removed from the name: `{pair:1}a` is sent as `(pair:1)a`, which a cluster port would refuse together with `(pair:1)b`.
 */
import {keyBucket} from '../../base/crc16.ts'
import {tagBucket, tagPrefix} from '../../base/database-tag.ts'
import {TRANSFER, transferScript} from './scripts.ts'
import type {Request} from './types.ts'

/** The default one, and tags of both lengths. */
export const DATABASES: readonly number[] = [0, 1, 15]
const UNTAGGED_TRANSFER = transferScript('(', ')')

export const DATABASE_BUCKETS: readonly number[] = DATABASES.map(tagBucket)

/** On the cluster port. */
export function bucketOf(key: string): number {
  return keyBucket(Buffer.from(key), 0, Buffer.byteLength(key))
}

export function databaseOf(key: string): number {
  return DATABASES[bucketOf(key) % DATABASES.length]!
}

export function withoutTags(request: Request): Request {
  return request.map((word) => (word === TRANSFER ? UNTAGGED_TRANSFER : withoutTag(word)))
}

/** What the cluster port calls a key of the workload. */
export function storedKey(key: string, isStandalone = false): string {
  return isStandalone ? tagPrefix(databaseOf(key)) + withoutTag(key) : key
}

function withoutTag(word: string): string {
  return word.replace(/^\{(.*?)\}/, '($1)')
}
