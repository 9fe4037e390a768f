/**
 * What one leader knows of running leases: those that it has granted, and those that earlier leaders may have granted.
 * It also moves the terms in the cluster map (map/lease-terms.ts) toward the setting `lease-ms`. All times are
 * monotonic ms.
 *
 * A lease counts from its request, so on a slow link a short one has ended when it arrives. That node would serve
 * nothing, and would not be declared down either. So the leases of all nodes become the longest while any round trip
 * takes more than a third of the setting. A node for which even those come too late counts as silent.
 *
 * A lease counts from the start of a round that a majority answered, and no other leader was elected before that
 * moment. So every lease of an earlier leader ends within `waitMs` of this leader's election.
 */
import {LEASE_MARGIN_MS, LEASE_MS_MAX} from '../../../constants.ts'
import {LEVEL_SHORT_LEASE, type LeaseTerms} from '../map/lease-terms.ts'
import type {ClusterMap} from '../map/cluster-map.ts'

/** Leases stay long for so long after a node has reported a slow round trip. */
export const SLOW_TRIP_KEPT_MS = 10_000

/** While a majority has answered a round within this time, the leader's own links are good. */
const QUORUM_FRESH_MS = 300
/** The least that such a leader grants of the longest lease. A node to which a refusal takes longer stays late. */
export const REFUSAL_MS = LEASE_MS_MAX - QUORUM_FRESH_MS

export interface Grant {
  /** 0 = none. */
  readonly durationMs: number
  /** The holder must have applied the log up to here. */
  readonly index: number
  readonly problem: 'none' | 'unknown' | 'removed' | 'down' | 'no-quorum'
}

export class Leases {
  readonly #electedAt: number
  /** By node id. */
  readonly #grantedUntil = new Map<string, number>()
  /** The terms in the map, and since when this leader has granted by them. */
  #seen: {readonly terms: LeaseTerms; readonly at: number} | null = null
  /** Of those that were reported since the last look at the terms. */
  #longestTripMs = 0
  #slowAt = Number.NEGATIVE_INFINITY
  /** By node id; minus infinity once it is hopeless. */
  readonly #lateSince = new Map<string, number>()

  constructor(electedAt: number) {
    this.#electedAt = electedAt
  }

  noteGrant(id: string, until: number): void {
    this.#grantedUntil.set(id, Math.max(this.#grantedUntil.get(id) ?? 0, until))
  }

  /** A node's requests for a lease take so long. */
  noteTrip(tripMs: number): void {
    this.#longestTripMs = Math.max(this.#longestTripMs, tripMs)
  }

  /**
   * Call it for each request. True: the node has been late for a whole lease (own-lease.ts), so the request does not
   * count. That time begins again unless a majority has answered a recent round, at `quorumAt`, because otherwise the
   * slow link may be the leader's. A node that is master of nothing needs no lease.
   */
  isHopeless(id: string, isLate: boolean, quorumAt: number, map: ClusterMap, now: number): boolean {
    // A node that was declared down while it was late stays down until an answer reaches it in time.
    if (this.#lateSince.has(id) && map.member(id)?.isDown) this.#lateSince.set(id, Number.NEGATIVE_INFINITY)
    const since = this.#lateSince.get(id) ?? now
    const wasHopeless = since === Number.NEGATIVE_INFINITY
    if (!isLate || (!wasHopeless && (now - quorumAt > QUORUM_FRESH_MS || !isMaster(map, id)))) {
      this.#lateSince.delete(id)
      return false
    }
    const isHopeless = now - since >= LEASE_MS_MAX
    this.#lateSince.set(id, isHopeless ? Number.NEGATIVE_INFINITY : since)
    return isHopeless
  }

  /** True while a lease from this leader may run. */
  isRunning(id: string, now: number): boolean {
    return now < (this.#grantedUntil.get(id) ?? 0) + LEASE_MARGIN_MS
  }

  /** True when no lease from an earlier leader runs. The map must have every committed entry. */
  hasOutwaitedEarlier({lease}: ClusterMap, now: number): boolean {
    return now >= this.#electedAt + lease.waitMs + LEASE_MARGIN_MS
  }

  /**
   * The next step toward leases of the wanted length; null: none is due. The map must have every entry of the log, or
   * the step may follow other terms than these.
   */
  nextTerms({lease, level}: ClusterMap, settingMs: number, now: number): LeaseTerms | null {
    if (this.#longestTripMs > settingMs / 3) this.#slowAt = now
    this.#longestTripMs = 0
    if (level < LEVEL_SHORT_LEASE) return null
    const wantedMs = now - this.#slowAt < SLOW_TRIP_KEPT_MS ? LEASE_MS_MAX : settingMs
    if (this.#seen?.terms !== lease) this.#seen = {terms: lease, at: now}
    const {grantMs, waitMs} = lease
    if (wantedMs > waitMs) return {grantMs, waitMs: wantedMs}
    if (wantedMs !== grantMs) return {grantMs: wantedMs, waitMs}
    const haveOldOnesEnded = now >= this.#seen.at + waitMs + LEASE_MARGIN_MS
    return waitMs > grantMs && haveOldOnesEnded ? {grantMs, waitMs: grantMs} : null
  }
}

/** True if a bad link is the node's and not the leader's, and the node has buckets to lose or is down already. */
export function isToBlame(map: ClusterMap, id: string, quorumAt: number, now: number): boolean {
  return now - quorumAt <= QUORUM_FRESH_MS && (map.member(id)?.isDown === true || isMaster(map, id))
}

function isMaster(map: ClusterMap, id: string): boolean {
  const member = map.member(id)
  return member !== null && map.master.includes(member.index)
}
