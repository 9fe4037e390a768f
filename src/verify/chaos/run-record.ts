/** The record of a tester's run. report.json stores it, and report.html displays it. */
import type {CheckerTotals, Finding} from '../checker/history.ts'
import type {FaultKind, FaultRecord} from './driver.ts'
import type {Complaint} from './outages/trouble.ts'

export type Verdict = 'pass' | 'violation' | 'void'

/** One second of the run, as clients saw it. */
export interface Sample {
  /** Monotonic ms since the run began, of its end. */
  readonly atMs: number
  readonly ok: number
  readonly failed: number
  readonly unknown: number
  /** Latency of what was answered; ms; 0 without any. */
  readonly p50Ms: number
  readonly p99Ms: number
  readonly maxMs: number
}

/** Time in which no operation on some key succeeded though one was tried, longer than is usual. */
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
  /** The machine was overloaded, so this is inconclusive and not a violation. */
  readonly isInStall: boolean
  /** The faults, the states of nodes and links, and the bucket's copies around that time. */
  readonly record: readonly string[]
}

/** Something that was looked at besides the answers: at the end, mostly. */
export interface Check {
  /** "every ledger key is read through every node". */
  readonly what: string
  /** `skipped`: there was nothing to check. `missed`: the tester could not check, so the run is inconclusive. */
  readonly result: 'ok' | 'wrong' | 'skipped' | 'missed'
  /** Figures, or what is wrong, or why it was not looked at. */
  readonly detail: string
  /** It is right, but took longer than its target. That is no violation. */
  readonly isSlow?: boolean
  /** Something grows steadily. That is no violation either. */
  readonly isGrowing?: boolean
  /** The earlier sitting that made it, from 1. */
  readonly sitting?: number
}

/** What one process used at one moment. 0: not known. */
export interface Usage {
  readonly name: string
  readonly atMs: number
  readonly memoryMb: number
  readonly diskMb: number
  readonly files: number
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
  /** To run it again. */
  readonly command: string
  readonly startedAt: string
  readonly durationMs: number
  /** Nodes, replicas, clients, keys, rate ...: as they were asked for. */
  readonly settings: Readonly<Record<string, string | number | boolean>>
  /** Kinds of faults for which the run was too short: it says nothing about them. */
  readonly leftOut: readonly FaultKind[]
  readonly totals: CheckerTotals
  readonly samples: readonly Sample[]
  readonly faults: readonly FaultRecord[]
  readonly outages: readonly Outage[]
  readonly checks: readonly Check[]
  readonly findings: readonly Finding[]
  /** Absent for simulated clusters. */
  readonly incidents?: readonly Incident[]
  /** Tester's own resident memory, MB, with the time of each sample, ms. */
  readonly memory: readonly (readonly [number, number])[]
  /** Absent for simulated clusters, as is `sittings`. */
  readonly usage?: readonly Usage[]
  /** When the clients of each sitting began, and for how long they worked. */
  readonly sittings?: readonly {readonly beganMs: number; readonly workedMs: number}[]
  /** Of a paused run: the command that continues it. */
  readonly resume?: string
  /** What was kept of the cluster when an answer was wrong. */
  readonly evidence?: unknown
  /** Events for people: joins, failovers, what the driver said. */
  readonly events: readonly {readonly atMs: number; readonly text: string}[]
}
