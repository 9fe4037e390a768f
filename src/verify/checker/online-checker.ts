/**
 * Checks a history while it happens. Each operation goes to the checker for its rule, which keeps only what may still
 * matter for each key. Memory use depends on the number of keys, open operations and unknown writes (which may show up
 * at any later time), not on the length of the run.
 *
 * Operations may arrive in any order, and only the floor says what can no longer arrive. Every violation is found by
 * the time the floor has passed it.
 */
import {assert} from '../../base/assert.ts'
import {CellChecker} from './online-cells.ts'
import {CounterChecker} from './online-counters.ts'
import {PairChecker} from './online-pairs.ts'
import {QueueChecker} from './online-queues.ts'
import {RegisterChecker} from './online-registers.ts'
import {StreamChecker} from './online-streams.ts'
import {NO_TOTALS} from './totals.ts'
import type {CheckerTotals, Finding, HistorySink, Operation, Rule} from './history.ts'
import type {RuleChecker} from './trail.ts'

/** The checker keeps this many findings, and only counts the rest. */
export const CHECKER_FINDINGS_MAX = 1_000
/** The checker sweeps all keys, including idle ones, whenever the floor has risen by this many stamps. */
export const CHECKER_SWEEP_STAMPS = 2_048

export class OnlineChecker implements HistorySink {
  readonly #findings: Finding[] = []
  readonly #cells: CellChecker
  readonly #queues: QueueChecker
  readonly #rules: Readonly<Record<Rule, RuleChecker>>
  readonly #operations: Record<Rule, number> = {...NO_TOTALS.operations}
  #ok = 0
  #failed = 0
  #unknown = 0
  #reads = 0
  #findingCount = 0
  #floor = 0
  #swept = 0

  /** `waysMax` limits the search of a cell. A key that needs more ways counts as undecided. */
  constructor(waysMax?: number) {
    const report = (finding: Finding): void => {
      this.#findingCount++
      if (this.#findings.length < CHECKER_FINDINGS_MAX) this.#findings.push(finding)
    }
    this.#cells = new CellChecker(report, waysMax)
    this.#queues = new QueueChecker(report)
    this.#rules = {
      register: new RegisterChecker('register', report),
      ledger: new RegisterChecker('ledger', report),
      cell: this.#cells,
      counter: new CounterChecker(report),
      pair: new PairChecker(report),
      queue: this.#queues,
      stream: new StreamChecker(report),
    }
  }

  /** The first `CHECKER_FINDINGS_MAX`; at most one for each key. */
  get findings(): readonly Finding[] {
    return this.#findings
  }

  get totals(): CheckerTotals {
    return {
      operations: {...this.#operations},
      ok: this.#ok,
      failed: this.#failed,
      unknown: this.#unknown,
      reads: this.#reads,
      undecided: this.#cells.undecided,
      findings: this.#findingCount,
      jobs: {...this.#queues.counts},
    }
  }

  /**
   * The number of items that the checker holds. It grows with the keys and unknown writes, not with the length of the
   * run. Computing it scans all keys.
   */
  get held(): number {
    return Object.values(this.#rules).reduce((sum, {held}) => sum + held, 0)
  }

  /** The operation must not start before the floor, because the history that could contradict it may be forgotten. */
  take(operation: Operation): void {
    assert(operation.start >= this.#floor, `${operation.kind} of ${operation.key} starts before the floor`)
    this.#rules[operation.rule].take(operation)
    // An expiry is not a client's operation, so it is not counted.
    if (operation.kind === 'expire') return
    this.#operations[operation.rule]++
    if (operation.hasFailed) this.#failed++
    else if (operation.end === Infinity) this.#unknown++
    else {
      this.#ok++
      if (operation.kind === 'read') this.#reads++
    }
  }

  advance(floor: number): void {
    this.#floor = Math.max(this.#floor, floor)
    if (this.#floor - this.#swept >= CHECKER_SWEEP_STAMPS) this.#sweep()
  }

  /** Ends the history, and decides everything that is left. */
  finish(): void {
    this.#floor = Infinity
    this.#sweep()
  }

  #sweep(): void {
    this.#swept = this.#floor
    for (const checker of Object.values(this.#rules)) checker.sweep(this.#floor)
  }
}
