/**
 * Decides what the clients of a master without a lease see. Such a master cannot confirm any reply, and a partition may
 * last for hours. So it gives up in three steps, counted from the end of its lease:
 *
 *   CUT_OFF_MS            It stops executing requests. A standalone client's request waits for a master, as on any
 *                         other node. A cluster client's request is parked, because the lease may still return.
 *   STRANDED_MS           Cluster clients get CLUSTERDOWN, which makes them ask other nodes.
 *   DATABASE_PATIENCE_MS  It disconnects the sessions whose requests it has executed but not confirmed.
 *
 * Any node also disconnects a publisher whose message has not been confirmed after DATABASE_PATIENCE_MS.
 */
import type {ParkedWork} from './clients.ts'
import type {Stalls} from './peer/stalls.ts'
import type {Gate} from './replication/gate.ts'
import type {Roles} from './replication/roles.ts'

const CUT_OFF_MS = 300
/** The slowest failover that the manual allows. If a majority exists, another node has the buckets by then. */
const STRANDED_MS = 2_000

interface CutOffContext {
  readonly gate: Pick<Gate, 'leaseUntil' | 'isLeaseIgnored' | 'abortWhere' | 'awaitsMessages' | 'confirmedMessage'>
  readonly roles: Pick<Roles, 'isCutOff' | 'clusterRequests' | 'servingCount'>
  readonly stalls: Stalls
  /** Monotonic ms. */
  readonly now: number
}

export class CutOffWatch {
  /**
   * When this node last had a lease or served no bucket. For cluster clients the end of the lease alone would not do:
   * it is long ago for a node that has just started, or whose wall clock was set forward.
   */
  #leasedAt: number | null = null

  tick({gate, roles, stalls, now}: CutOffContext, parking: Pick<ParkedWork, 'wakePaused'>): void {
    const leaseUntil = gate.isLeaseIgnored ? Number.POSITIVE_INFINITY : gate.leaseUntil
    if (this.#leasedAt === null || roles.servingCount === 0) this.#leasedAt = now
    else this.#leasedAt = Math.max(this.#leasedAt, Math.min(now, leaseUntil))
    // This uses real time, including stalls, because a master that was stalled may have been replaced.
    roles.isCutOff = now - leaseUntil > CUT_OFF_MS
    const isUnsure = now - this.#leasedAt > CUT_OFF_MS
    // The rest excludes the node's own stalls: a request that stalled it is answered as soon as the lease is renewed.
    const isStranded = stalls.hasWaitedTooLong(this.#leasedAt, now, STRANDED_MS)
    const before = roles.clusterRequests
    roles.clusterRequests = isStranded ? 'refuse' : isUnsure ? 'park' : 'run'
    if (before === 'park' && roles.clusterRequests !== 'park') parking.wakePaused()
    if (stalls.hasWaitedTooLong(this.#leasedAt, now)) gate.abortWhere(({needsLease}) => needsLease)
    // Standalone clients have no other node to ask, so they are also released by a node that serves no bucket.
    if (stalls.hasWaitedTooLong(leaseUntil, now))
      gate.abortWhere(({needsLease, session}) => needsLease && session.database >= 0)
    if (gate.awaitsMessages)
      gate.abortWhere(
        ({message, sealedAt}) => message > gate.confirmedMessage && stalls.hasWaitedTooLong(sealedAt, now),
      )
  }
}
