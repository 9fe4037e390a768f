/**
 * Totals keys by database, prefix and type, and keeps the largest keys. Both a running node and the reader of files use
 * it. Its memory does not grow with the number of keys.
 */
import {
  emptySum,
  type KeyQuery,
  type KeyReport,
  type KeySum,
  type LargeKey,
} from '../../../base/monitoring/key-report.ts'
import {KeyNames, type DatabaseOfTag} from './key-names.ts'
import {expireAt, isLarge, keyLength, keyOffset, NO_EXPIRY, pageBytes, TYPE_BLOOM, TYPE_JSON} from './node.ts'
import {shownType} from '../../../base/modules.ts'
import {totalOf} from '../../../rdb/bloom-head.ts'
import type {Keyspace} from './keyspace.ts'
import type {Types} from '../types/registry.ts'

/** At most this many prefixes are totalled separately. Keys with any further prefix share one total. */
export const PREFIXES_MAX = 1_000
/** The size of a large value is estimated from this many of its parts. */
const SAMPLES = 32
/** One step visits about this many keys. */
const STEP_KEYS = 32

export class KeyTally {
  readonly #keyspace: Keyspace
  readonly #names: KeyNames
  readonly #top: number
  /** The totals by database, then by prefix. */
  readonly #prefixes = new Map<number | null, Map<string | null, KeySum>>()
  #prefixCount = 0
  readonly #types = new Map<string, KeySum>()
  /** The largest keys so far, in descending order of size. */
  readonly #largest: LargeKey[] = []
  /** The bytes of the current bucket's index, divided by its number of keys. */
  #indexBytes = 0
  #work = 0

  constructor(keyspace: Keyspace, query: KeyQuery, databaseOf: DatabaseOfTag) {
    this.#keyspace = keyspace
    this.#names = new KeyNames(query, databaseOf)
    this.#top = query.top
  }

  /**
   * Adds the keys of a bucket, in steps. It yields how many keys and parts a step has looked at. The bucket may change
   * between steps, as during a SCAN.
   */
  *add(bucket: number): Generator<number, void, void> {
    const keyspace = this.#keyspace
    const {dict} = keyspace
    const table = keyspace.table(bucket)
    if (keyspace.bucketCount(bucket) === 0) return
    this.#indexBytes = dict.tableBytes(table) / keyspace.bucketCount(bucket)
    let cursor = 0
    do {
      this.#work = 0
      // Empty slots count too: a table may be almost empty after many deletions.
      for (let slots = 0; slots < 2 * STEP_KEYS && this.#work < STEP_KEYS; slots++) {
        cursor = dict.scan(table, cursor, this.#addKey)
        if (cursor === 0) break
      }
      yield Math.max(this.#work, cursor === 0 ? 1 : STEP_KEYS)
    } while (cursor !== 0)
  }

  get report(): KeyReport {
    const prefixes = [...this.#prefixes].flatMap(([db, sums]) =>
      [...sums].map(([prefix, sum]) => ({db, prefix, ...sum})),
    )
    return {prefixes, types: [...this.#types].map(([type, sum]) => ({type, ...sum})), largest: this.#largest}
  }

  readonly #addKey = (node: number): void => {
    const {memory, types, compressed} = this.#keyspace
    const names = this.#names
    this.#work++
    if (!names.select(pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))) return
    if (isLarge(memory, node)) this.#work += SAMPLES
    const type = types.of(node)
    const bytes = type.memoryBytes(node, SAMPLES)
    const savedBytes = compressed.savedBytesOf(node)
    const hasTtl = expireAt(memory, node) !== NO_EXPIRY
    count(this.#sumOfPrefix(names.db, names.prefix), bytes + this.#indexBytes, savedBytes, hasTtl)
    count(sumIn(this.#types, shownType(type.name)), bytes + this.#indexBytes, savedBytes, hasTtl)
    const largest = this.#largest
    if (largest.length === this.#top && bytes <= largest.at(-1)!.bytes) return
    const key = {
      db: names.db,
      key: names.name,
      type: shownType(type.name),
      bytes,
      elements: compressed.reading(this.#keyspace.bucketOf(node), node, (plain) => elementsOf(types, plain)),
      hasTtl,
    }
    largest.splice(largest.findLastIndex((other) => other.bytes >= bytes) + 1, 0, key)
    if (largest.length > this.#top) largest.pop()
  }

  #sumOfPrefix(db: number | null, prefix: string): KeySum {
    let sums = this.#prefixes.get(db)
    if (sums === undefined) this.#prefixes.set(db, (sums = new Map<string | null, KeySum>()))
    return sums.get(prefix) ?? sumIn(sums, this.#prefixCount++ < PREFIXES_MAX ? prefix : null)
  }
}

function sumIn<Name>(sums: Map<Name, KeySum>, name: Name): KeySum {
  let sum = sums.get(name)
  if (sum === undefined) sums.set(name, (sum = emptySum()))
  return sum
}

function count(sum: KeySum, bytes: number, savedBytes: number, hasTtl: boolean): void {
  sum.keys++
  sum.savedBytes! += savedBytes
  sum.bytes += bytes
  if (hasTtl) return
  sum.keysWithoutTtl++
  sum.bytesWithoutTtl += bytes
}

/**
 * The number of elements to report for a key. A JSON document has none and a Bloom filter reports its items, because
 * their internal parts mean nothing to a user.
 */
function elementsOf(types: Types, node: number): number | null {
  const {code, parts} = types.of(node)
  if (code !== TYPE_BLOOM) return code === TYPE_JSON ? null : (parts?.count(node) ?? null)
  const head = types.filters.head(node)
  return head && totalOf(head, 'items')
}
