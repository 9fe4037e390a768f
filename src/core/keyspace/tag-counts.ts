/**
 * How many keys each database has. Its bucket may hold other keys, too: *strangers*. Those of a large database are noted by their hashes, so that FLUSHDB
 * finds what must stay without going over millions of keys that need not.
 *
 * Hot path: a key that comes to or leaves a bucket without a database costs one load.
 */
import {NO_TAG, tagBucket, tagOf} from '../../base/database-tag.ts'
import {BUCKET_COUNT, DATABASES_MAX} from '../../constants.ts'
import {keyLength, keyOffset, pageBytes} from './node.ts'
import type {Memory} from './memory.ts'
import type {Dict} from './dict.ts'

/** Strangers are looked for when a database has grown to so many keys, and noted while they are few. */
const LARGE_KEYS = 1024
const STRANGERS_MAX = 65_536

const TAGS_OF_BUCKET = new Map<number, number[]>()
const HAS_TAGS = new Uint8Array(BUCKET_COUNT)
for (let tag = 0; tag < DATABASES_MAX; tag++) {
  const bucket = tagBucket(tag)
  TAGS_OF_BUCKET.set(bucket, [...(TAGS_OF_BUCKET.get(bucket) ?? []), tag])
  HAS_TAGS[bucket] = 1
}

/** What the counts read of the key store. */
interface Keys {
  readonly memory: Memory
  readonly dict: Dict
  table(bucket: number): number
  bucketCount(bucket: number): number
  hashOf(node: number): number
}

interface Strangers {
  /** To which they are strangers. */
  readonly tag: number
  /** How many have each hash. */
  readonly hashes: Map<number, number>
}

export class TagCounts {
  /** By tag. */
  readonly keys = new Int32Array(DATABASES_MAX)
  readonly expiring = new Int32Array(DATABASES_MAX)
  readonly #keyspace: Keys
  /** By bucket. */
  readonly #strangers = new Map<number, Strangers>()

  constructor(keyspace: Keys) {
    this.#keyspace = keyspace
  }

  /** That of the node's key, or NO_TAG. */
  of(node: number): number {
    const {memory} = this.#keyspace
    return tagOf(pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))
  }

  /** The key has entered the bucket's index (1), or left it (-1). */
  count(bucket: number, node: number, change: number): void {
    if (HAS_TAGS[bucket] !== 0) this.#count(bucket, node, change)
  }

  /** With this key one more has an expiry (1), or one less (-1). */
  countExpiry(bucket: number, node: number, change: number): void {
    const tag = HAS_TAGS[bucket] === 0 ? NO_TAG : this.of(node)
    if (tag !== NO_TAG) this.expiring[tag]! += change
  }

  cleared(bucket: number): void {
    for (const tag of TAGS_OF_BUCKET.get(bucket) ?? []) this.keys[tag] = this.expiring[tag] = 0
    this.#strangers.delete(bucket)
  }

  /** The keys of the tag's bucket that have it. */
  nodes(bucket: number, tag: number): number[] {
    return this.keys[tag] === 0 ? [] : this.#where(bucket, (node) => this.of(node) === tag)
  }

  /** The others. */
  strangers(bucket: number, tag: number): number[] {
    const keyspace = this.#keyspace
    if (keyspace.bucketCount(bucket) === this.keys[tag]) return []
    const noted = this.#strangers.get(bucket)
    if (noted?.tag !== tag) return this.#where(bucket, (node) => this.of(node) !== tag)
    const found = new Set<number>()
    for (const hash of noted.hashes.keys()) {
      keyspace.dict.scan(keyspace.table(bucket), hash, (node) => {
        if (this.of(node) !== tag) found.add(node)
      })
    }
    return [...found]
  }

  #where(bucket: number, isWanted: (node: number) => boolean): number[] {
    const {dict} = this.#keyspace
    const table = this.#keyspace.table(bucket)
    const found: number[] = []
    const visit = (node: number): void => void (isWanted(node) && found.push(node))
    for (let slot = dict.slots(table) - 1; slot >= 0; slot--) dict.visit(table, slot, visit)
    return found
  }

  #count(bucket: number, node: number, change: number): void {
    const tag = this.of(node)
    const noted = this.#strangers.get(bucket)
    if (noted !== undefined && noted.tag !== tag) {
      this.#note(noted, node, change)
      if (noted.hashes.size > STRANGERS_MAX) this.#strangers.delete(bucket)
    }
    if (tag === NO_TAG) return
    if ((this.keys[tag]! += change) === LARGE_KEYS && noted === undefined) this.#beginNotes(bucket, tag)
  }

  #beginNotes(bucket: number, tag: number): void {
    if (this.#keyspace.bucketCount(bucket) > STRANGERS_MAX) return
    const noted = {tag, hashes: new Map<number, number>()}
    for (const node of this.strangers(bucket, tag)) this.#note(noted, node, 1)
    this.#strangers.set(bucket, noted)
  }

  #note({hashes}: Strangers, node: number, change: number): void {
    const hash = this.#keyspace.hashOf(node)
    const count = (hashes.get(hash) ?? 0) + change
    if (count === 0) hashes.delete(hash)
    else hashes.set(hash, count)
  }
}
