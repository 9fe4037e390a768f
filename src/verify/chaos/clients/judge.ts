/**
 * Where the history goes while the tester works: a checker on a thread of its own (checker-client.ts), or, in tests,
 * one in this thread.
 */
import type {CheckerTotals, Finding, HistorySink} from '../../checker/history.ts'

export interface JudgeEvents {
  /** Called when the history shows a wrong reply. */
  onFinding(finding: Finding): void
  /** The checker died: nothing is checked from here on. */
  onFailure(error: Error): void
}

export interface Judge extends HistorySink {
  /** The totals of the operations checked so far. */
  readonly totals: CheckerTotals
  /** The number of operations that were taken and are not checked yet. */
  readonly behind: number
  /** Judges what is left. Rejects if the checker died. */
  finish(): Promise<{readonly totals: CheckerTotals; readonly findings: readonly Finding[]}>
}
