/**
 * Warms the cache for requests that are about to be executed. Most of a command's time is waiting for memory: the bucket's
 * descriptor, a line of its index, the node, each found through the one before. Pipelined requests are independent, so the processor can wait
 * for many at once if it is asked in short loops, one per step (Valkey 8 prefetches in the same way; Chen et al., "Improving
 * Hash Join Performance through Prefetching", 2004, call it group prefetching). Nothing is decided here: it only reads.
 *
 * Bucket and hash of argument 1 are left in the request, so that they are not formed twice. Measured by `npm run bench`.
 *
 * It takes 20 to 30 % off a pipelined SET or GET.
 */
import {equalBytes, viewOf} from '../base/bytes.ts'
import {keyBucket} from '../base/crc16.ts'
import {GRANULE_MASK, PAGE_SHIFT} from './keyspace/memory.ts'
import {FLAG_LARGE, isLarge, tableOf, word} from './keyspace/node.ts'
import {OPERATIONS, type BucketStats} from './bucket-stats.ts'
import type {Keyspace} from './keyspace/keyspace.ts'
import type {Request} from '../resp/request-decoder.ts'

/** Requests read before the first of them is executed. */
export const LOOK_AHEAD_REQUESTS = 16
const WORDS_PER_LINE = 16
/** Where a usual node ends, which may be in a third line. */
const NODE_WORDS = 24
/** It is not worth hashing a longer argument on a guess. */
const PART_BYTES_MAX = 256

export class LookAhead {
  readonly #keyspace: Keyspace
  readonly #stats: BucketStats
  /** What is looked for: a hash in a table; and what the last step found: a line, then a node of it. */
  readonly #tables = new Int32Array(LOOK_AHEAD_REQUESTS)
  readonly #hashes = new Int32Array(LOOK_AHEAD_REQUESTS)
  readonly #found = new Int32Array(LOOK_AHEAD_REQUESTS)
  /** For each request, which of them is its key. */
  readonly #places = new Int32Array(LOOK_AHEAD_REQUESTS)
  /** What was read, so that the reads are not optimized away. */
  touched = 0

  constructor(keyspace: Keyspace, stats: BucketStats) {
    this.#keyspace = keyspace
    this.#stats = stats
  }

  /** Warms the cache for `requests[0, count)`; `count` is at most LOOK_AHEAD_REQUESTS. */
  warm(requests: readonly Request[], count: number): void {
    const keys = this.#aimAtKeys(requests, count)
    let touched = 0
    for (let i = 0; i < count; i++) touched += this.#stats.get(Math.max(0, requests[i]!.bucket), OPERATIONS)
    this.touched = touched | 0
    if ((this.#fetch(keys) & FLAG_LARGE) !== 0) this.#fetch(this.#aimAtParts(requests, count))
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
      if (before?.hash === hash && hasKey(before, buf, from, length)) request.bucket = before.bucket
      else {
        request.bucket = keyBucket(buf, from, length)
        this.#tables[keys] = keyspace.table(request.bucket)
        this.#hashes[keys++] = hash
        before = request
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
      const found = this.#found[this.#places[i]!]!
      if (found !== node) {
        node = found
        argument =
          node !== 0 && isLarge(keyspace.memory, node) ? (keyspace.types.of(node).parts!.likelyArgument ?? 0) : 0
        if (argument !== 0) table = tableOf(keyspace.memory, node)
      }
      if (argument === 0) continue
      const at = argument < 0 ? argc + argument : argument
      this.#tables[parts] = table
      this.#hashes[parts++] = keyspace.hash(buf, off[at]!, Math.min(len[at]!, PART_BYTES_MAX))
    }
    return parts
  }

  /** Reads the lines and nodes of so many. Returns the first words of the nodes, which have their flags, all in one. */
  #fetch(count: number): number {
    const {memory, dict} = this.#keyspace
    const found = this.#found
    const tables = this.#tables
    const hashes = this.#hashes
    for (let i = 0; i < count; i++) found[i] = dict.lineOf(tables[i]!, hashes[i]!)
    let touched = this.touched
    // A loop of its own, without a branch: one that is guessed wrong waits for its line alone.
    for (let i = 0; i < count; i++) touched |= word(memory, found[i]!, 0)
    for (let i = 0; i < count; i++) if (found[i] !== 0) found[i] = dict.likelyNode(tables[i]!, found[i]!, hashes[i]!)
    let heads = 0
    for (let i = 0; i < count; i++) {
      const node = found[i]!
      const words = memory.words[node >>> PAGE_SHIFT]!
      const at = (node & GRANULE_MASK) << 1
      heads |= words[at]!
      touched |= (words[at + WORDS_PER_LINE] ?? 0) | (words[at + NODE_WORDS] ?? 0)
    }
    this.touched = touched
    return heads
  }
}

function hasKey({buf, off, len}: Request, bytes: Buffer, from: number, length: number): boolean {
  return buf === bytes && len[1] === length && equalBytes(viewOf(bytes), off[1]!, viewOf(bytes), from, length)
}
