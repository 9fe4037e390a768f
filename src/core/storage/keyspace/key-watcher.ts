/**
 * All that the keyspace knows of search. The calls come from below `Effects`, because undo, RENAME, replicas and
 * dropped copies change keys without it.
 */
export interface KeyWatcher {
  willAdd(bucket: number, node: number): void
  /** The node still has its old value. */
  willChange(bucket: number, node: number): void
  willRemove(bucket: number, node: number): void
  willClear(bucket: number): void
  /** Writers call it between changes. It indexes some keys if many are waiting. */
  catchUp(): void
  /** The memory that the key takes in indexes. */
  bytesOf(node: number): number
}
