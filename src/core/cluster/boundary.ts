/** The interface through which parts of the engine use the fault boundary (execution/faults/). */

export interface Fault {
  /** The error for a client whose request may still take effect. */
  readonly cause: string
  /** The same error, for a client that can be assured that no key has changed. */
  readonly reply: string
  /** True if the work had begun to change buckets when it threw. */
  readonly isHalfDone: boolean
}

export interface Boundary {
  /** Runs `work`. Returns the fault if it throws, and null otherwise. `place` names the work in messages. */
  guard(place: string, work: () => void): Fault | null
}
