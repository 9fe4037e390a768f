/** A garbage collection on demand, in a process that was started without `--expose-gc`. */
import {setFlagsFromString} from 'node:v8'
import {runInNewContext} from 'node:vm'

let collect: (() => void) | null = null

/** Collects the heap of this thread. */
export function collectGarbage(): void {
  if (collect === null) {
    // It stays on: flags belong to the process, and another thread may be here too.
    setFlagsFromString('--expose-gc')
    collect = runInNewContext('gc') as () => void
  }
  collect()
}
