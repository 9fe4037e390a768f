/**
 * Warms the CPU cache for several lookups. A lookup mostly waits for memory: the table's descriptor, a line of its
 * index, and the node, each found through the one before. The processor can overlap many such loads if they are issued
 * in short loops, one loop per step. Valkey 8 prefetches in the same way, and Chen et al. ("Improving Hash Join
 * Performance through Prefetching", 2004) call it group prefetching. This code only reads.
 */
import {GRANULE_MASK, PAGE_SHIFT} from './memory.ts'
import {word} from './node.ts'
import type {Request} from '../../../resp/request.ts'
import type {KeyStore} from './key-store.ts'

export const PREFETCH_MAX = 16
const WORDS_PER_LINE = 16
/** The word at which a typical node ends. It is prefetched too, because it may be in a third cache line. */
const NODE_WORDS = 24

export class Prefetch {
  /** The lookups to prefetch, each a table and a hash. The caller fills both arrays. */
  readonly tables = new Int32Array(PREFETCH_MAX)
  readonly hashes = new Int32Array(PREFETCH_MAX)
  /** After `run`, the node that each lookup will most likely find, or 0. */
  readonly found = new Int32Array(PREFETCH_MAX)
  /** Collects the words that were read, so that the compiler cannot optimize the reads away. */
  touched = 0
  readonly #keyspace: KeyStore

  constructor(keyspace: KeyStore) {
    this.#keyspace = keyspace
  }

  /**
   * Warms the cache for up to PREFETCH_MAX keys of a request: argument `first`, and each `step`-th after it. Afterwards
   * `hashes` holds the hashes of those keys.
   */
  runOnArguments(bucket: number, {buf, off, len, argc}: Request, first: number, step: number): void {
    const table = this.#keyspace.table(bucket)
    let count = 0
    for (let i = first; i < argc && count < PREFETCH_MAX; i += step) {
      this.tables[count] = table
      this.hashes[count++] = this.#keyspace.hash(buf, off[i]!, len[i]!)
    }
    this.run(count)
  }

  /**
   * Prefetches the lines and nodes of the first `count` lookups. Returns the bitwise OR of the nodes' first words,
   * which hold their flags.
   */
  run(count: number): number {
    const {memory, dict} = this.#keyspace
    const {found, tables, hashes} = this
    for (let i = 0; i < count; i++) found[i] = dict.lineOf(tables[i]!, hashes[i]!)
    let touched = this.touched
    // A separate loop without a branch: after a mispredicted branch, the cache misses would no longer overlap.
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
