/**
 * Decides when a run ends: after its time is up and each kind of fault has fired. That takes longer on a slow or busy
 * machine.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import type {Clock} from '../../workload/types.ts'
import type {Nemesis} from './nemesis.ts'

/** The most that a run continues beyond its planned duration. */
const OVERTIME_MS = 60_000
const POLL_MS = 250

export interface Overtime {
  readonly clock: Clock
  readonly durationMs: number
  /** Limits the overtime further, if it is less than OVERTIME_MS. */
  readonly maxMs: number
  /** Resolves to the reason if the run must end early. */
  readonly halt: Promise<string>
  readonly event: (text: string) => void
}

/** Resolves to 'over', or to why it was halted. */
export async function untilOver(
  nemesis: Pick<Nemesis, 'missing'>,
  {clock, durationMs, maxMs, halt, event}: Overtime,
): Promise<string> {
  const untilMs = clock.now() + durationMs
  let isLate = false
  for (;;) {
    const leftMs = untilMs - clock.now()
    const {missing} = nemesis
    if (leftMs <= 0 && (missing.length === 0 || leftMs < -Math.min(OVERTIME_MS, maxMs))) return 'over'
    if (leftMs <= 0 && !isLate) event(`time is up, but the run waits for these faults: ${missing.join(', ')}`)
    isLate = leftMs <= 0
    const why = await Promise.race([halt, sleep(isLate ? POLL_MS : Math.min(leftMs, POLL_MS), null)])
    if (why !== null) return why
  }
}
