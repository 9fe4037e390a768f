/** Reads from Linux how a process's main thread spends its time. */
import {readFileSync} from 'node:fs'

export interface ThreadTimes {
  /** On a processor. */
  readonly ranMs: number
  /** Ready to run, and waiting for a processor. */
  readonly waitedMs: number
}

/** Returns null if the process has ended, or the system is not Linux. */
export function threadTimes(pid: number): ThreadTimes | null {
  try {
    const [ranNs, waitedNs] = readFileSync(`/proc/${pid}/schedstat`, 'latin1').split(' ')
    return {ranMs: Number(ranNs) / 1e6, waitedMs: Number(waitedNs) / 1e6}
  } catch {
    return null
  }
}

/** False if the thread runs, or waits for a processor. Null as for `threadTimes`. */
export function isAsleep(pid: number): boolean | null {
  try {
    return !readFileSync(`/proc/${pid}/stat`, 'latin1').includes(') R ')
  } catch {
    return null
  }
}
