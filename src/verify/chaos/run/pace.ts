/**
 * Slows the clients down while the machine has other work: nodes start, buckets are copied, or a process has just been
 * stalled. A rate that the user has typed is kept.
 */
import type {Driver} from '../driver.ts'
import type {Settings} from '../settings.ts'

/** While the clients are slowed down, they do one operation in so many. */
const SLOW_ONE_IN = 4
/** The cluster has to catch up after a stall, so the clients stay slow for this long. */
const AFTER_STALL_MS = 2_000

export class Pace {
  /** The number of operations that the clients were asked for so far. */
  askedCount = 0
  readonly #driver: Pick<Driver, 'moments' | 'stalls' | 'isResting'>
  readonly #settings: Pick<Settings, 'rate' | 'slowsDown'>
  readonly #now: () => number
  #turn = 0
  #countedMs: number | null = null

  constructor(
    driver: Pick<Driver, 'moments' | 'stalls' | 'isResting'>,
    settings: Pick<Settings, 'rate' | 'slowsDown'>,
    now: () => number,
  ) {
    this.#driver = driver
    this.#settings = settings
    this.#now = now
  }

  /** True if a client must leave out the operation that is due. */
  skipsTurn(): boolean {
    return this.#driver.isResting === true || (this.#isSlow && ++this.#turn % SLOW_ONE_IN !== 0)
  }

  /** Adds the time since the last call to `askedCount`. Call this about once a second while the clients work. */
  count(): void {
    const nowMs = this.#now()
    const share = this.#driver.isResting ? 0 : this.#isSlow ? 1 / SLOW_ONE_IN : 1
    this.askedCount += (share * this.#settings.rate * (nowMs - (this.#countedMs ?? nowMs))) / 1000
    this.#countedMs = nowMs
  }

  get #isSlow(): boolean {
    const {moments, stalls} = this.#driver
    const moment = moments?.at(-1)
    if (!this.#settings.slowsDown || moment === undefined) return false
    const stalledMs = stalls?.periods.at(-1)?.endedMs ?? -Infinity
    return moment.starting.length + moment.receivers.length > 0 || this.#now() - stalledMs < AFTER_STALL_MS
  }
}
