/**
 * The vectors of one field. A kernel's memory has a limit, so they fill shards, each with its own graph. A vector's id
 * is its shard's number and its row there.
 */
import {Column} from '../columns.ts'
import {graphWordsOf} from './graph.ts'
import {Linker} from './linker.ts'
import {Quantizer} from './quantizer.ts'
import {NO_OWNER, VectorRows} from './rows.ts'
import type {Field, VectorOptions} from '../schema/schema.ts'

export const SHARD_ROWS = 2 ** 24
/** The bytes that a row takes in the graph's and the linker's columns. */
const GRAPH_BYTES = 12

export interface Shard {
  readonly rows: VectorRows
  /** Null for FLAT. */
  readonly linker: Linker | null
  readonly free: Column<Int32Array>
  /** Rows that were freed since `free` was last filled. */
  readonly released: Column<Int32Array>
}

export class VectorStore {
  readonly options: VectorOptions
  readonly quantizer: Quantizer
  readonly shards: Shard[] = []
  /**
   * One map for each running query. For each vector that has changed since the query began, it has the vector's owner
   * at that time.
   */
  readonly formerOwners = new Set<Map<number, number>>()
  count = 0
  readonly #keepsExact: boolean
  readonly #shardRows: number

  constructor({vector, path}: Field, shardRows: number) {
    this.options = vector!
    this.quantizer = new Quantizer(vector!)
    this.#keepsExact = path !== null
    this.#shardRows = shardRows
  }

  get bytesPerVector(): number {
    const [shard] = this.shards
    return shard ? shard.rows.stride + (shard.linker ? GRAPH_BYTES : 0) : 0
  }

  get waitingCount(): number {
    return this.shards.reduce((sum, {linker}) => sum + (linker?.waiting.length ?? 0), 0)
  }

  shardOf(id: number): Shard {
    return this.shards[Math.floor(id / SHARD_ROWS)]!
  }

  /**
   * Returns the vector's id. If the id `former` already holds the same vector, it is reused with the new owner and
   * stays linked. Throws a RangeError if the system has no memory.
   */
  add(vector: string, owner: number, former: number | undefined): number {
    const coded = this.quantizer.encode(vector, false)
    const isSame = former !== undefined && this.shardOf(former).rows.holds(former % SHARD_ROWS, coded, vector)
    const id = isSame ? former : this.#allocate()
    this.#setOwner(id, owner)
    if (isSame) return id
    const {rows, linker} = this.shardOf(id)
    rows.write(id % SHARD_ROWS, coded, vector)
    linker?.add(id % SHARD_ROWS)
    this.count++
    return id
  }

  /** Does nothing if another document has taken the vector over. */
  remove(id: number, owner: number): void {
    const {rows, linker, released} = this.shardOf(id)
    const row = id % SHARD_ROWS
    if (rows.ownerOf(row) !== owner) return
    this.#setOwner(id, NO_OWNER)
    if (linker) linker.remove(row)
    else released.push(row)
    this.count--
  }

  #setOwner(id: number, owner: number): void {
    const {rows} = this.shardOf(id)
    for (const owners of this.formerOwners) if (!owners.has(id)) owners.set(id, rows.ownerOf(id % SHARD_ROWS))
    rows.setOwner(id % SHARD_ROWS, owner)
  }

  #allocate(): number {
    for (let number = 0; ; number++) {
      const {rows, free, released} = (this.shards[number] ??= this.#newShard())
      const first = number * SHARD_ROWS
      // Two stacks make a queue, so the row that was freed first comes first.
      if (free.length === 0) while (released.length > 0) free.push(released.values[--released.length]!)
      if (free.length > 0 && !this.#isRead(first + free.values[free.length - 1]!))
        return first + free.values[--free.length]!
      if (rows.count < Math.min(rows.capacity, this.#shardRows)) return first + rows.append()
    }
  }

  /** True if a running query still sees the vector. */
  #isRead(id: number): boolean {
    for (const owners of this.formerOwners) if ((owners.get(id) ?? NO_OWNER) !== NO_OWNER) return true
    return false
  }

  #newShard(): Shard {
    const {options} = this
    const hasGraph = options.algorithm === 'HNSW'
    const rows = new VectorRows(options, this.quantizer, hasGraph ? graphWordsOf(options) : 0, this.#keepsExact)
    const released = new Column(Int32Array)
    const linker = hasGraph ? new Linker(rows, options, (row) => released.push(row)) : null
    return {rows, linker, released, free: new Column(Int32Array)}
  }
}
