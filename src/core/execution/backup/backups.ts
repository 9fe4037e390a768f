/**
 * The backups that read from this node. Each session has a feed, and may pause writes to get a consistent cut. The
 * pause ends on a timeout or with its connection, so a backup that hangs or dies cannot stop the cluster.
 */
import {Feed, type FeedSource} from './feed.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {Session} from '../session/session.ts'
import type {Parking} from '../waiting/parking.ts'
import type {Pause} from '../waiting/pause.ts'

/** The most backups at a time. Each may use up to UNREAD_BYTES_MAX of memory. */
export const BACKUPS_MAX = 4

interface BackupsEngine extends FeedSource {
  /** Unix ms. */
  readonly now: number
  readonly cluster: Cluster | null
  readonly pause: Pause
  readonly parking: Parking
}

interface BackupPause {
  /** Unix ms. */
  readonly since: number
  readonly ms: number
  readonly catalogVersion: number
}

export class Backups {
  readonly #engine: BackupsEngine
  readonly #feeds = new Map<Session, Feed>()
  readonly #pauses = new Map<Session, BackupPause>()

  constructor(engine: BackupsEngine) {
    this.#engine = engine
  }

  /**
   * Returns the session's feed, which is created on first use, or null if there are too many backups. Requires a
   * cluster.
   */
  feedOf(session: Session): Feed | null {
    const known = this.#feeds.get(session)
    if (known || this.#feeds.size === BACKUPS_MAX) return known ?? null
    const {sets, master} = this.#engine.cluster!
    const feed = new Feed(this.#engine, sets)
    this.#feeds.set(session, feed)
    sets.taps.add(feed.tap)
    // Make the master produce records for all buckets: it skips those that have neither a replica nor a log.
    master.peersChanged()
    return feed
  }

  pause(session: Session, ms: number): void {
    if (this.#pauses.has(session)) return
    const {now, cluster, pause} = this.#engine
    this.#pauses.set(session, {since: now, ms, catalogVersion: cluster!.map.catalog.version})
    pause.forBackup(true)
  }

  isPausedBy(session: Session): boolean {
    return this.#pauses.has(session)
  }

  /**
   * Ends the session's write pause. Returns true if the pause had not timed out, and the catalog did not change during
   * it.
   */
  release(session: Session): boolean {
    const hold = this.#pauses.get(session)
    if (!hold) return false
    const {pause, parking, cluster} = this.#engine
    this.#pauses.delete(session)
    pause.forBackup(this.#pauses.size > 0)
    parking.wakePaused()
    return hold.catalogVersion === cluster?.map.catalog.version
  }

  /** Ends the pauses that have timed out, also if the clock was set back. */
  tick(): void {
    for (const [session, {since, ms}] of this.#pauses)
      if (Math.abs(this.#engine.now - since) >= ms) this.release(session)
  }

  forget(session: Session): void {
    const feed = this.#feeds.get(session)
    if (!feed) return
    this.release(session)
    this.#feeds.delete(session)
    const {cluster} = this.#engine
    cluster?.sets.taps.delete(feed.tap)
    cluster?.master.peersChanged()
  }
}
