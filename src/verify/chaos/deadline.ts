/**
 * Bounded waiting for the tester. No node, command or thread may block it forever: each wait has a timeout, after which
 * it reports what it waited for. Pending waits do not keep the process alive after a run. During the run, the checker's
 * thread does.
 */
import {setTimeout as sleep} from 'node:timers/promises'

/** Sleeps between two polls, without keeping the process alive. */
export function pause(ms: number): Promise<void> {
  return sleep(ms, undefined, {ref: false})
}

/** Resolves to true if the step ends within `ms`. A late step is not cancelled. Errors: those of the step. */
export async function endsWithin(ms: number, step: Promise<unknown>): Promise<boolean> {
  const late = Promise.withResolvers<boolean>()
  const timer = setTimeout(() => late.resolve(false), ms).unref()
  try {
    return await Promise.race([step.then(() => true), late.promise])
  } finally {
    clearTimeout(timer)
  }
}
