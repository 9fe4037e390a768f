/** The answer to `CLUSTER STATE ROOM`, which a node writes and the command line reads. */

/** The copies that would not fit on the other nodes if a node were lost. The cores of one supervisor fail together. */
export interface LossForecast {
  readonly nodes: readonly string[]
  /** Buckets that would have too few copies, and the estimated bytes of those copies. */
  readonly buckets: number
  readonly bytes: number
  /** The fewest copies that one of these buckets would have; 0: a last copy fits nowhere. */
  readonly copiesMin: number
}
