/** The record of a tester's run. report.json stores it, and report.html displays it. */
import type {CheckerTotals, Finding} from '../checker/history.ts'
import type {FaultKind, FaultRecord} from './driver.ts'
import type {Complaint} from './outages/trouble.ts'

export type Verdict = 'pass' | 'violation' | 'void'

/** One second of the run, as clients saw it. */
export interface Sample {
  /** The end of this second, in monotonic ms since the run began. */
  readonly atMs: number
  readonly ok: number
  readonly failed: number
  readonly unknown: number
  /** The latency of successful operations, or 0 if there were none. */
  readonly p50Ms: number
  readonly p99Ms: number
  readonly maxMs: number
}

/** An unusually long period in which clients tried a key and no operation on it succeeded. */
export interface Outage {
  readonly beganMs: number
  readonly endedMs: number
  readonly key: string
  /** Faults that were under way, or had just ended. */
  readonly during: readonly FaultKind[]
  /** How many attempts on the key ended in each way: "unanswered by n2". */
  readonly attempts: Readonly<Record<string, number>>
}

/** A series of troubles of one kind that no fault explains. `text`, `time` and `record` describe the first. */
export interface Incident {
  readonly kind: Complaint['kind']
  readonly text: string
  /** The wall-clock time of `beganMs`, to find the place in the nodes' logs. */
  readonly time: string
  readonly beganMs: number
  endedMs: number
  count: number
  /** A process on the route got no CPU, so this is not a violation. */
  readonly isInStall: boolean
  /** The faults, the states of nodes and links, and the bucket's copies around that time. */
  readonly record: readonly string[]
}

/** A check other than that of the clients' history. Most run at the end. */
export interface Check {
  /** "every ledger key is read through every node". */
  readonly what: string
  /** `skipped`: there was nothing to check. `missed`: the tester could not check, so the run is inconclusive. */
  readonly result: 'ok' | 'wrong' | 'skipped' | 'missed'
  /** Statistics, or the problem that was found, or why the check did not run. */
  readonly detail: string
  /** The check passed, but took longer than its target. That is not a violation. */
  readonly isSlow?: boolean
  /** A process's use of some resource grows steadily. That is not a violation. */
  readonly isGrowing?: boolean
  /** The number of the earlier sitting that ran this check, from 1. */
  readonly sitting?: number
}

/** One process's resource use at one moment. 0 means unknown. */
export interface Usage {
  readonly name: string
  readonly atMs: number
  readonly memoryMb: number
  readonly diskMb: number
  readonly files: number
  /** The share of a core that its main thread has used since the last row. Absent in a process's first row. */
  readonly cpuPercent?: number
}

export interface RunRecord {
  readonly verdict: Verdict
  /** The violations, or why the run is inconclusive. Empty for a pass. */
  readonly reasons: readonly string[]
  readonly kvVersion: string
  readonly system: string
  readonly systemVersion: string
  readonly machine: string
  readonly seed: number
  /** The command line that repeats the run. */
  readonly command: string
  readonly startedAt: string
  readonly durationMs: number
  /** The requested settings: nodes, replicas, clients, keys, rate and so on. */
  readonly settings: Readonly<Record<string, string | number | boolean>>
  /** The kinds of fault that were not tested because the run was too short. */
  readonly leftOut: readonly FaultKind[]
  readonly totals: CheckerTotals
  readonly samples: readonly Sample[]
  readonly faults: readonly FaultRecord[]
  readonly outages: readonly Outage[]
  readonly checks: readonly Check[]
  readonly findings: readonly Finding[]
  /** Absent for simulated clusters. */
  readonly incidents?: readonly Incident[]
  /** Samples of the tester's own resident memory, as [MB, time in ms]. */
  readonly memory: readonly (readonly [number, number])[]
  /** Absent for simulated clusters, as is `sittings`. */
  readonly usage?: readonly Usage[]
  /** When the clients of each sitting began, and for how long they worked. */
  readonly sittings?: readonly {readonly beganMs: number; readonly workedMs: number}[]
  /** The command that continues the run. Present only if the run is paused. */
  readonly resume?: string
  /** The cluster's state, collected after a wrong reply. */
  readonly evidence?: unknown
  /** Events for the report: joins, failovers and the driver's messages. */
  readonly events: readonly {readonly atMs: number; readonly text: string}[]
}
