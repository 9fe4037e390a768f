/**
 * Tracks the faults of a run. They begin one after another, and each ends after its time, or all end at once with
 * `heal`. A driver says how a fault begins and ends, and this file records, times and awaits it.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import type {FaultKind, FaultRecord} from '../driver.ts'

/** Resolves after `ms`, or at once when all faults must end. */
export type Wait = (ms: number) => Promise<void>

/** A fault that a driver is ready to inject. */
export interface FaultPlan {
  /** The names of the affected places. */
  readonly places: readonly string[]
  /** A description for the report. */
  readonly note: string
  /** The fault begins only when no other is active, and no other begins until it has ended. */
  readonly isAlone?: boolean
  /** Starts the fault, which is active once this returns or resolves. */
  begin(): Promise<void> | void
  /** Waits for the fault's duration, and undoes the fault. An exception becomes the record's error. */
  finish(wait: Wait): Promise<void>
}

export class FaultBook {
  readonly records: FaultRecord[] = []
  readonly #now: () => number
  readonly #underWay = new Set<Promise<void>>()
  #healing = new AbortController()
  /** True while a fault with `isAlone` is active. */
  #isReserved = false
  /** Faults begin one at a time, so that none invalidates the facts on which another was planned. */
  #turn: Promise<unknown> = Promise.resolve()

  /** `now`: monotonic ms since the run began. */
  constructor(now: () => number) {
    this.#now = now
  }

  /** True while all faults are being ended. No fault may begin meanwhile. */
  get #isHealing(): boolean {
    return this.#healing.signal.aborted
  }

  /**
   * Waits for earlier attempts, then plans a fault and begins it. Resolves to null if the planner returns no plan, the
   * fault may not begin now, or all faults are being ended. Errors: those of `planner`.
   */
  attempt(kind: FaultKind, planner: () => Promise<FaultPlan | null>): Promise<FaultRecord | null> {
    const turn = this.#turn.then(async () => {
      // A cluster can look calm while a fault is on: buckets move, or a node has left and is yet to be replaced.
      const hasOthers = this.#underWay.size > 0
      const plan = this.#isHealing || this.#isReserved ? null : await planner()
      if (!plan || this.#isHealing || (plan.isAlone && hasOthers)) return null
      return this.begin(kind, plan)
    })
    this.#turn = turn.catch(() => undefined)
    return turn
  }

  /** Resolves when the fault has begun. Never rejects: an error goes into the record. */
  async begin(kind: FaultKind, plan: FaultPlan): Promise<FaultRecord> {
    const {places, note} = plan
    const record: FaultRecord = {kind, places, note, beganMs: this.#now(), endedMs: null, error: ''}
    this.records.push(record)
    this.#isReserved = plan.isAlone ?? false
    try {
      await plan.begin()
    } catch (error) {
      return this.#ended(record, error)
    }
    const ending = plan.finish(this.#wait).then(
      () => void this.#ended(record),
      (error: unknown) => void this.#ended(record, error),
    )
    this.#underWay.add(ending)
    void ending.then(() => this.#underWay.delete(ending))
    return record
  }

  /** Cuts all waits short, and resolves when every fault has ended. New ones may begin then. */
  async heal(): Promise<void> {
    await this.#turn
    this.#healing.abort()
    while (this.#underWay.size > 0) await Promise.all(this.#underWay)
    this.#healing = new AbortController()
  }

  /** Cuts all current and future waits short. */
  close(): void {
    this.#healing.abort()
  }

  readonly #wait: Wait = async (ms) => {
    await sleep(ms, undefined, {signal: this.#healing.signal}).catch(() => undefined)
  }

  #ended(record: FaultRecord, error?: unknown): FaultRecord {
    record.endedMs = this.#now()
    // If a fault with `isAlone` is active, it is the one that ends here, because all others ended before it began.
    this.#isReserved = false
    if (error !== undefined) record.error = error instanceof Error ? error.message : 'it failed'
    return record
  }
}
