/** The position of a node among the cores of `kv node start --cores`. */
export interface CorePlace {
  /** The same for all of them: host:port of the first. */
  readonly of: string
  /** From 0. */
  readonly index: number
}
