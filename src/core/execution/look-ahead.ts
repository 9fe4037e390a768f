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

/** How many requests are decoded before the first of them is executed. */
export const LOOK_AHEAD_REQUESTS = PREFETCH_MAX
/** At most this many bytes of an argument are hashed, because it is only a guess that the argument names a part. */
const PART_BYTES_MAX = 256

export class LookAhead {
  readonly #keyspace: Keyspace
  readonly #stats: BucketStats
  readonly #prefetch: Prefetch
  /** For each request, the index of its key among the prefetched keys. */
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

  /**
   * Prepares the prefetch of the requests' keys, and returns their number. Consecutive requests for one key, such as a
   * queue, count once.
   */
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
   * Like `#aimAtKeys`, for keys in a database. The prefix is written before a key only while the key is hashed, because
   * the buffer may be parsed again.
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
      // An inline request may have no room for the prefix.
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

  /**
   * Prepares the prefetch of the parts, such as hash fields, that the requests probably name. Only large values have a
   * table of parts. Returns the number of parts.
   */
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
