/**
 * Polls a cluster until it reaches the wanted state. Nodes may fail or join meanwhile. A timeout or Ctrl-C ends the
 * wait.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {KvError} from '../../errors.ts'
import {isUnreachable} from '../../client/routing/retry.ts'
import type {ClusterLink} from './cluster-link.ts'
import type {ClusterState} from './cluster-state.ts'

const POLL_MS = 100

export interface WatchOptions {
  readonly timeoutMs: number
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal
  /** Describes the progress so far and how to continue, for the message of E_TIMEOUT and E_INTERRUPTED. */
  readonly standing: () => {readonly text: string; readonly hint: string}
  /** The pause before the next poll. Default: 100 ms. */
  readonly pauseMs?: () => number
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
  const endMs = performance.now() + options.timeoutMs
  for (let isFirst = true; ; isFirst = false) {
    if (options.signal.aborted) throw ending('E_INTERRUPTED', options)
    try {
      const found = await look(await link.state())
      if (found !== undefined) return found
    } catch (error) {
      if (isFirst || !isUnreachable(error)) throw error
    }
    if (performance.now() >= endMs) throw ending('E_TIMEOUT', options)
    await sleep(options.pauseMs?.() ?? POLL_MS, undefined, {signal: options.signal}).catch(() => undefined)
  }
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
