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
import type {LeaseTerms} from '../map/lease-terms.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Raft} from '../consensus/raft.ts'

/** Leases keep their maximum length for this long after a node has reported a slow round trip. */
export const SLOW_TRIP_KEPT_MS = 10_000

/** If a majority has answered a Raft round within this time, the leader's own links count as good. */
const QUORUM_FRESH_MS = 300
/**
 * The shortest grant that a leader with good links gives under the longest lease. A node whose refusal takes longer
 * than this to arrive still counts as late.
 */
export const REFUSAL_MS = LEASE_MS_MAX - QUORUM_FRESH_MS

export interface Grant {
  /** The length of the lease, or 0 if it is refused. */
  readonly durationMs: number
  /** The lease is valid only once its holder has applied the Raft log up to this index. */
  readonly index: number
  readonly problem: 'none' | 'unknown' | 'removed' | 'down' | 'no-quorum'
}

export class Leases {
  readonly #electedAt: number
  /** By node id, when the last lease from this leader ends. */
  readonly #grantedUntil = new Map<string, number>()
  /** The terms in the map, and since when this leader has granted by them. */
  #seen: {readonly terms: LeaseTerms; readonly at: number} | null = null
  /** The longest round trip that nodes have reported since the last call of `nextTerms`. */
  #longestTripMs = 0
  #slowAt = Number.NEGATIVE_INFINITY
  /** By node id, since when the node's leases have arrived too late. -Infinity once that has lasted a whole lease. */
  readonly #lateSince = new Map<string, number>()

  constructor(electedAt: number) {
    this.#electedAt = electedAt
  }

  noteGrant(id: string, until: number): void {
    this.#grantedUntil.set(id, Math.max(this.#grantedUntil.get(id) ?? 0, until))
  }

  /** Notes the round-trip time that a node reports for its lease requests. */
  noteTrip(tripMs: number): void {
    this.#longestTripMs = Math.max(this.#longestTripMs, tripMs)
  }

  /**
   * Called for each lease request. Returns true if the node has been late for a whole lease (own-lease.ts), so that the
   * request does not count as a sign of life. The timer restarts if the last majority (`quorumAt`) is not recent,
   * because the slow link may be the leader's. It also restarts for a node that is master of no bucket and so needs no
   * lease.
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

  /** True while a lease that this leader granted to the node may still be valid. */
  isRunning(id: string, now: number): boolean {
    return now < (this.#grantedUntil.get(id) ?? 0) + LEASE_MARGIN_MS
  }

  /** True once every lease of an earlier leader has ended. The map must have every committed entry. */
  hasOutwaitedEarlier({lease}: ClusterMap, now: number): boolean {
    return now >= this.#electedAt + lease.waitMs + LEASE_MARGIN_MS
  }

  /**
   * Returns the next step toward leases of the wanted length, or null if none is due. Every entry of the Raft log must
   * be applied, because a pending one could change the terms first.
   */
  nextTerms({lease}: ClusterMap, settingMs: number, now: number): LeaseTerms | null {
    if (this.#longestTripMs > settingMs / 3) this.#slowAt = now
    this.#longestTripMs = 0
    const wantedMs = now - this.#slowAt < SLOW_TRIP_KEPT_MS ? LEASE_MS_MAX : settingMs
    if (this.#seen?.terms !== lease) this.#seen = {terms: lease, at: now}
    const {grantMs, waitMs} = lease
    if (wantedMs > waitMs) return {grantMs, waitMs: wantedMs}
    if (wantedMs !== grantMs) return {grantMs: wantedMs, waitMs}
    const haveOldOnesEnded = now >= this.#seen.at + waitMs + LEASE_MARGIN_MS
    return waitMs > grantMs && haveOldOnesEnded ? {grantMs, waitMs: grantMs} : null
  }
}

/**
 * True if a node that no longer confirms the Raft log should count as silent. The bad link must be the node's and not
 * the leader's. A node without buckets stays up while it receives messages, for example if only its disk is slow. If it
 * receives nothing, it would delay every call to all nodes.
 */
export function isToBlame(
  map: ClusterMap,
  id: string,
  raft: Pick<Raft, 'quorumAt' | 'isUnreached'>,
  now: number,
): boolean {
  if (now - raft.quorumAt > QUORUM_FRESH_MS) return false
  return map.member(id)?.isDown === true || isMaster(map, id) || raft.isUnreached(id, now - REFUSAL_MS)
}

function isMaster(map: ClusterMap, id: string): boolean {
  const member = map.member(id)
  return member !== null && map.master.includes(member.index)
}
