/** A garbage collection on demand, in a process that was started without `--expose-gc`. */
import {setFlagsFromString} from 'node:v8'
import {measureMemory, runInNewContext} from 'node:vm'
import {withoutWarning} from './experimental.ts'

let collect: (() => void) | null = null

/** Collects the heap of this thread. */
export function collectGarbage(): void {
  if (collect === null) {
    // The flag stays on: flags are process-wide, and another thread may be running this code too.
    setFlagsFromString('--expose-gc')
    collect = runInNewContext('gc') as () => void
  }
  collect()
}

/**
 * Starts a collection that is incremental, so the thread can do other work meanwhile. V8 offers that only as a side
 * effect of measuring the heap.
 */
export function collectInSteps(): void {
  withoutWarning(() => measureMemory({execution: 'eager'})).catch(collectGarbage)
}
