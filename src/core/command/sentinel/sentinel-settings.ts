/** How a node answers as a sentinel. */

export interface SentinelSettings {
  /** What SENTINEL MASTERS lists besides `mymaster`. */
  readonly names: readonly string[]
  /** What clients say to a sentinel needs no password. */
  readonly isOpen: boolean
}

export const SENTINEL_DEFAULTS: SentinelSettings = {names: [], isOpen: false}
