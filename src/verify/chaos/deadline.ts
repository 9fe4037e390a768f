/**
 * How the tester waits. No node, no command and no thread may keep it for ever: it waits so long, and then says what it waited for. And what still waits when a run
 * is over does not keep the process alive; until then the checker's thread does.
 */
import {setTimeout as sleep} from 'node:timers/promises'

/** Between two looks. */
export function pause(ms: number): Promise<void> {
  return sleep(ms, undefined, {ref: false})
}

/** Did the step end in time? It may go on after that. Errors: those of the step. */
export async function endsWithin(ms: number, step: Promise<unknown>): Promise<boolean> {
  const late = Promise.withResolvers<boolean>()
  const timer = setTimeout(() => late.resolve(false), ms).unref()
  try {
    return await Promise.race([step.then(() => true), late.promise])
  } finally {
    clearTimeout(timer)
  }
}
