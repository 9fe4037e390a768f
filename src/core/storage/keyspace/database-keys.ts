/** Separates the stored keys of one database from the other keys in its buckets, and counts them without a scan. */
import {tagBucket} from '../../../base/database-tag.ts'
import {SPREAD_TAG, ownerOfTag, type Spread} from '../../../base/spread.ts'
import {tagsIn} from './counts/tag-counts.ts'
import type {Keyspace} from './keyspace.ts'

export interface KeyCount {
  keys: number
  /** The keys that have an expiry. */
  expiring: number
}

/** True if the spread database does not show the keys that are stored under this tag. */
export function isHiddenTag(spread: Spread | null, tag: number): boolean {
  return spread !== null && tag < spread.databases && (tag !== spread.tag || spread.phase !== 'done')
}

export class DatabaseKeys {
  readonly tag: number
  readonly #keyspace: Keyspace
  readonly #spread: Spread | null

  constructor(keyspace: Keyspace, spread: Spread | null, tag: number) {
    this.tag = tag
    this.#keyspace = keyspace
    this.#spread = spread
  }

  has(node: number): boolean {
    const {tags} = this.#keyspace
    return ownerOfTag(this.#spread, tags.of(node)) === this.tag && !tags.isReceipt(node)
  }

  countIn(bucket: number): KeyCount {
    const keyspace = this.#keyspace
    const {tags} = keyspace
    if (this.tag !== SPREAD_TAG) {
      const isHere = bucket === tagBucket(this.tag)
      return isHere ? {keys: tags.keys[this.tag]!, expiring: tags.expiring[this.tag]!} : {keys: 0, expiring: 0}
    }
    let keys = keyspace.visibleCount(bucket)
    let expiring = keyspace.bucketExpiring(bucket) - tags.receiptCount(bucket)
    for (const tag of tagsIn(bucket)) {
      if (!isHiddenTag(this.#spread, tag)) continue
      keys -= tags.keys[tag]!
      expiring -= tags.expiring[tag]!
    }
    return {keys, expiring}
  }
}
