/** Reads a log several times for one rebuild. It reports the share of all passes that is done, and can be aborted. */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {KvError} from '../../errors.ts'
import type {LoggedEntry, LogReader, ReadOptions} from '../types.ts'

const ENTRIES_PER_TURN = 64

export interface Watching {
  /** Aborts the reading with E_INTERRUPTED. */
  readonly signal?: AbortSignal | undefined
  /** Gets the share of the reading that is done, from 0 to 1. */
  readonly onProgress?: ((share: number) => void) | undefined
}

export class LogPasses {
  readonly #log: LogReader
  readonly #count: number
  readonly #watching: Watching
  #begun = 0

  constructor(log: LogReader, count: number, watching: Watching) {
    this.#log = log
    this.#count = count
    this.#watching = watching
  }

  /** Errors: E_INTERRUPTED, those of the reader. */
  async *next(reading: ReadOptions = {}): AsyncGenerator<LoggedEntry> {
    const {signal, onProgress} = this.#watching
    const pass = this.#begun++
    const starts = new Map<number, number>()
    let total = 0
    for (const [segment, bytes] of onProgress ? await this.#log.segmentSizes() : []) {
      if (segment < (reading.from?.segment ?? 0)) continue
      starts.set(segment, total)
      total += bytes
    }
    let entries = 0
    for await (const entry of this.#log.entries(reading)) {
      if (++entries % ENTRIES_PER_TURN === 0) {
        // A running log grows past the sizes that were read.
        const share = Math.min(1, ((starts.get(entry.segment) ?? total) + entry.offset) / total)
        onProgress?.((pass + share) / this.#count)
        await nextTurn()
      }
      if (signal?.aborted)
        throw new KvError('E_INTERRUPTED', 'Interrupted while the log was read; nothing was changed.')
      yield entry
    }
  }
}
