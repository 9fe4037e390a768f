/** Fills a bypass (seal-bypass.ts) from the write queue while a seal is written, and deletes it afterwards. */
import type {FolderLock} from '../../disk/folder-lock.ts'
import type {BypassedEntry, SealBypass} from './seal-bypass.ts'

export interface NumberedEntry extends BypassedEntry {
  /** The number of the last append up to and including this entry. */
  readonly number: number
}

interface Queue {
  readonly lock: FolderLock
  /** The entries that wait behind the seal, without the first `skipped`. Null if no more can come. */
  readonly waiting: (skipped: number) => readonly NumberedEntry[] | null
  readonly onWritten: () => void
}

export class Bypassing {
  /** The number of the last append that is in a bypass. */
  written = 0
  readonly #queue: Queue
  /** The bypass of the last seal, until the next segment has its entries. */
  #bypass: SealBypass | null = null
  #dropping: Promise<void> = Promise.resolve()
  #isSealing = false
  #wake: (() => void) | null = null

  constructor(queue: Queue) {
    this.#queue = queue
  }

  /** Runs `seal`, and meanwhile writes the entries behind it to the bypass, if there is one. */
  async during(bypass: SealBypass | undefined, seal: () => Promise<void>): Promise<void> {
    await this.drop()
    if (!bypass) return seal()
    this.#isSealing = true
    // If the bypass fails, its entries only wait longer. The seal finds out whether the disk has failed.
    const filling = this.#fill(bypass).catch(() => undefined)
    try {
      await seal()
    } finally {
      this.#isSealing = false
      this.wake()
      await filling
      await bypass.close()
    }
  }

  /** Call this when an entry has been queued. */
  wake(): void {
    this.#wake?.()
  }

  /** Resolves when there is no bypass file. */
  drop(): Promise<void> {
    if (this.#bypass !== null) this.#dropping = this.#bypass.remove()
    this.#bypass = null
    return this.#dropping
  }

  async #fill(bypass: SealBypass): Promise<void> {
    const {lock, waiting, onWritten} = this.#queue
    for (let count = 0; this.#isSealing;) {
      const entries = waiting(count)
      if (entries === null) return
      if (entries.length === 0) {
        await new Promise<void>((resolve) => (this.#wake = resolve))
        this.#wake = null
        continue
      }
      this.#bypass = bypass
      await lock.confirm()
      await bypass.append(entries)
      count += entries.length
      this.written = entries.at(-1)!.number
      onWritten()
    }
  }
}
