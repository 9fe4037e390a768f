/** Ctrl-C ends the console's wait for an answer. */
import {KvError} from '../errors.ts'

/** Errors: E_INTERRUPTED if the signal aborts before the answer arrives. */
export async function interruptible<T>(answer: Promise<T>, signal: AbortSignal): Promise<T> {
  const interrupted = Promise.withResolvers<never>()
  const stop = (): void =>
    interrupted.reject(new KvError('E_INTERRUPTED', 'Interrupted. The command may still be executed.'))
  if (signal.aborted) stop()
  signal.addEventListener('abort', stop, {once: true})
  try {
    return await Promise.race([answer, interrupted.promise])
  } finally {
    signal.removeEventListener('abort', stop)
    interrupted.promise.catch(() => undefined)
    answer.catch(() => undefined)
  }
}
