/**
 * A run has more processes than a small machine has cores, and each new process compiles its hot code on four threads.
 * These would take most of the processor time from the threads that answer clients and renew leases.
 */
import {readFileSync, readdirSync} from 'node:fs'
import {setPriority} from 'node:os'

const THREADS = '/proc/self/task'
const NICE = 12

/** Lowers the priority of V8's background threads in this process. */
export function demoteCompilerThreads(): void {
  try {
    for (const id of readdirSync(THREADS))
      if (readFileSync(`${THREADS}/${id}/comm`, 'latin1').startsWith('V8Worker')) setPriority(Number(id), NICE)
  } catch {
    // The system is not Linux, or the process already has a lower priority.
  }
}
