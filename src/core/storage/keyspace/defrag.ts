/**
 * Returns memory to the system after deletes. It empties pages that are mostly free, by moving their live nodes to
 * other pages of the same class and updating every link to them. Then it moves the pages out of the emptiest extent,
 * and frees that extent.
 *
 * It works in small steps, and only while at least a tenth of the pages' bytes is unused.
 */
import {PAGE_SHIFT} from './memory.ts'
import {
  FLAG_EXPIRES,
  FLAG_LARGE,
  TYPE_PART,
  keyLength,
  keyOffset,
  nodeFlags,
  ownerOf,
  pageBytes,
  typeOf,
} from './node.ts'
import type {Keyspace} from './keyspace.ts'

/** A page that is fuller than this is left alone. */
const OCCUPANCY_MAX = 0.8
/** Pages are emptied only if the unused bytes exceed both 16 MB and a tenth of all bytes in pages. */
const UNUSED_BYTES_MIN = 16 * 1024 * 1024
const UNUSED_SHARE = 0.1
/** If used memory shrinks by more than this share between two ticks, the data is being drained and defrag waits. */
const DRAINED_SHARE = 0.001
/**
 * An empty page is kept for this many ticks. A value that grows and shrinks passes through many size classes, and
 * freeing their pages at once would mean new extents, each of which costs a garbage collection.
 */
const IDLE_TICKS = 20
/** Copying a page costs about as much as moving this many nodes. */
const PAGE_COST = 2000

export class Defrag {
  readonly #keyspace: Keyspace
  /** Pages to empty, the emptiest last. */
  #queue: number[] = []
  #page = -1
  #granule = 0
  #compacts = false
  #usedBefore = 0
  movedNodes = 0
  movedPages = 0

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace
  }

  get isBusy(): boolean {
    return this.#page >= 0 || this.#queue.length > 0 || this.#compacts
  }

  /** The share of the pages' bytes that is unused, 0..1. */
  get fragmentation(): number {
    const {usedBytes, pageBytes: total} = this.#keyspace.memory.stats()
    return total === 0 ? 0 : 1 - usedBytes / total
  }

  /**
   * Plans a defragmentation, unless used memory is falling fast, as when a queue is drained: the nodes that it would
   * move are about to be deleted.
   */
  tick(): void {
    const {usedBytes} = this.#keyspace.memory
    if (usedBytes >= this.#usedBefore * (1 - DRAINED_SHARE)) this.plan(IDLE_TICKS)
    this.#usedBefore = usedBytes
    this.#keyspace.memory.ticks++
  }

  /** Queues the pages that are worth emptying, if enough memory is unused. */
  plan(idleTicks = 0): void {
    if (this.isBusy || this.#keyspace.hasGarbage) return
    const {memory} = this.#keyspace
    const {usedBytes, pageBytes: total} = memory.stats()
    const isWorthIt = total - usedBytes > Math.max(UNUSED_BYTES_MIN, total * UNUSED_SHARE)
    if (isWorthIt) {
      memory.trim(idleTicks)
      const candidates: {page: number; occupancy: number}[] = []
      for (let page = 1; page < memory.pageLimit; page++) {
        if (memory.liveBlocks(page) === 0 || !memory.isNodePage(page)) continue
        const occupancy = memory.occupancy(page)
        if (occupancy < OCCUPANCY_MAX && this.#fitsBeside(page)) candidates.push({page, occupancy})
      }
      candidates.sort((a, b) => b.occupancy - a.occupancy)
      this.#queue = candidates.map((candidate) => candidate.page)
    }
    this.#compacts = memory.canCompact
  }

  /** Moves about `budget` nodes. Returns the remaining budget. */
  work(budget: number): number {
    let left = budget
    while (left > 0 && this.isBusy) {
      if (this.#page >= 0) left = this.#evacuate(left)
      else if (this.#queue.length > 0) {
        this.#begin(this.#queue.pop()!)
        left--
      } else {
        this.#compacts = this.#keyspace.memory.compactExtents()
        if (this.#compacts) this.movedPages++
        left -= PAGE_COST
      }
    }
    return Math.max(left, 0)
  }

  /**
   * True if the page's nodes fit into the other pages of its class. Otherwise emptying it would only fill a new page.
   */
  #fitsBeside(page: number): boolean {
    const {memory} = this.#keyspace
    return memory.roomBeside(page) >= memory.liveBlocks(page)
  }

  #begin(page: number): void {
    const {memory} = this.#keyspace
    if (memory.liveBlocks(page) === 0 || !memory.isNodePage(page) || !this.#fitsBeside(page)) return
    memory.beginEvacuation(page)
    this.#page = page
    this.#granule = 0
  }

  #evacuate(budget: number): number {
    const {memory} = this.#keyspace
    const page = this.#page
    let left = budget
    const step = this.#isEvacuating(page) ? memory.blockGranules(page) : 1
    const end = memory.freshGranule(page)
    while (left > 0 && this.#isEvacuating(page) && this.#granule + step <= end) {
      const node = (page << PAGE_SHIFT) | this.#granule
      this.#granule += step
      left--
      if (nodeFlags(memory, node) !== 0) this.#move(node)
    }
    if (left > 0) {
      memory.endEvacuation()
      this.#page = -1
      this.#compacts = true
    }
    return left
  }

  /** False once defrag or deletes have emptied the page. The page is then freed, and its number may be reused. */
  #isEvacuating(page: number): boolean {
    return this.#keyspace.memory.evacuatingPage === page
  }

  /** Copies a node to another page and updates the links to it. A node that is waiting to be freed is not moved. */
  #move(node: number): void {
    const {memory, dict, wheel} = this.#keyspace
    const table = this.#tableOf(node)
    if (table === 0) return
    const capacity = memory.capacity(node)
    const fresh = memory.alloc(capacity, memory.kindOf(node >>> PAGE_SHIFT))
    // The compressor may be halfway through the old page.
    if (memory.isPlainPage(fresh >>> PAGE_SHIFT)) memory.isDirty[fresh >>> PAGE_SHIFT] = 1
    const from = (node & ((1 << PAGE_SHIFT) - 1)) << 3
    const to = (fresh & ((1 << PAGE_SHIFT) - 1)) << 3
    memory.bytes[node >>> PAGE_SHIFT]!.copy(memory.bytes[fresh >>> PAGE_SHIFT]!, to, from, from + capacity)
    dict.replace(table, node, fresh)
    const flags = nodeFlags(memory, fresh)
    if ((flags & FLAG_EXPIRES) !== 0) wheel.relink(node, fresh)
    if ((flags & FLAG_LARGE) !== 0) this.#keyspace.types.of(fresh).parts!.moved(fresh)
    if (typeOf(memory, fresh) === TYPE_PART) {
      const owner = dict.owner(table)
      this.#keyspace.types.of(owner).parts!.partMoved?.(owner, fresh)
    }
    memory.free(node)
    this.movedNodes++
  }

  /** Returns the table that the node is in, or 0 if the node is unreachable and waiting to be freed. */
  #tableOf(node: number): number {
    const keyspace = this.#keyspace
    const {memory} = keyspace
    if (typeOf(memory, node) !== TYPE_PART) {
      const bucket = keyspace.bucketOf(node)
      return keyspace.isReachable(bucket, node) ? keyspace.table(bucket) : 0
    }
    const table = ownerOf(memory, node)
    if (keyspace.dict.owner(table) === 0) return 0
    const hash = keyspace.hashOf(node)
    const found = keyspace.dict.find(
      table,
      hash,
      pageBytes(memory, node),
      keyOffset(memory, node),
      keyLength(memory, node),
    )
    return found === node ? table : 0
  }
}
