/** The status of a run in progress, for the screen. */
import type {CheckerTotals} from '../../checker/history.ts'
import type {FaultKind, FaultRecord, Place} from '../driver.ts'
import type {Sample} from '../run-record.ts'

export type Phase = 'starting' | 'loading' | 'running' | 'healing' | 'checking' | 'over'

export interface Status {
  readonly phase: Phase
  readonly nowMs: number
  /** When the phase began. */
  readonly phaseBeganMs: number
  /** The kinds of fault that have not taken place outside a stall yet. The run waits for them when its time is up. */
  readonly missingFaults: readonly FaultKind[]
  /** How long the clients have worked, and how long they are planned to work. */
  readonly workedMs: number
  readonly durationMs: number
  readonly places: readonly Place[]
  readonly faults: readonly FaultRecord[]
  readonly last: Sample | undefined
  readonly totals: CheckerTotals
  readonly backlog: number
  readonly memoryMb: number
}
