/**
 * Paces one kind of long job, such as the scan of `kv keys`. After each of their steps the driver lets these jobs rest,
 * so the thread sleeps much of the time. A thread that never sleeps is preempted for milliseconds by the system, and
 * then every client waits.
 */
export class JobPace {
  /** Set by a paced job when it takes a step, and cleared by the driver. */
  hasWorked = false
  /** While this is true, paced jobs take no step. The driver sets and clears it. */
  isResting = false
}
