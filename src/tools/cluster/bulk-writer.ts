/**
 * Sends many requests at a time, for every tool that copies data into a cluster. It limits the requests and bytes in
 * flight. After the first failure nothing new starts, and the error is thrown only when all requests have ended.
 */
import {setImmediate as nextTurn, setTimeout as sleep} from 'node:timers/promises'

const REQUESTS_MAX = 2_000
/** The most bytes in flight. A larger request is sent alone. */
const BYTES_MAX = 32 * 1024 * 1024
/** Replies are read each time this many bytes were sent, so that nodes work while the next requests are built. */
const TURN_BYTES = 256 * 1024
/** A shorter delay is not worth a timer. */
const DELAY_MS_MIN = 5
const ARGUMENT_BYTES_MAX = 256 * 1024 * 1024

export interface BulkLimits<T> {
  /** The most items in flight. Default: 2,000. */
  readonly atOnce?: number
  readonly bytesOf?: (item: T) => number
  /** Called once for each item: how long to wait before it is sent. */
  readonly delayMs?: () => number
}

/** Calls `send` for each item, in order. Errors: the first one of `send` or of `items`. */
export async function sendAll<T>(
  items: Iterable<T> | AsyncIterable<T>,
  send: (item: T) => Promise<unknown>,
  {atOnce = REQUESTS_MAX, bytesOf, delayMs}: BulkLimits<T> = {},
): Promise<void> {
  const errors: unknown[] = []
  let [count, bytes, turnBytes] = [0, 0, 0]
  let wake: (() => void) | undefined
  const oneEnded = (): Promise<void> => new Promise((resolve) => (wake = resolve))
  try {
    for await (const item of items) {
      const [size, delay] = [bytesOf?.(item) ?? 0, delayMs?.() ?? 0]
      if (delay > DELAY_MS_MIN) await sleep(delay)
      while (count >= atOnce || (count > 0 && bytes + size > BYTES_MAX)) await oneEnded()
      if (errors.length > 0) break
      const end = (): void => {
        count--
        bytes -= size
        wake?.()
      }
      send(item).then(end, (error: unknown) => {
        errors.push(error)
        end()
      })
      count++
      bytes += size
      if ((turnBytes += size) > TURN_BYTES) turnBytes = await nextTurn(0)
    }
  } catch (error) {
    errors.push(error)
  }
  while (count > 0) await oneEnded()
  if (errors.length > 0) throw errors[0]
}

/** Cuts the bytes into arguments that a node accepts. */
export function argumentsOf(bytes: Buffer): Buffer[] {
  const count = Math.ceil(bytes.length / ARGUMENT_BYTES_MAX)
  return Array.from({length: count}, (_, i) => bytes.subarray(i * ARGUMENT_BYTES_MAX, (i + 1) * ARGUMENT_BYTES_MAX))
}
