/**
 * Limits the keys and bytes that a replay has in flight, and its rate. The first failure ends it: work in flight is
 * awaited, and nothing new starts.
 */
import {setTimeout as sleep} from 'node:timers/promises'

/** The most keys that a replay has in flight. */
const REPLAY_KEYS_MAX = 2_000
/** The most bytes of keys and values in flight. A larger key is sent alone. */
const REPLAY_BYTES_MAX = 32 * 1024 * 1024
/** Being ahead of the pace by less than this is not worth a timer. */
const PACE_SLACK_MS = 5

export class ReplayWindow {
  readonly #rate: number
  readonly #startMs = performance.now()
  #begun = 0
  #keys = 0
  #bytes = 0
  #failure: {readonly error: unknown} | null = null
  #wake: (() => void) | null = null

  /** `rate`: keys/s; 0 = as fast as it goes. */
  constructor(rate: number) {
    this.#rate = rate
  }

  /** True if work has failed, or a limit is reached. `admit` must then be awaited before the next `begin`. */
  isClosed(bytes: number): boolean {
    return this.#failure !== null || this.#isFull(bytes) || this.#aheadMs() > PACE_SLACK_MS
  }

  #isFull(bytes: number): boolean {
    return this.#keys >= REPLAY_KEYS_MAX || (this.#keys > 0 && this.#bytes + bytes > REPLAY_BYTES_MAX)
  }

  /** Resolves when there is room. Errors: the first one of any work. */
  async admit(bytes: number): Promise<void> {
    const ahead = this.#aheadMs()
    if (ahead > PACE_SLACK_MS) await sleep(ahead)
    while (this.#failure === null && this.#isFull(bytes)) await this.#change()
    if (this.#failure !== null) await this.drain()
  }

  /** Tracks work of this size. If it fails, the next `admit` or `drain` throws its error. */
  begin(bytes: number, work: Promise<void>): void {
    this.#begun++
    this.#keys++
    this.#bytes += bytes
    const end = (): void => {
      this.#keys--
      this.#bytes -= bytes
      const wake = this.#wake
      this.#wake = null
      wake?.()
    }
    work.then(end, (error: unknown) => {
      this.#failure ??= {error}
      end()
    })
  }

  /** Resolves when no work is in flight. Errors: the first one of any work. */
  async drain(): Promise<void> {
    while (this.#keys > 0) await this.#change()
    if (this.#failure !== null) throw this.#failure.error
  }

  #change(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve
    })
  }

  #aheadMs(): number {
    if (this.#rate === 0) return 0
    return (this.#begun * 1_000) / this.#rate - (performance.now() - this.#startMs)
  }
}

/**
 * Runs `work` for each item, at most `atOnce` at a time. Even after an error, it settles only when all work has ended.
 */
export async function eachAtMost<T>(
  atOnce: number,
  items: readonly T[],
  work: (item: T) => Promise<void>,
): Promise<void> {
  let next = 0
  const worker = async (): Promise<void> => {
    while (next < items.length) await work(items[next++]!)
  }
  const results = await Promise.allSettled(Array.from({length: Math.min(atOnce, items.length)}, worker))
  for (const result of results) if (result.status === 'rejected') throw result.reason
}
