/**
 * The V8 flags that a node sets. Measured by `npm run bench`. The thresholds for optimising a function stay as they
 * are: lower ones help steady loads, but make a new kind of request several times as dear while its code is compiled.
 */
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

export function tuneRuntime(): void {
  for (const flag of FLAGS) setFlagsFromString(flag)
}
