/**
 * Triggers a garbage collection when enough buffers have been released. Only a collection frees them, and V8 waits
 * with one until the heap and all buffers, the keyspace included, have grown several times over. The collection runs in
 * steps, since `gc()` would stop the node for 40 ms and more.
 */
import {getHeapStatistics} from 'node:v8'
import {RECEIPT_REPLY_MS} from '../../constants.ts'
import {collectInSteps} from '../../threads/collect.ts'
import type {Memory} from '../../core/storage/keyspace/memory.ts'

const DROPPED_BYTES_MIN = 32 * 1024 * 1024
/** The shortest time between two forced collections. */
const INTERVAL_MS = 2000
/**
 * The last collection in a burst finds the burst's requests still alive, and an idle node allocates too little to cause
 * another. So two more follow after these pauses. By the second, the replies in the burst's receipts have been
 * discarded too.
 */
const FOLLOW_UP_MS = [30_000, RECEIPT_REPLY_MS]

/** A part of the node that releases buffers, and counts their bytes. */
export interface Dropper {
  readonly droppedBytes: number
  /** Returns the count, and resets it to zero. */
  takeDroppedBytes(): number
}

/**
 * Estimates the garbage that no other `Dropper` counts, as the growth of non-keyspace memory since its lowest point.
 */
export class HeapGrowth implements Dropper {
  readonly #keyspace: Memory
  #lowestBytes = Infinity

  constructor(keyspace: Memory) {
    this.#keyspace = keyspace
  }

  get droppedBytes(): number {
    const heap = getHeapStatistics()
    const bytes = heap.used_heap_size + heap.external_memory - this.#keyspace.stats().extentBytes
    this.#lowestBytes = Math.min(this.#lowestBytes, bytes)
    return bytes - this.#lowestBytes
  }

  takeDroppedBytes(): number {
    const bytes = this.droppedBytes
    this.#lowestBytes = Infinity
    return bytes
  }
}

export class Collector {
  readonly #droppers: readonly Dropper[]
  readonly #collect: () => void
  #lastAt = 0
  #followUps = FOLLOW_UP_MS.length

  constructor(droppers: readonly Dropper[], collect = collectInSteps) {
    this.#droppers = droppers
    this.#collect = collect
  }

  /** Starts a collection if enough bytes were released, or a follow-up is due. `now` is in ms. */
  tick(now: number): void {
    let bytes = 0
    for (const dropper of this.#droppers) bytes += dropper.droppedBytes
    const hasGrown = bytes >= DROPPED_BYTES_MIN
    if (now - this.#lastAt < (hasGrown ? INTERVAL_MS : (FOLLOW_UP_MS[this.#followUps] ?? Infinity))) return
    this.#followUps = hasGrown ? 0 : this.#followUps + 1
    this.#lastAt = now
    for (const dropper of this.#droppers) dropper.takeDroppedBytes()
    this.#collect()
  }
}
