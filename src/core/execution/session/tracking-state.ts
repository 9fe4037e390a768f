/** A session's CLIENT TRACKING options. Sessions without tracking have no such object. */

/** `Target` is a session. It is a parameter because session.ts imports this file. */
export interface TrackingOptions<Target = unknown> {
  /** The session that gets the invalidations. If null, the tracking session gets them itself. */
  readonly redirect: Target | null
  /**
   * BCAST: the client gets an invalidation for every changed key with its prefixes, whether or not it has read the key.
   */
  readonly isBroadcast: boolean
  readonly isOptIn: boolean
  readonly isOptOut: boolean
  /** NOLOOP: the client gets no invalidations for its own changes. */
  readonly isNoLoop: boolean
  /** The key prefixes, as Latin-1. Used only with `isBroadcast`. */
  readonly prefixes: readonly string[]
}

export class TrackingState<Target = unknown> {
  options: TrackingOptions<Target>
  /** The prefixes of all CLIENT TRACKING calls so far. */
  readonly prefixes: string[] = []
  /** True after CLIENT CACHING, which inverts the OPTIN or OPTOUT default for the next command. */
  isExcepted = false
  /**
   * The value of `remembers` during the last command. A blocked command needs it when it is retried after CLIENT
   * CACHING has expired.
   */
  didRemember = false
  /** True if the session that gets the redirected invalidations has closed. */
  isBroken = false

  constructor(options: TrackingOptions<Target>) {
    this.options = options
  }

  /** True if the client may cache the keys that it reads now, so that they must be tracked. */
  get remembers(): boolean {
    const {isBroadcast, isOptIn, isOptOut} = this.options
    if (isBroadcast) return false
    return isOptIn ? this.isExcepted : !(isOptOut && this.isExcepted)
  }
}

/** Returns Redis' error if the options conflict with each other or with the session's current mode, or else null. */
export function trackingProblem(state: TrackingState | null, options: TrackingOptions): string | null {
  const {isBroadcast, isOptIn, isOptOut, prefixes} = options
  if (!isBroadcast && prefixes.length > 0) return 'ERR PREFIX option requires BCAST mode to be enabled'
  if (state && state.options.isBroadcast !== isBroadcast) {
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode."
  }
  if (isBroadcast && (isOptIn || isOptOut)) return 'ERR OPTIN and OPTOUT are not compatible with BCAST'
  if (isOptIn && isOptOut) return "ERR You can't specify both OPTIN mode and OPTOUT mode"
  if (state && ((isOptIn && state.options.isOptOut) || (isOptOut && state.options.isOptIn))) {
    return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode."
  }
  return overlap(state?.prefixes ?? [], prefixes)
}

function overlap(existing: readonly string[], given: readonly string[]): string | null {
  const meets = (a: string, b: string): boolean => a.startsWith(b) || b.startsWith(a)
  const tail = 'Prefixes for a single client must not overlap.'
  for (const [i, prefix] of given.entries()) {
    const old = existing.find((other) => meets(prefix, other))
    if (old !== undefined) return `ERR Prefix '${prefix}' overlaps with an existing prefix '${old}'. ${tail}`
    const other = given.slice(i + 1).find((later) => meets(prefix, later))
    if (other !== undefined) {
      return `ERR Prefix '${prefix}' overlaps with another provided prefix '${other}'. ${tail}`
    }
  }
  return null
}
