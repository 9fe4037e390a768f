/** The keys of a node (key-store.ts) together with the types of their values, which are built on that store. */
import {Types} from '../types/registry.ts'
import {KeyStore} from './key-store.ts'
import {expireAt, keyLength, keyOffset, pageBytes} from './node.ts'
import {Prefetch} from './prefetch.ts'
import {ReceiptTable} from '../receipts/receipt-table.ts'
import {IntentTable} from '../receipts/intent-table.ts'
import {CompressedValues} from '../compression/compressed-values.ts'
import {Compressor} from '../compression/compressor.ts'
import {Prng} from '../../../base/prng.ts'
import type {PartsOfType} from '../types/type.ts'

/** A value above this size is copied in steps. Copying a smaller one at once takes a few ms at most. */
const LONG_VALUE_BYTES = 4 * 1024 * 1024

export class Keyspace extends KeyStore {
  readonly types: Types = new Types(this)
  readonly compressed: CompressedValues = new CompressedValues(this)
  readonly compressor: Compressor = new Compressor(this, new Prng(this.seed))
  readonly receipts = new ReceiptTable()
  readonly intents = new IntentTable()
  /** Warms the CPU cache for commands with many keys. */
  readonly prefetch: Prefetch = new Prefetch(this)
  /** A value of more bytes than this is copied in steps. Tests lower it. */
  longValueBytes = LONG_VALUE_BYTES
  /**
   * The buckets in which a group of records is only partly applied, because a replica applies it in steps
   * (replication/applier.ts). Their keys must not be read. Each bucket's function applies about `budget` more records.
   */
  readonly unfinished = new Map<number, (budget: number) => void>()

  /** True if the node is a key that can be reached (not one that waits to be freed). */
  isReachable(bucket: number, node: number): boolean {
    const memory = this.memory
    const bytes = pageBytes(memory, node)
    return this.locate(bucket, this.hashOf(node), bytes, keyOffset(memory, node), keyLength(memory, node)) === node
  }

  /** True if the key has expired by `now` (Unix ms). */
  isExpired(node: number, now: number): boolean {
    return expireAt(this.memory, node) <= now
  }

  /** True if a snapshot of the bucket would have no record. */
  isBlank(bucket: number): boolean {
    return this.bucketCount(bucket) === 0 && !this.receipts.has(bucket) && !this.intents.has(bucket)
  }

  /** Discards this node's copy of the bucket. Unlike a client's CLEAR, this also discards the receipts and intents. */
  dropCopy(bucket: number): void {
    this.clearBucket(bucket)
    this.receipts.drop(bucket)
    this.intents.drop(bucket)
  }

  /** The memory that the keys would take if none were compressed. Files and copies of them have about this size. */
  get plainBytes(): number {
    return this.memory.usedBytes + this.compressed.savedBytes
  }

  /** The memory of a key, including its share of search indexes. A large value is estimated from `samples` parts. */
  bytesWithIndexes(node: number, samples: number): number {
    return this.types.of(node).memoryBytes(node, samples) + (this.watcher?.bytesOf(node) ?? 0)
  }

  /** The number of keys in the bucket that clients can see: all but receipt keys. */
  visibleCount(bucket: number): number {
    return this.bucketCount(bucket) - this.tags.receiptCount(bucket)
  }

  /** The number of keys in all buckets that clients can see. */
  get visibleKeys(): number {
    let count = this.keyCount
    for (const names of this.tags.receipts.values()) count -= names.size
    return count
  }

  protected override partsOf(node: number): PartsOfType {
    return this.types.of(node).parts!
  }
}
