/**
 * The last step for the clients of a stopping node whose buckets have other masters. The node sends standalone clients
 * elsewhere, answers cluster clients with MOVED for `--redirect-time`, and then closes their connections. It does not
 * wait when no client is connected.
 */

/** How long clients may take to read their last replies. */
const CLOSE_MS = 5_000

export interface RedirectParts {
  readonly redirectMs: number
  /** See clients/dismiss-standalone.ts. */
  dismissStandalone(isForced: () => boolean): Promise<void>
  stopListening(): void
  /** Closes each connection after its replies are sent, or at once with `isNow`. */
  closeClients(isNow: boolean): void
  clientCount(): number
}

/** The shutdown's helpers for waiting. A forced stop ends every wait. */
export interface StopWaits {
  readonly isForced: () => boolean
  until(isDone: () => boolean, limitMs: number): Promise<void>
}

/** Resolves when the ports are closed and no client is left. */
export async function redirectClients(parts: RedirectParts, waits: StopWaits): Promise<void> {
  const isEmpty = (): boolean => parts.clientCount() === 0
  await Promise.all([parts.dismissStandalone(waits.isForced), waits.until(isEmpty, parts.redirectMs)])
  parts.stopListening()
  parts.closeClients(waits.isForced())
  await waits.until(isEmpty, CLOSE_MS)
  parts.closeClients(true)
  await waits.until(isEmpty, CLOSE_MS)
}
