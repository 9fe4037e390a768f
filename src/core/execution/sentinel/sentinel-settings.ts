/** How a node answers as a sentinel. */

/** The master name that every node knows. */
export const USUAL_NAME = 'mymaster'

export interface SentinelSettings {
  /** Master names besides `mymaster`. */
  readonly names: readonly string[]
  /** True if the commands that clients send to a sentinel need no password on the standalone port. */
  readonly isOpen: boolean
  /** The hash of the sentinel port's password (base/native/password-hash.ts), or null if it has none. */
  readonly passwordHash: string | null
}

export const SENTINEL_DEFAULTS: SentinelSettings = {names: [], isOpen: false, passwordHash: null}
