/** The tester's clock: monotonic ms since the run began. All reports use it. */
import type {Clock} from '../workload/types.ts'

/** The clock's pending timers do not keep the process alive. `fromMs` is the time at which an earlier sitting ended. */
export function startClock(fromMs = 0): Clock {
  const beganMs = performance.now() - fromMs
  const now = (): number => performance.now() - beganMs
  return {
    now,
    wallMs: () => Date.now(),
    after(ms, run) {
      const dueMs = now() + ms
      // Timers of Node.js count whole ms of the loop's own clock, and may come a little early.
      const look = (): void => {
        const leftMs = dueMs - now()
        if (leftMs <= 0) run()
        else setTimeout(look, Math.ceil(leftMs)).unref()
      }
      setTimeout(look, Math.max(0, Math.ceil(ms))).unref()
    },
  }
}
