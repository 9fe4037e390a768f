/**
 * Schedules the faults. First each kind fires once, in the given order. After that they fire in random order, each once
 * before any repeats. A fault that the budget does not allow yet is retried. Sometimes two start at once, and faults
 * last longer than the interval between them, so they overlap in unplanned combinations.
 *
 * A fault that destroys a node's memory needs a calm cluster. So while some kind has not fired yet, the others do not
 * repeat. That wait is limited, because the kind may be impossible. Near the end of the run, faults fire faster.
 */
import type {Prng} from '../../../base/prng.ts'
import type {Clock} from '../../workload/types.ts'
import {isProof, type Driver, type FaultKind, type FaultRecord} from '../driver.ts'

/** One time in so many two faults begin at once. */
const TWO_AT_ONCE = 4
/** The delay before a fault that was not allowed is tried again. */
const RETRY_MS = 1_000
/**
 * Faults do not repeat for this long while some kind has not fired yet. The same wait applies at the end of the run.
 */
const CALM_MS = 20_000

export interface NemesisOptions {
  readonly driver: Driver
  readonly kinds: readonly FaultKind[]
  readonly clock: Clock
  readonly random: Prng
  /** Ms between two faults, on average. */
  readonly everyMs: number
  /** When the run ends. */
  readonly untilMs: number
  event(text: string): void
}

export class Nemesis {
  readonly #o: NemesisOptions
  /** The kinds that remain in this round, in order. Kinds that have never fired come before them. */
  #line: FaultKind[] = []
  /** The last time that some kind fired for the first time, or else the start of the run. */
  #newsMs: number
  readonly #fired: FaultRecord[] = []
  #isStopped = false
  #busy: Promise<void> = Promise.resolve()

  constructor(options: NemesisOptions) {
    this.#o = options
    this.#newsMs = options.clock.now()
  }

  /**
   * The kinds that have not fired yet, or only failed or fell into a stall. An active fault counts as fired, because a
   * failure shows only at its end.
   */
  get missing(): readonly FaultKind[] {
    return this.#o.kinds.filter((kind) => !this.#fired.some((fault) => fault.kind === kind && isProof(fault)))
  }

  start(): void {
    if (this.#o.kinds.length > 0) this.#wait(Math.min(this.#o.everyMs / 2, this.#pause()))
  }

  /** Starts no more faults. Resolves when a fault that is just starting has begun. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#busy
  }

  #wait(ms: number): void {
    this.#o.clock.after(ms, () => {
      if (this.#isStopped) return
      this.#busy = this.#strike().then((hasFired) => {
        if (!this.#isStopped) this.#wait(hasFired ? this.#pause() : Math.min(RETRY_MS, this.#pause()))
      })
    })
  }

  /**
   * The time until the next fault: 0.5 to 1.5 times `everyMs`, but short enough that the missing kinds fit into the
   * run.
   */
  #pause(): number {
    const {everyMs, random, clock, untilMs} = this.#o
    const missing = this.missing.length
    const roomMs = missing === 0 ? Infinity : (untilMs - clock.now()) / (2 * missing)
    return Math.max(RETRY_MS, Math.min(everyMs * (0.5 + random.next32() / 2 ** 32), roomMs))
  }

  /** Injects one fault, or sometimes two. Resolves to whether any fired. */
  async #strike(): Promise<boolean> {
    const hasFired = await this.#one()
    if (hasFired && !this.#isStopped && this.#o.random.below(TWO_AT_ONCE) === 0) await this.#one()
    return hasFired
  }

  /** Injects the first kind in line that is allowed now. */
  async #one(): Promise<boolean> {
    const {missing} = this
    for (const kind of this.#mustWait(missing) ? missing : new Set([...missing, ...this.#nextInLine()])) {
      if (this.#isStopped) return false
      if (!(await this.#inject(kind))) continue
      if (missing.includes(kind)) this.#newsMs = this.#o.clock.now()
      this.#line = this.#line.filter((other) => other !== kind)
      return true
    }
    return false
  }

  /** True if only the missing kinds may fire now. */
  #mustWait(missing: readonly FaultKind[]): boolean {
    const {clock, untilMs} = this.#o
    return missing.length > 0 && Math.min(clock.now() - this.#newsMs, untilMs - clock.now()) < CALM_MS
  }

  /** The rest of this round, followed by a new round, because the remaining kinds may be impossible now. */
  #nextInLine(): readonly FaultKind[] {
    const next = this.#shuffle(this.#o.kinds)
    if (this.#line.length === 0) this.#line = next
    return [...this.#line, ...next]
  }

  async #inject(kind: FaultKind): Promise<boolean> {
    const {driver, random} = this.#o
    try {
      const record = await driver.inject(kind, random)
      if (record === null) return false
      this.#o.event(`${kind}: ${record.note === '' ? record.places.join(', ') : record.note}`)
      this.#fired.push(record)
      return true
    } catch (error) {
      this.#o.event(`${kind} could not be injected: ${(error as Error).message}`)
      return false
    }
  }

  #shuffle(kinds: readonly FaultKind[]): FaultKind[] {
    const left = [...kinds]
    const line: FaultKind[] = []
    while (left.length > 0) line.push(...left.splice(this.#o.random.below(left.length), 1))
    return line
  }
}
