/**
 * How long leases last, as the cluster map has it. There are two times, because a new leader must outwait every lease
 * that an earlier leader may have granted. Each entry `lease` changes one of them, so that the wait always covers the
 * longest lease that may be running:
 *
 *   shorter   grantMs falls ... the old leases run out ... waitMs falls
 *   longer    waitMs rises, and then grantMs
 *
 * The leader proposes the entries and keeps the pause between them (membership/leases.ts).
 */
import {LEASE_MS_MAX, LEASE_MS_MIN} from '../../../constants.ts'

export interface LeaseTerms {
  /** The leader grants leases of at most this length. */
  readonly grantMs: number
  /** No running lease is longer than this. */
  readonly waitMs: number
}

export function isLeaseMs(value: unknown): boolean {
  return Number.isInteger(value) && Number(value) >= LEASE_MS_MIN && Number(value) <= LEASE_MS_MAX
}

export function isLeaseTerms(terms: LeaseTerms | null): boolean {
  return terms !== null && isLeaseMs(terms.grantMs) && isLeaseMs(terms.waitMs) && terms.grantMs <= terms.waitMs
}

/** Returns the reason why the terms may not change in this way, or null if they may. */
export function leaseProblem(from: LeaseTerms, to: LeaseTerms): string | null {
  if (!isLeaseTerms(to)) return 'a lease would outlast the wait for it'
  if (to.grantMs === from.grantMs) return to.waitMs === from.waitMs ? 'it is so already' : null
  return to.waitMs === from.waitMs ? null : 'the lease and the wait for it change one after the other'
}
