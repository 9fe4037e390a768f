/** The V8 flags that a node sets. Measured by `npm run bench`. */
import {setFlagsFromString} from 'node:v8'

const FLAGS = [
  // A command is a chain of many small functions: with its own limits the compiler stops inlining halfway, which costs
  // a tenth.
  '--max-inlined-bytecode-size-cumulative=3000',
  '--max-inlined-bytecode-size-absolute=10000',
  // What a request allocates dies with it: a young generation that grows would only take 10 MB and more, and leave the
  // processor's cache.
  '--semi-space-growth-factor=1',
  // The keyspace is in buffers. While it grows, V8 would otherwise start a full collection every few MB. Node.js 22
  // lacks the second flag.
  '--heap-growing-percent=300',
  ...(Number.parseInt(process.versions.node) >= 24 ? ['--external-memory-accounted-in-global-limit'] : []),
]

export function tuneRuntime(): void {
  for (const flag of FLAGS) setFlagsFromString(flag)
}
