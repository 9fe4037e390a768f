/**
 * Triggers a garbage collection when the keyspace and the connections have released enough buffers. Only a collection returns them to the system, and the
 * JavaScript heap is so small and quiet that one may otherwise be far off. The collection runs in steps, since `gc()` would stop the node for 40 ms and more.
 */
import {collectInSteps} from '../../threads/collect.ts'

const DROPPED_BYTES_MIN = 64 * 1024 * 1024
/** No more often than this, ms. */
const INTERVAL_MS = 2000

/** Lets buffers go, and counts their bytes. */
export interface Dropper {
  readonly droppedBytes: number
  /** The count, which begins again. */
  takeDroppedBytes(): number
}

export class Collector {
  readonly #droppers: readonly Dropper[]
  #lastAt = 0

  constructor(droppers: readonly Dropper[]) {
    this.#droppers = droppers
  }

  /** Collects if it is worth it. `now`: ms. */
  tick(now: number): void {
    if (now - this.#lastAt < INTERVAL_MS) return
    let bytes = 0
    for (const dropper of this.#droppers) bytes += dropper.droppedBytes
    if (bytes < DROPPED_BYTES_MIN) return
    this.#lastAt = now
    for (const dropper of this.#droppers) dropper.takeDroppedBytes()
    collectInSteps()
  }
}
