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
  /** Of a sync, now, ms. */
  delay(): number
  durable(mark: number): void
  failed(): void
  /** The process calls `reopen` when it next runs, and learns how far the log is. */
  works(reopen: () => LogPositions): void
}

export class SimJournal {
  readonly #schedule: Schedule
  #entries: LogEntry[] = []
  /** What the real writer keeps, too, and refuses entries by. */
  #table = new SegmentTable()
  #synced = 0
  readonly incarnations: string[] = []
  #user: SimJournalUser | null = null
  /** The number of an entry for its process, less its place here. */
  #offset = 0
  #isSyncing = false
  /** Grows with each failure: syncs of before say nothing any more. */
  #failures = 0
  isBroken = false
  /**
   * A writer that has failed takes nothing more, also if the disk works again before its paused process has heard of
   * either.
   */
  #isOpen = false
  /** What each sync takes longer than others do, ms. */
  lateMs = 0
  /** Injected bug: syncs fail and nobody cares, and where the first entry stands that only the system's memory has. */
  #failsUnnoticed = false
  #hole = Infinity
  /** For scenarios: the failed disk has room again, which the node learns only if it asks for a try. */
  worksAtRetry = false

  constructor(schedule: Schedule) {
    this.#schedule = schedule
  }

  /**
   * Fills an empty engine with what is there; returns the buckets that are whole. `skipsOldImages`: an injected bug.
   */
  load(effects: Effects, skipsOldSnapshots = false): readonly number[] {
    const table = new SegmentTable()
    this.#entries.forEach(({kind, body}, i) => {
      if (i % SEGMENT_ENTRIES === 0) table.begin(segmentOf(i), 0)
      table.takeOwn(kind, [body], 0, 0)
    })
    if (skipsOldSnapshots) table.snapshot.set(table.begun)
    const content = new JournalContent(effects, table.firstSegments())
    // As if all files were gone that may go.
    const neededFrom = table.neededFrom(Infinity)
    for (const [i, {kind, body}] of this.#entries.entries()) {
      const problem = segmentOf(i) < neededFrom ? null : content.take(kind, body, segmentOf(i))
      if (problem !== null) throw new Error(problem)
    }
    return content.end()
  }

  /** A function that gives a bucket's content as the disk has it; null if it is not whole there. */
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
      retry: () => this.#schedule.after(user.delay(), () => this.#retry(user)),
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

  /** Nothing can be written for a while. `kept`: how much of what was not synced is there afterwards, 0 to 1. */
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

  /** Whoever opens a log makes durable what is there before it counts. */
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

  /** The power goes. */
  cut(): void {
    this.#entries = this.#entries.slice(0, Math.min(this.#synced, this.#hole))
    this.#hole = Infinity
  }
}
