/**
 * A run has more busy threads than a small machine has cores. The tester's thread gets the highest priority, because it
 * carries all traffic between the processes, and one request passes through it eight times or more. Next come the
 * threads that answer clients and renew leases. Last come the four threads on which each process compiles its hot code.
 */
import {readFileSync, readdirSync, writeFileSync} from 'node:fs'
import {setPriority} from 'node:os'
import {setFlagsFromString} from 'node:v8'

const THREADS = '/proc/self/task'
const LOADED_MS = 1_000
const SERVER_NICE = 5
const COMPILER_NICE = 12
/** Linux lets users without privileges change the priority of only one session in this time. */
const SESSION_RETRY_MS = 100

/** Call this in a node or proxy that the tester has started. Each of them runs in a session of its own. */
export function yieldToTester(): void {
  demoteThreads(SERVER_NICE)
  demoteSession()
  // Most processes of a run live for less than a minute, in which V8's most thorough compiler costs more than it saves.
  // A changed flag makes V8 reject its cached code, so the change waits until the program has loaded.
  setTimeout(() => setFlagsFromString('--no-turbofan'), LOADED_MS).unref()
}

/** Lowers the priority of V8's background threads in this process. `others` is a nice value for its other threads. */
export function demoteThreads(others?: number): void {
  try {
    for (const id of readdirSync(THREADS)) {
      const nice = readFileSync(`${THREADS}/${id}/comm`, 'latin1').startsWith('V8Worker') ? COMPILER_NICE : others
      if (nice !== undefined) setPriority(Number(id), nice)
    }
  } catch {
    // The system is not Linux, or the process already has a lower priority.
  }
}

/** With autogroups, Linux divides the CPU between sessions first. A thread's priority counts only in its session. */
function demoteSession(): void {
  try {
    // Leave a shared session alone: its other processes would keep the low priority after this one has ended.
    const [, , , session] = readFileSync('/proc/self/stat', 'latin1').split(') ').at(-1)!.split(' ')
    if (Number(session) === process.pid) writeFileSync('/proc/self/autogroup', String(SERVER_NICE))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') setTimeout(demoteSession, SESSION_RETRY_MS).unref()
  }
}
