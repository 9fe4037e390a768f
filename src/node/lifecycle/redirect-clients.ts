/** The last step for the clients of a stopping node whose buckets have other masters: the node redirects them for a while, then closes their connections. */

/** How long the node tells clients where their buckets are. */
const LINGER_MS = 2_000
/** How long clients may take to read their last replies. */
const CLOSE_MS = 5_000

export interface RedirectParts {
  stopListening(): void
  /** Ends each connection when its replies are sent; `isNow` cuts them. */
  closeClients(isNow: boolean): void
  clientCount(): number
}

/** How the shutdown waits. A forced stop ends every wait. */
export interface StopWaits {
  isForced(): boolean
  until(isDone: () => boolean, limitMs: number): Promise<void>
}

/** Resolves when the ports are closed and no client is left. */
export async function redirectClients(parts: RedirectParts, waits: StopWaits): Promise<void> {
  const isEmpty = (): boolean => parts.clientCount() === 0
  await waits.until(isEmpty, LINGER_MS)
  parts.stopListening()
  parts.closeClients(waits.isForced())
  await waits.until(isEmpty, CLOSE_MS)
  parts.closeClients(true)
  await waits.until(isEmpty, CLOSE_MS)
}
