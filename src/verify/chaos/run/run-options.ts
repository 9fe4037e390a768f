/** The options of a run (run.ts). */
import type {Clock} from '../../workload/types.ts'
import type {Workload} from '../../workload/workload.ts'
import type {Judge, JudgeEvents} from '../clients/judge.ts'
import type {Driver} from '../driver.ts'
import type {Events} from '../events.ts'
import type {Check, RunRecord} from '../run-record.ts'
import type {Settings} from '../settings.ts'
import type {Sitting} from '../sittings/sitting.ts'

export interface RunOptions {
  readonly driver: Driver
  /** Starts the checker; called once. */
  readonly makeJudge: (events: JudgeEvents) => Judge
  readonly settings: Settings
  readonly clock: Clock
  readonly events: Events
  /** Ctrl-C. */
  readonly signal: AbortSignal
  /** Where the cluster's files are: the run ends before the disk is full. */
  readonly folder?: string
  /** Fills the nodes before the first fault, and says at the end whether they kept their memory limits. */
  readonly memory?: {fill(): Promise<void>; finish(): Promise<Check>}
  /** Further final checks. They run while the cluster is up, healed and without clients, and may stop nodes. */
  readonly checks?: (workload: Workload) => Promise<readonly Check[]>
  /** Runs after the faults, while clients work. The function that it returns runs after they have stopped. */
  readonly backUp?: (workload: Workload) => Promise<() => Promise<Check>>
  /** Undefined if the run cannot be paused. */
  readonly sitting?: Omit<Sitting, 'save'> | undefined
  /** How long a step may take; for tests. */
  readonly patienceMs?: number
  readonly about: Pick<RunRecord, 'kvVersion' | 'machine' | 'command' | 'startedAt'>
}
