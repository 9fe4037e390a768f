/** Polls until a condition holds. A timeout or Ctrl-C ends the wait. */
import {setTimeout as sleep} from 'node:timers/promises'
import {KvError} from '../../errors.ts'
import {isUnreachable} from '../../client/routing/retry.ts'
import type {ClusterLink} from './cluster-link.ts'
import type {ClusterState} from './cluster-state.ts'

interface PollOptions {
  readonly timeoutMs: number
  /** The pause before the next poll. Default: 100 ms. */
  readonly pauseMs?: () => number
  readonly signal?: AbortSignal
}

/** Calls `read` until its value `isDone` or the time is up, and returns the last value. Errors: E_INTERRUPTED. */
export async function pollUntil<T>(
  read: (isFirst: boolean) => Promise<T>,
  isDone: (value: T) => boolean,
  {timeoutMs, pauseMs = () => 100, signal}: PollOptions,
  interrupted = () => new KvError('E_INTERRUPTED', 'Interrupted.'),
): Promise<T> {
  for (let isFirst = true, endMs = performance.now() + timeoutMs; !signal?.aborted; isFirst = false) {
    const value = await read(isFirst)
    if (isDone(value) || performance.now() >= endMs) return value
    await sleep(pauseMs(), undefined, {signal}).catch(() => undefined)
  }
  throw interrupted()
}

export interface WatchOptions extends PollOptions {
  /** Describes the progress so far and how to continue, for the message of E_TIMEOUT and E_INTERRUPTED. */
  readonly standing: () => {readonly text: string; readonly hint: string}
}

/**
 * Calls `look` with the state, several times a second, until it returns a value. Errors: E_TIMEOUT, E_INTERRUPTED,
 * those of `look` and of the first state.
 */
export async function untilState<T>(
  link: ClusterLink,
  options: WatchOptions,
  look: (state: ClusterState) => Promise<T | undefined>,
): Promise<T> {
  const see = async (): Promise<T | undefined> => look(await link.state())
  const read = (isFirst: boolean): Promise<T | undefined> =>
    see().catch((error: Error) => (isFirst || !isUnreachable(error) ? Promise.reject(error) : undefined))
  const interrupted = (): KvError => ending('E_INTERRUPTED', options)
  const found = await pollUntil(read, (value) => value !== undefined, options, interrupted)
  if (found === undefined) throw ending('E_TIMEOUT', options)
  return found
}

function ending(code: 'E_TIMEOUT' | 'E_INTERRUPTED', {standing}: WatchOptions): KvError {
  const {text, hint} = standing()
  return new KvError(code, `${code === 'E_TIMEOUT' ? 'Not done in time' : 'Stopped'}: ${text}`, hint)
}

/** Runs `work` with a signal that Ctrl-C aborts; a second Ctrl-C ends the process as usual. */
export async function untilInterrupted<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const abort = new AbortController()
  const interrupt = (): void => abort.abort()
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt)
  try {
    return await work(abort.signal)
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt)
  }
}
