/** How a node answers as a sentinel. */

/** The master name that every node knows. */
export const USUAL_NAME = 'mymaster'

export interface SentinelSettings {
  /** Master names besides `mymaster`. */
  readonly names: readonly string[]
  /** On the standalone port, what clients say to a sentinel needs no password. */
  readonly isOpen: boolean
  /** Of the sentinel port's password (base/password-hash.ts); null: it has none. */
  readonly passwordHash: string | null
}

export const SENTINEL_DEFAULTS: SentinelSettings = {names: [], isOpen: false, passwordHash: null}
