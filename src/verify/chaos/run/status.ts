/** What a run shows about itself while it goes on. */
import type {CheckerTotals} from '../../checker/history.ts'
import type {FaultRecord, Place} from '../driver.ts'
import type {Sample} from '../run-record.ts'

export type Phase = 'starting' | 'loading' | 'running' | 'healing' | 'checking' | 'over'

export interface Status {
  readonly phase: Phase
  readonly nowMs: number
  /** Since clients began to work, and how long they are to. */
  readonly workedMs: number
  readonly durationMs: number
  readonly places: readonly Place[]
  readonly faults: readonly FaultRecord[]
  readonly last: Sample | undefined
  readonly totals: CheckerTotals
  readonly backlog: number
  readonly memoryMb: number
}
