/**
 * Counts the keys of each database. Its bucket may also hold other keys, called *strangers*. For a large database their
 * hashes are noted, so that FLUSHDB finds the keys to keep without visiting millions of others. Receipts
 * (base/receipt-key.ts) are strangers that no client sees, and are noted by name.
 *
 * Hot path: adding or removing a key in a bucket without a database costs one load.
 */
import {NO_TAG, tagBucket, tagOf} from '../../../../base/database-tag.ts'
import {BUCKET_COUNT, DATABASES_MAX} from '../../../../constants.ts'
import {keyLength, keyOffset, pageBytes} from '../node.ts'
import {isReceiptKey} from '../../../../base/receipt-key.ts'
import type {Memory} from '../memory.ts'
import type {Dict} from '../dict.ts'

/**
 * When a database reaches LARGE_KEYS, the other keys in its bucket (strangers) are found and tracked, for as long as
 * there are at most STRANGERS_MAX.
 */
const LARGE_KEYS = 1024
const STRANGERS_MAX = 65_536

const TAGS_OF_BUCKET = new Map<number, number[]>()
const HAS_TAGS = new Uint8Array(BUCKET_COUNT)
for (let tag = 0; tag < DATABASES_MAX; tag++) {
  const bucket = tagBucket(tag)
  TAGS_OF_BUCKET.getOrInsert(bucket, []).push(tag)
  HAS_TAGS[bucket] = 1
}

const NO_TAGS: readonly number[] = []
const NO_RECEIPTS: ReadonlySet<string> = new Set()

/** True if some database tag hashes to this bucket. Only such a bucket can hold a database or a receipt key. */
export function hasTags(bucket: number): boolean {
  return HAS_TAGS[bucket] !== 0
}

/** The database tags that hash to this bucket. */
export function tagsIn(bucket: number): readonly number[] {
  return TAGS_OF_BUCKET.get(bucket) ?? NO_TAGS
}

/** The part of the key store that TagCounts reads. */
interface Keys {
  readonly memory: Memory
  readonly dict: Dict
  table(bucket: number): number
  bucketCount(bucket: number): number
  hashOf(node: number): number
  hash(bytes: Uint8Array, offset: number, length: number): number
  find(bucket: number, hash: number, bytes: Uint8Array, offset: number, length: number): number
}

interface Strangers {
  /** The tag of the database that these keys do not belong to. */
  readonly tag: number
  /** The number of strangers with each key hash. */
  readonly hashes: Map<number, number>
}

export class TagCounts {
  /** The number of keys, and of keys with an expiry, indexed by database tag. */
  readonly keys = new Int32Array(DATABASES_MAX)
  readonly expiring = new Int32Array(DATABASES_MAX)
  /** The names of the receipt keys, by bucket. Every receipt key has an expiry. */
  readonly receipts = new Map<number, Set<string>>()
  readonly #keyspace: Keys
  /** The tracked strangers of each bucket that has a large database. */
  readonly #strangers = new Map<number, Strangers>()

  constructor(keyspace: Keys) {
    this.#keyspace = keyspace
  }

  /** The tags that have keys here. */
  get filled(): number[] {
    return [...this.keys.keys()].filter((tag) => this.keys[tag]! > 0)
  }

  /** Returns the database tag of the node's key, or NO_TAG. */
  of(node: number): number {
    const {memory} = this.#keyspace
    return tagOf(pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))
  }

  /** Counts a key that has entered the bucket's index (`change` is 1) or left it (-1). */
  count(bucket: number, node: number, change: number): void {
    if (HAS_TAGS[bucket] !== 0) this.#count(bucket, node, change)
  }

  /** Adds `change` (1 or -1) to the number of expiring keys in this key's database. */
  countExpiry(bucket: number, node: number, change: number): void {
    const tag = HAS_TAGS[bucket] === 0 ? NO_TAG : this.of(node)
    if (tag !== NO_TAG) this.expiring[tag]! += change
  }

  cleared(bucket: number): void {
    for (const tag of tagsIn(bucket)) this.keys[tag] = this.expiring[tag] = 0
    this.#strangers.delete(bucket)
    this.receipts.delete(bucket)
  }

  isReceipt(node: number): boolean {
    const {memory} = this.#keyspace
    return isReceiptKey(pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))
  }

  receiptCount(bucket: number): number {
    return this.receipts.get(bucket)?.size ?? 0
  }

  receiptNodes(bucket: number): number[] {
    const keyspace = this.#keyspace
    return [...(this.receipts.get(bucket) ?? NO_RECEIPTS)].map((name) => {
      const key = Buffer.from(name, 'latin1')
      return keyspace.find(bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
    })
  }

  /** Returns the nodes of the bucket's keys that have this tag. */
  nodes(bucket: number, tag: number): number[] {
    return this.keys[tag] === 0 ? [] : this.#where(bucket, (node) => this.of(node) === tag)
  }

  /** Returns the nodes of the bucket's keys that do not have this tag. */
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
    if (tag === NO_TAG) return this.isReceipt(node) ? this.#noteReceipt(bucket, node, change) : undefined
    if ((this.keys[tag]! += change) === LARGE_KEYS && noted === undefined) this.#beginNotes(bucket, tag)
  }

  #noteReceipt(bucket: number, node: number, change: number): void {
    const {memory} = this.#keyspace
    const from = keyOffset(memory, node)
    const name = pageBytes(memory, node).toString('latin1', from, from + keyLength(memory, node))
    const names = this.receipts.get(bucket) ?? new Set<string>()
    if (change > 0) this.receipts.set(bucket, names.add(name))
    else if (names.delete(name) && names.size === 0) this.receipts.delete(bucket)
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
