/** What the parts of the engine need of faults.ts. */

export interface Fault {
  /** The error for a client whose request may still take effect. */
  readonly cause: string
  /** The same, with the assurance that no key has changed. */
  readonly reply: string
  /** The work had begun to change buckets. */
  readonly isHalfDone: boolean
}

export interface Boundary {
  /** Does the work. Null: it has not thrown. `place` names it for people. */
  guard(place: string, work: () => void): Fault | null
}
