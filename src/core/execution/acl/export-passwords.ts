/**
 * Passwords with which a node's own helper process takes one backup (commands/server/sync.ts). They are kept as hashes,
 * in memory only.
 */

/** A password that is never revoked, for example after a crash, expires after this time. */
const LIFETIME_MS = 6 * 3_600_000

export class ExportPasswords {
  /** The expiry time of each password hash, in Unix ms. */
  readonly #endsAt = new Map<string, number>()

  set(hash: string, isValid: boolean, now: number): void {
    for (const [one, at] of this.#endsAt) if (at <= now || one === hash) this.#endsAt.delete(one)
    if (isValid) this.#endsAt.set(hash, now + LIFETIME_MS)
  }

  has(hash: string, now: number): boolean {
    return (this.#endsAt.get(hash) ?? 0) > now
  }
}
