/**
 * The keyspace's only interface to search indexes. The calls come from below `Effects`, because undo, RENAME, replicas
 * and dropped copies change keys without going through it.
 */
export interface KeyWatcher {
  willAdd(bucket: number, node: number): void
  /** Called before a key changes, while the node still has its old value. */
  willChange(bucket: number, node: number): void
  willRemove(bucket: number, node: number): void
  willClear(bucket: number): void
  /** Indexes some keys if many are waiting to be indexed. Writers call this between changes. */
  catchUp(): void
  /** The memory that the key takes in indexes. */
  bytesOf(node: number): number
}
