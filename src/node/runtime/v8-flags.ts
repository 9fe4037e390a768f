/** The V8 flags that a node sets. Measured by `npm run bench`. */
import {setFlagsFromString} from 'node:v8'

const FLAGS = [
  // A command is a chain of many small functions. With its default limits V8 stops inlining halfway, which costs a
  // tenth of the speed.
  '--max-inlined-bytecode-size-cumulative=3000',
  '--max-inlined-bytecode-size-absolute=10000',
  // Keep the young generation small. A request's allocations die with the request, so growing it would only use 10 MB
  // or more, and no longer fit the CPU cache.
  '--semi-space-growth-factor=1',
  // The keyspace is in buffers. While it grows, V8 would otherwise start a full collection every few MB.
  '--heap-growing-percent=300',
  '--external-memory-accounted-in-global-limit',
]

/**
 * With few clients, most functions are called too rarely for V8's default thresholds. Lower ones would make the start
 * dearer, so they come after it.
 */
const LATER_FLAGS = [
  '--invocation-count-for-maglev=100',
  '--invocation-count-for-turbofan=500',
  '--minimum-invocations-after-ic-update=100',
]
const START_MS = 10_000

/** For a process that does nothing but serve. */
export function optimiseEarlyAfterStart(): void {
  setTimeout(() => LATER_FLAGS.forEach((flag) => setFlagsFromString(flag)), START_MS).unref()
}

export function tuneRuntime(): void {
  for (const flag of FLAGS) setFlagsFromString(flag)
}
