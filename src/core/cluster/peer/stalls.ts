/**
 * Stalls: times in which a node's event loop does not turn, for example during a long command or a garbage collection.
 *
 * Stalls of this node. After one, the timers run before the sockets are read, so every peer looks silent and every wait
 * looks overdue. Timeouts therefore count only the time in which this node was running. A lease never does: it runs out
 * in real time.
 *
 * Stalls of peers. A stalled peer's watchdog (node/watchdog/) sends notices. A notice only postpones timeouts, and each
 * timeout limits by how much. It grants no lease and acknowledges nothing. Like a request for a lease, it proves only
 * that the process and its memory still exist.
 *
 * Refusals. If a peer's connection breaks and its port then refuses a new one, the peer is not stalled: its process has
 * probably ended. That proves nothing, because a firewall looks the same. So a refusal only skips the failure timeout,
 * and never the wait for a lease.
 */
import {DATABASE_PATIENCE_MS, HEARTBEAT_MS, BUSY_MS_MAX} from '../../../constants.ts'
import type {ClusterMap} from '../map/cluster-map.ts'

/** A watchdog's busy notice is an empty packet. */
export const BUSY_NOTICE = Buffer.alloc(0)
/**
 * A peer counts as busy for this long after a notice. It is shorter than the failure timeout, so a peer that is
 * declared down for silence is not busy.
 */
const NOTICE_MS = 5 * HEARTBEAT_MS

/**
 * Only the part of a gap between two ticks that exceeds this counts as a stall. So timeouts still expire on a node
 * whose every turn is slow.
 */
const TICK_GAP_MS_MAX = HEARTBEAT_MS
/** How long stalls, notices and refusals are remembered. It must exceed every timeout that discounts stalls. */
const REMEMBERED_MS = 60_000

interface Stall {
  readonly endedAt: number
  readonly ms: number
}

/** All times are monotonic ms. */
export class Stalls {
  /** This node's recent stalls, newest first. */
  readonly #own: Stall[] = []
  #tickedAt: number
  /** By incarnation, when the peer's last busy notice arrived. */
  readonly #noticeAt = new Map<string, number>()
  /** By incarnation, when the first notice of the peer's latest stall arrived. */
  readonly #busySince = new Map<string, number>()
  /** By incarnation, when the peer's port refused a connection. Any later sign of life removes the entry. */
  readonly #refusedAt = new Map<string, number>()

  constructor(now: number) {
    this.#tickedAt = now
  }

  tick(now: number): void {
    const own = this.#own
    const ms = this.#sinceLastTick(now)
    if (ms > 0) own.unshift({endedAt: now, ms})
    while (own.length > 0 && now - own.at(-1)!.endedAt > REMEMBERED_MS) own.pop()
    this.#tickedAt = now
    for (const times of [this.#noticeAt, this.#busySince, this.#refusedAt])
      for (const [incarnation, at] of times) if (now - at > REMEMBERED_MS) times.delete(incarnation)
  }

  /**
   * Returns the moment `ms` ago, not counting this node's own stalls. A wait of `ms` that began before it has timed
   * out.
   */
  ago(ms: number, now: number): number {
    let then = now - ms - this.#sinceLastTick(now)
    for (const stall of this.#own) {
      if (stall.endedAt <= then) break
      then -= stall.ms
    }
    return then
  }

  /**
   * Records a busy notice, and returns true if it is the first of a stall. Only notices of members that are up count.
   */
  noticed(map: ClusterMap, id: string, incarnation: string, now: number): boolean {
    const member = map.member(id)
    if (member?.incarnation !== incarnation || member.isDown) return false
    const isFirst = !this.isBusy(incarnation, now)
    if (isFirst) this.#busySince.set(incarnation, now)
    this.#noticeAt.set(incarnation, now)
    this.#refusedAt.delete(incarnation)
    return isFirst
  }

  refused(incarnation: string, now: number): void {
    this.#refusedAt.set(incarnation, now)
  }

  connected(incarnation: string): void {
    this.#refusedAt.delete(incarnation)
  }

  /** When the process's port refused a connection, or null if there is no such hint that it has ended. */
  refusedAt(incarnation: string): number | null {
    return this.#refusedAt.get(incarnation) ?? null
  }

  isBusy(incarnation: string, now: number): boolean {
    const at = this.#noticeAt.get(incarnation)
    return at !== undefined && at >= this.ago(NOTICE_MS, now) && !this.#refusedAt.has(incarnation)
  }

  /** True if the process has sent only busy notices for longer than `ms`. */
  isBusyFor({incarnation, heardAt}: {incarnation: string; heardAt: number}, ms: number, now: number): boolean {
    const since = Math.max(heardAt, this.#busySince.get(incarnation) ?? now)
    return this.isBusy(incarnation, now) && since < this.ago(ms, now)
  }

  /**
   * Returns when a process that last answered at `heardAt` was last known to be alive. Busy notices extend that by at
   * most `busyMsMax`.
   */
  aliveAt(incarnation: string, heardAt: number, busyMsMax = BUSY_MS_MAX): number {
    return Math.max(heardAt, Math.min(this.#noticeAt.get(incarnation) ?? heardAt, heardAt + busyMsMax))
  }

  /** True if a client that has waited for a master or a lease since `since` should get an error now. */
  hasWaitedTooLong(since: number, now: number, usualMs = DATABASE_PATIENCE_MS): boolean {
    return since < this.ago(usualMs, now) && since < this.ago(this.patienceMs(now, usualMs), now)
  }

  /**
   * How long clients wait. It is longer than `usualMs` while any peer is busy, because that may be their master, or a
   * voter that leases depend on.
   */
  patienceMs(now: number, usualMs = DATABASE_PATIENCE_MS): number {
    // Count recently busy peers too, because an election and a new lease may still be needed after a peer resumes.
    const recently = this.ago(DATABASE_PATIENCE_MS / 2, now)
    const wasAnyBusy = [...this.#noticeAt.values()].some((at) => at >= recently)
    return usualMs + (wasAnyBusy ? BUSY_MS_MAX : 0)
  }

  /** The length of a stall that no tick has recorded yet. */
  #sinceLastTick(now: number): number {
    return Math.max(0, now - this.#tickedAt - TICK_GAP_MS_MAX)
  }
}
