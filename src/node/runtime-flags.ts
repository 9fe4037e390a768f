/** What a node asks of V8. Measured by `npm run bench`. */
import {setFlagsFromString} from 'node:v8'

const FLAGS = [
  // A command is a chain of many small functions: with its own limits the compiler stops inlining halfway, which costs a tenth.
  '--max-inlined-bytecode-size-cumulative=3000',
  '--max-inlined-bytecode-size-absolute=10000',
]

export function tuneRuntime(): void {
  for (const flag of FLAGS) setFlagsFromString(flag)
}
