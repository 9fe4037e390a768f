/** The retry loop of all tools. client/routing/retry.ts decides which errors are temporary. */
import {setTimeout as sleep} from 'node:timers/promises'
import {backoffMs} from '../../client/routing/retry.ts'
import {KvError} from '../../errors.ts'

const BACKOFF = {baseMs: 20, jitter: 0}

export interface RetryOptions {
  readonly canRetry: (error: unknown) => boolean
  /** Counted from the first failure, because a node that hangs fails late. */
  readonly timeoutMs: number
  /** The pause between tries doubles from 20 ms up to this. */
  readonly pauseMsMax: number
  /** Checked only before a retry, so that Ctrl-C leaves no key half-written. */
  readonly signal?: AbortSignal | undefined
  /** Runs after each pause. */
  readonly beforeRetry?: () => Promise<unknown>
}

/** Errors: the last one of `attempt`; E_INTERRUPTED; those of the callbacks. */
export async function retry<T>(attempt: () => Promise<T>, options: RetryOptions): Promise<T> {
  for (let failures = 0, endMs = Infinity; ; failures++) {
    try {
      return await attempt()
    } catch (error) {
      endMs = Math.min(endMs, performance.now() + options.timeoutMs)
      if (!(error instanceof Error) || !options.canRetry(error) || performance.now() >= endMs) throw error
      if (options.signal?.aborted) throw new KvError('E_INTERRUPTED', `Interrupted during a retry: ${error.message}`)
      await sleep(backoffMs(BACKOFF, failures, options.pauseMsMax))
      await options.beforeRetry?.()
    }
  }
}
