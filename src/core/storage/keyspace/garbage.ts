/** The blocks of cleared buckets and deleted large values, which are freed in steps so that no client waits. */
import type {BucketBytes} from './counts/bucket-bytes.ts'
import type {Dict} from './dict.ts'
import type {Memory} from './memory.ts'

/** `collect` frees this many nodes at a time, and then charges its budget for them and for their parts. */
const CLEAR_STEP = 64

interface Owner {
  readonly memory: Memory
  readonly dict: Dict
  readonly bucketBytes: BucketBytes
  /** The number of nodes that have ever been freed. */
  readonly freedNodes: number
  readonly release: (node: number) => void
}

/** New garbage counts for the bucket that was entered last, until it is freed. */
export class Garbage {
  readonly #keys: Owner
  readonly #tables: {readonly table: number; readonly bucket: number}[] = []
  readonly #remains: {readonly free: (blocks: number) => boolean; readonly bucket: number}[] = []
  readonly #release = (node: number): void => this.#keys.release(node)

  constructor(keys: Owner) {
    this.#keys = keys
  }

  get isEmpty(): boolean {
    return this.#tables.length === 0 && this.#remains.length === 0
  }

  addTable(table: number): void {
    this.#tables.push({table, bucket: this.#keys.bucketBytes.current})
  }

  /** For blocks that are in no table. `free` frees about `blocks` of them, and returns true when it is done. */
  addRemains(free: (blocks: number) => boolean): void {
    this.#remains.push({free, bucket: this.#keys.bucketBytes.current})
  }

  /** Frees a table and its nodes at once. */
  freeTable(table: number): void {
    this.#keys.dict.clear(table, Number.MAX_SAFE_INTEGER, this.#release)
    this.#keys.memory.free(table)
  }

  /** Frees about `budget` nodes. Returns the remaining budget. */
  collect(budget: number): number {
    const keys = this.#keys
    let left = budget
    for (; left > 0 && this.#remains.length > 0; left -= CLEAR_STEP) {
      const {free, bucket} = this.#remains.at(-1)!
      keys.bucketBytes.enter(bucket)
      if (free(CLEAR_STEP)) this.#remains.pop()
    }
    while (left > 0 && this.#tables.length > 0) {
      const {table, bucket} = this.#tables.at(-1)!
      keys.bucketBytes.enter(bucket)
      // Freeing a key may add its value's table. The current table is then finished later.
      const before = this.#tables.length
      const freed = keys.freedNodes
      // Free a few nodes at a time: each may be a hash whose fields count against the budget too.
      keys.dict.clear(table, Math.min(left, CLEAR_STEP), this.#release)
      left -= keys.freedNodes - freed + 1
      if (this.#tables.length !== before || keys.dict.slots(table) > 0) continue
      this.#tables.pop()
      keys.memory.free(table)
    }
    return Math.max(left, 0)
  }
}
