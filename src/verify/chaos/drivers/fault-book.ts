/**
 * Tracks the faults of a run. They begin one after another, and each ends after its time, or all end at once with
 * `heal`. A driver says how a fault begins and ends, and this file records, times and awaits it.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import type {FaultKind, FaultRecord} from '../driver.ts'

/** Resolves after so many ms, or at once when all faults are to end. */
export type Wait = (ms: number) => Promise<void>

/** A fault that a driver is ready to do. */
export interface FaultPlan {
  /** Names. */
  readonly places: readonly string[]
  /** For people. */
  readonly note: string
  /** It begins only when no other fault is on, and no other begins before it has ended. */
  readonly isAlone?: boolean
  /** When it returns, or resolves, the fault is on. */
  begin(): Promise<void> | void
  /** Leaves it on for its time and undoes it. What it throws becomes the record's error. */
  finish(wait: Wait): Promise<void>
}

export class FaultBook {
  readonly records: FaultRecord[] = []
  readonly #now: () => number
  readonly #underWay = new Set<Promise<void>>()
  #healing = new AbortController()
  /** One that must be alone is under way. */
  #isReserved = false
  /** Faults begin one after the other, so that none changes what another was judged by. */
  #turn: Promise<unknown> = Promise.resolve()

  /** `now`: monotonic ms since the run began. */
  constructor(now: () => number) {
    this.#now = now
  }

  /** Ends are being waited for, and none may begin. */
  get #isHealing(): boolean {
    return this.#healing.signal.aborted
  }

  /**
   * Begins what `planner` gives when it is its turn; null: it gives nothing, the fault may not begin now, or all are to
   * end. Errors: those of `planner`.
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

  /** Resolves when it has begun. Never rejects: what went wrong is in the record. */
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

  /** Cuts all waits short, for good. */
  close(): void {
    this.#healing.abort()
  }

  readonly #wait: Wait = async (ms) => {
    await sleep(ms, undefined, {signal: this.#healing.signal}).catch(() => undefined)
  }

  #ended(record: FaultRecord, error?: unknown): FaultRecord {
    record.endedMs = this.#now()
    // While there is one that must be alone no other ends: all had ended before it began.
    this.#isReserved = false
    if (error !== undefined) record.error = error instanceof Error ? error.message : 'it failed'
    return record
  }
}
