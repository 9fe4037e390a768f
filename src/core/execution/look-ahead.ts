/**
 * Warms the cache (keyspace/prefetch.ts) for pipelined requests that are about to be executed: for their keys, and for
 * the members of large values.
 *
 * The bucket and hash of argument 1 stay in the request, so that they are not computed twice. Measured by `npm run
 * bench`.
 */
import {equalBytes, viewOf} from '../../base/bytes.ts'
import {keyBucket} from '../../base/crc16.ts'
import {SPREAD_TAG} from '../../base/spread.ts'
import {PREFETCH_MAX, Prefetch} from '../storage/keyspace/prefetch.ts'
import {FLAG_LARGE, isLarge, tableOf} from '../storage/keyspace/node.ts'
import {OPERATIONS, type BucketStats} from './stats/bucket-stats.ts'
import type {Database} from './database/databases.ts'
import type {Keyspace} from '../storage/keyspace/keyspace.ts'
import type {Request} from '../../resp/request.ts'

/** Requests read before the first of them is executed. */
export const LOOK_AHEAD_REQUESTS = PREFETCH_MAX
/** It is not worth hashing a longer argument on a guess. */
const PART_BYTES_MAX = 256

export class LookAhead {
  readonly #keyspace: Keyspace
  readonly #stats: BucketStats
  readonly #prefetch: Prefetch
  /** For each request, which of them is its key. */
  readonly #places = new Int32Array(LOOK_AHEAD_REQUESTS)
  readonly #covered = new Uint8Array(8)

  constructor(keyspace: Keyspace, stats: BucketStats) {
    this.#keyspace = keyspace
    this.#stats = stats
    this.#prefetch = new Prefetch(keyspace)
  }

  /** Warms the cache for `requests[0, count)`; `count` is at most LOOK_AHEAD_REQUESTS. */
  warm(requests: readonly Request[], count: number, database: Database | null = null): void {
    const keys = database === null ? this.#aimAtKeys(requests, count) : this.#aimAtNames(requests, count, database)
    if (keys === 0) return
    let touched = 0
    for (let i = 0; database === null && i < count; i++)
      touched += this.#stats.get(Math.max(0, requests[i]!.bucket), OPERATIONS)
    this.#prefetch.touched = touched | 0
    if ((this.#prefetch.run(keys) & FLAG_LARGE) !== 0) this.#prefetch.run(this.#aimAtParts(requests, count))
  }

  /** Returns how many keys there are to look for: a run of requests for one key, as to a queue, counts once. */
  #aimAtKeys(requests: readonly Request[], count: number): number {
    const keyspace = this.#keyspace
    let keys = 0
    let before: Request | null = null
    for (let i = 0; i < count; i++) {
      const request = requests[i]!
      if (request.argc < 2) continue
      const {buf} = request
      const from = request.off[1]!
      const length = request.len[1]!
      const hash = keyspace.hash(buf, from, length)
      request.hash = hash
      request.tag = SPREAD_TAG
      if (before?.hash === hash && hasKey(before, buf, from, length)) request.bucket = before.bucket
      else {
        request.bucket = keyBucket(buf, from, length)
        this.#prefetch.tables[keys] = keyspace.table(request.bucket)
        this.#prefetch.hashes[keys++] = hash
        before = request
      }
      this.#places[i] = keys - 1
    }
    return keys
  }

  /**
   * The same in a database. Its prefix stands before a key only while that is hashed: the bytes may be read as a
   * request once more.
   */
  #aimAtNames(requests: readonly Request[], count: number, {prefix, bucket, tag}: Database): number {
    const table = this.#keyspace.table(bucket)
    const {length} = prefix
    let keys = 0
    for (let i = 0; i < count; i++) {
      const request = requests[i]!
      const {buf, off, len} = request
      const from = off[1]! - length
      if (request.argc < 2) continue
      // An inline request may have no room.
      if (from < 0) return 0
      for (let j = 0; j < length; j++) {
        this.#covered[j] = buf[from + j]!
        buf[from + j] = prefix[j]!
      }
      request.hash = this.#keyspace.hash(buf, from, length + len[1]!)
      for (let j = 0; j < length; j++) buf[from + j] = this.#covered[j]!
      request.bucket = bucket
      request.tag = tag
      if (keys === 0 || this.#prefetch.hashes[keys - 1] !== request.hash) {
        this.#prefetch.tables[keys] = table
        this.#prefetch.hashes[keys++] = request.hash
      }
      this.#places[i] = keys - 1
    }
    return keys
  }

  /** The same for the parts that the requests may name, where the keys that were found have tables of their own. */
  #aimAtParts(requests: readonly Request[], count: number): number {
    const keyspace = this.#keyspace
    let parts = 0
    let node = 0
    let table = 0
    let argument = 0
    for (let i = 0; i < count; i++) {
      const {argc, buf, off, len} = requests[i]!
      if (argc < 3) continue
      const found = this.#prefetch.found[this.#places[i]!]!
      if (found !== node) {
        node = found
        argument =
          node !== 0 && isLarge(keyspace.memory, node) ? (keyspace.types.of(node).parts!.likelyArgument ?? 0) : 0
        if (argument !== 0) table = tableOf(keyspace.memory, node)
      }
      if (argument === 0) continue
      const at = argument < 0 ? argc + argument : argument
      this.#prefetch.tables[parts] = table
      this.#prefetch.hashes[parts++] = keyspace.hash(buf, off[at]!, Math.min(len[at]!, PART_BYTES_MAX))
    }
    return parts
  }
}

function hasKey({buf, off, len}: Request, bytes: Buffer, from: number, length: number): boolean {
  return buf === bytes && len[1] === length && equalBytes(viewOf(bytes), off[1]!, viewOf(bytes), from, length)
}
