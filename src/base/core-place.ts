/** The position of a node among the cores of `kv node start --cores`. */
export interface CorePlace {
  /** The host:port of the first core, which identifies the group. */
  readonly of: string
  /** From 0. */
  readonly index: number
}
