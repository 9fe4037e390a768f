/**
 * The simulated disk of a node's own log. Written data survives the death of the process, but only synced data survives
 * a power cut. With `everysec`, a sync happens within a second, or when a caller waits for it.
 *
 * It can fail (`fail`). Nothing is written meanwhile, and unsynced data may or may not be present afterwards, as after
 * a failed fsync.
 *
 * The injected bug `failed-sync-counts` makes the process ignore a failed sync. The system keeps returning the
 * unwritten data while it has power, and never retries the write. Later data then follows a hole.
 */
import {Engine} from '../../../core/engine.ts'
import {canonicalSnapshot} from '../../../core/storage/keyspace/canonical.ts'
import type {Effects} from '../../../core/storage/changes/effects.ts'
import type {Host} from '../../../core/execution/host.ts'
import type {FsyncMode} from '../../../base/fsync-mode.ts'
import {JournalContent} from '../../../core/cluster/replication/journal-content.ts'
import {SegmentTable} from '../../../datalog/segment/segment-table.ts'
import type {LogPositions} from '../../../record/log-position.ts'
import type {LogEntry, JournalSink} from '../../../record/log-entry.ts'
import type {Schedule} from './schedule.ts'

const LAZY_MS = 1_000
const SEGMENT_ENTRIES = 64

const segmentOf = (entry: number): number => 1 + Math.floor(entry / SEGMENT_ENTRIES)

/** The process that writes. */
export interface SimJournalUser {
  readonly incarnation: string
  readonly mode: FsyncMode
  /** Injected bug. */
  readonly countsFailed: boolean
  /** Draws the duration of a sync, in ms. */
  delay(): number
  durable(mark: number): void
  failed(): void
  /**
   * Called when a failed disk works again. The process calls `reopen` when it next runs, and gets the log's positions.
   */
  works(reopen: () => LogPositions): void
}

export class SimJournal {
  readonly #schedule: Schedule
  #entries: LogEntry[] = []
  /** The same table that the real writer keeps, and uses to reject entries that do not follow. */
  #table = new SegmentTable()
  #synced = 0
  readonly incarnations: string[] = []
  #user: SimJournalUser | null = null
  /** The difference between an entry's number in the current process and its position in `#entries`. */
  #offset = 0
  #isSyncing = false
  /** Grows with each failure and each new process, which cancels the syncs in flight. */
  #failures = 0
  isBroken = false
  /**
   * False after a failure, until the process reopens the log. So a paused process writes nothing even if the disk has
   * failed and recovered meanwhile.
   */
  #isOpen = false
  /** Extra time for each sync of this disk. */
  lateMs = 0
  /** For the injected bug: syncs are failing unnoticed. `#hole` is the first entry that is only in the page cache. */
  #failsUnnoticed = false
  #hole = Infinity
  /** For scenarios: the failed disk has room again, which the node learns only by retrying. */
  worksAtRetry = false
  /** For scenarios: how much longer than a sync a retry takes. */
  retryMs = 0

  constructor(schedule: Schedule) {
    this.#schedule = schedule
  }

  /** Loads the log into an empty engine, and returns the complete buckets. `skipsOldSnapshots` is an injected bug. */
  load(effects: Effects, skipsOldSnapshots = false): readonly number[] {
    const table = new SegmentTable()
    this.#entries.forEach(({kind, body}, i) => {
      if (i % SEGMENT_ENTRIES === 0) table.begin(segmentOf(i), 0)
      table.takeOwn(kind, [body], 0, 0)
    })
    if (skipsOldSnapshots) table.snapshot.set(table.begun)
    const content = new JournalContent(effects, table.firstSegments())
    // Skip all segments that could have been deleted.
    const neededFrom = table.neededFrom(Infinity)
    for (const [i, {kind, body}] of this.#entries.entries()) {
      const problem = segmentOf(i) < neededFrom ? null : content.take(kind, body, segmentOf(i))
      if (problem !== null) throw new Error(problem)
    }
    return content.end()
  }

  /** Returns a function that gives a bucket's content on this disk, or null if the bucket is incomplete there. */
  reload(): (bucket: number) => Buffer | null {
    const engine = new Engine({nodeId: '', seed: 1, now: 0}, {requestWork: () => undefined} as unknown as Host)
    const whole = new Set(this.load(engine.effects))
    return (bucket) => (whole.has(bucket) ? canonicalSnapshot(engine.keyspace, bucket) : null)
  }

  /** A process begins to write. */
  open(user: SimJournalUser): JournalSink {
    this.incarnations.push(user.incarnation)
    this.#user = user
    this.#isOpen = true
    this.#offset = -this.#entries.length
    this.#isSyncing = false
    this.#failures++
    this.#settle()
    return {
      append: (kind, body) => {
        if (!this.#isOpen) return ++this.#offset + this.#entries.length
        this.#entries.push({kind, body: Buffer.from(body)})
        this.#take(kind, body)
        if (!this.#isSyncing) this.#sync(user.mode === 'always' ? 0 : LAZY_MS)
        return this.#entries.length + this.#offset
      },
      hurry: () => this.#sync(0),
      retry: () => this.#schedule.after(user.delay() + this.retryMs, () => this.#retry(user)),
    }
  }

  #retry(user: SimJournalUser): void {
    if (user !== this.#user || !this.isBroken) return
    if (this.worksAtRetry) this.repair()
    else user.failed()
  }

  #sync(after: number): void {
    const user = this.#user!
    const failures = this.#failures
    if (!this.#isOpen || (this.#isSyncing && after > 0)) return
    this.#isSyncing = true
    const isOver = (): boolean => this.#failures !== failures
    this.#schedule.after(after, () => {
      const end = this.#entries.length
      if (isOver()) return
      this.#schedule.after(user.delay() + this.lateMs, () => {
        if (isOver()) return
        this.#isSyncing = false
        if (this.#failsUnnoticed && end > this.#synced) this.#hole = Math.min(this.#hole, this.#synced)
        this.#synced = Math.max(this.#synced, end)
        user.durable(end + this.#offset)
        if (!isOver() && this.#entries.length > end) this.#sync(user.mode === 'always' ? 0 : LAZY_MS)
      })
    })
  }

  /** Fails all writes until `repair`. `kept` is the share of the unsynced entries that survive, from 0 to 1. */
  fail(kept: number): void {
    if (this.isBroken) return
    this.#failsUnnoticed = this.#user?.countsFailed ?? false
    if (this.#failsUnnoticed) return
    this.isBroken = true
    this.#isOpen = false
    this.#failures++
    this.#isSyncing = false
    const left = this.#synced + Math.floor((this.#entries.length - this.#synced) * kept)
    this.#offset += this.#entries.length - left
    this.#entries = this.#entries.slice(0, left)
    this.#user?.failed()
  }

  repair(): void {
    this.#failsUnnoticed = false
    if (!this.isBroken) return
    this.#settle()
    this.#user?.works(() => {
      this.#isOpen = !this.isBroken
      return this.#table.positions
    })
  }

  /** Opening a log syncs its existing content before relying on it. */
  #settle(): void {
    this.isBroken = false
    this.#synced = this.#entries.length
    this.#table = new SegmentTable()
    for (const {kind, body} of this.#entries) this.#take(kind, body)
  }

  #take(kind: number, body: Buffer): void {
    const words = this.#table.take(kind, body, 0, 0)
    if (words !== null) throw new Error(`an entry must follow what is there: ${words}`)
  }

  /** A power cut: discards the entries that are not durable. */
  cut(): void {
    this.#entries = this.#entries.slice(0, Math.min(this.#synced, this.#hole))
    this.#hole = Infinity
  }
}
