/** The answer to `CLUSTER STATE ROOM`, which a node writes and the command line reads. */

/** What would find no room if a node were gone. The cores of one supervisor go together. */
export interface LossForecast {
  readonly nodes: readonly string[]
  /** Buckets that would have too few copies, and the estimated bytes of those copies. */
  readonly buckets: number
  readonly bytes: number
  /** The fewest copies that one of these buckets would have; 0: a last copy fits nowhere. */
  readonly copiesMin: number
}
