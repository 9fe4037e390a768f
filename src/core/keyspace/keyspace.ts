/** The keys of a node (key-store.ts) together with the types of their values, which are built on that store. */
import {Types} from '../types/registry.ts'
import {KeyStore} from './key-store.ts'
import type {PartsOfType} from '../types/type.ts'

export class Keyspace extends KeyStore {
  readonly types: Types = new Types(this)

  /** The keys of the bucket that clients see: all but receipts. */
  visibleCount(bucket: number): number {
    return this.bucketCount(bucket) - this.tags.receiptCount(bucket)
  }

  /** The same of all buckets. */
  get visibleKeys(): number {
    let count = this.keyCount
    for (const names of this.tags.receipts.values()) count -= names.size
    return count
  }

  protected override partsOf(node: number): PartsOfType {
    return this.types.of(node).parts!
  }
}
