/**
 * Which peers get a bucket's records. Buckets with the same peers share a set, a record writer and so one frame a turn.
 *
 *   effects -> the set's writer ... flush -> one RECORDS message for each peer of the set, with the turn's ticket
 *
 * `required` peers hold up replies until they have executed the records (rule R3). `receiving` peers are still being
 * copied, and only get the records. When a bucket's required peers have executed everything up to ticket t, its changes
 * up to t are acknowledged. A bucket needs no other bookkeeping.
 *
 * A large group is sorted out of the turn's records and goes to its bucket's side queue of each link
 * (peer/side-queues.ts), and so do the bucket's later records while that side queue is sending.
 */
import {BUCKET_COUNT, LOG_ENTRY_BYTES_MAX} from '../../../constants.ts'
import {RecordWriter} from '../../../record/codec.ts'
import {bytesOf, joinRows, runsOf} from '../../../record/frames/frame-rows.ts'
import {RecordSorter, type SortedRecords} from '../../../record/record-sorter.ts'
import {MESSAGE_RECORDS} from '../peer/message.ts'
import type {Backlog} from './backlog.ts'
import type {Link} from '../peer/link.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Journal} from './journal.ts'

/** A reason to doubt a bucket: a peer acknowledges its packets but refuses the records in them. */
export const DOUBT_REFUSES = 1
/** A reason to doubt a bucket: a synchronous data-log node does not follow it yet. */
export const DOUBT_UNLOGGED = 2
/** Replies must wait for a peer that the bucket gets only when its long change ends. */
const DOUBT_LATE = 4

/** Unused sets are not collected until there are at least this many sets. */
const SETS_MIN = 16
const LARGE_GROUP_BYTES = 1024 * 1024

interface ReplicaSet {
  readonly required: readonly number[]
  readonly indexes: readonly number[]
  readonly writer: RecordWriter
}

export class ReplicaSets {
  readonly #effects: Effects
  readonly #linkOf: (index: number) => Link | null
  readonly #sets = new Map<string, ReplicaSet>()
  /** True once any bucket has had a required peer. */
  #hasPeers = false
  /** The number of sets at which the unused ones are collected next. */
  #setsMax = SETS_MIN
  readonly #setOf = new Array<ReplicaSet | null>(BUCKET_COUNT).fill(null)
  /** The new required and receiving peers of buckets that are in a long change. They take effect when it ends. */
  readonly #late = new Map<number, readonly [readonly number[], readonly number[]]>()
  /** The buckets whose acknowledgements cannot be trusted, each with its reasons as DOUBT_* bits. */
  readonly #doubted = new Map<number, number>()
  /** The recently sent records, from which returning peers catch up. Null if no peer can need them. */
  backlog: Backlog | null = null
  /** This node's own log, or null if it has none. */
  journal: Journal | null = null
  /** Callbacks of running backups, which get every frame. The bytes are valid only during the call. */
  readonly taps = new Set<(frames: Buffer) => void>()
  /** A group or snapshot piece that exceeds this size is sent in parts. Tests lower it. */
  largeBytes = LARGE_GROUP_BYTES
  /** The size limit of one journal entry. Tests lower it. */
  entryBytesMax = LOG_ENTRY_BYTES_MAX
  readonly #sorter = new RecordSorter()
  /** Injected bug `drop-record`: drops every nth frame. */
  dropEvery = 0
  #frames = 0
  /** Injected bug `ack-majority`. */
  acksMajority = false

  constructor(effects: Effects, linkOf: (index: number) => Link | null) {
    this.#effects = effects
    this.#linkOf = linkOf
  }

  /** Sends the bucket's records to these peers from now on. Both lists must be in ascending order. */
  assign(bucket: number, required: readonly number[], receiving: readonly number[]): void {
    if (this.#effects.isBusy(bucket)) {
      // Defer the switch: all records of a long change must go to the peers that the bucket had when it began.
      this.#late.set(bucket, [required, receiving])
      return
    }
    const isLate = this.#late.delete(bucket)
    if (isLate) this.doubt(bucket, false, DOUBT_LATE)
    const set = this.#find(required, receiving)
    const before = this.#setOf[bucket]
    if (set === before) return
    this.#switch(bucket, set)
    // The long change had no receivers, so it wrote no records. Restart a journal snapshot that began before it ended.
    if (isLate && !before) this.journal?.hold(bucket, true)
  }

  /** Stops replicating a bucket of which this node is no longer master. */
  release(bucket: number): void {
    this.#late.delete(bucket)
    this.#doubted.delete(bucket)
    this.#switch(bucket, null)
  }

  /**
   * The turn's records so far go to the old peers and to this node's log first. The rest of the turn may write other
   * things of the bucket to the log, such as a new master's snapshot, and the log takes no older record after those.
   */
  #switch(bucket: number, set: ReplicaSet | null): void {
    const before = this.#setOf[bucket]
    this.#effects.passOn(bucket)
    if (before) this.#flushSet(before)
    this.#setOf[bucket] = set
    this.#effects.listen(bucket, set?.writer ?? null)
  }

  /**
   * Sets or clears one reason (`why`) to doubt the bucket. While any reason is set, none of the bucket's changes counts
   * as acknowledged.
   */
  doubt(bucket: number, isOn: boolean, why = DOUBT_REFUSES): void {
    const reasons = this.#doubted.get(bucket) ?? 0
    const left = isOn ? reasons | why : reasons & ~why
    if (left === 0) this.#doubted.delete(bucket)
    else this.#doubted.set(bucket, left)
  }

  /** For a bucket that `isLate`: none of its changes counts as acknowledged until it has its new peers. */
  doubtUntilSwitch(bucket: number): void {
    this.doubt(bucket, true, DOUBT_LATE)
  }

  /** True while a change of the bucket's peers waits for a long change to end. */
  isLate(bucket: number): boolean {
    return this.#late.has(bucket)
  }

  /** True while a large group of the bucket is being sent to a peer that holds up replies. */
  isSending(bucket: number): boolean {
    return this.#setOf[bucket]?.required.some((index) => this.#linkOf(index)?.sideQueues.sending.has(bucket)) ?? false
  }

  /** True if no reply has to wait for a peer or a sync: there are no required peers, and the mode is not `always`. */
  get isAlone(): boolean {
    return !this.#hasPeers && this.#doubted.size === 0 && this.journal?.mode !== 'always'
  }

  /**
   * True if every required peer has executed the bucket's records up to this ticket. With `isOnDisk`, the default under
   * `--fsync always`, they must also be on this node's disk.
   */
  isClean(bucket: number, ticket: number, isOnDisk = this.journal?.mode === 'always'): boolean {
    if (this.#doubted.size > 0 && this.#doubted.has(bucket)) return false
    if (ticket === 0) return true
    const set = this.#setOf[bucket]
    if (!set || (set.required.length === 0 && !isOnDisk)) return true
    if (ticket >= this.#effects.ticket && (set.writer.pendingBytes > 0 || this.#effects.isHeldBack(bucket)))
      return false
    if (isOnDisk && (this.journal!.turns.cleanTicket < ticket || this.journal!.isUnsaved(bucket))) return false
    let missing = 0
    for (const index of set.required) {
      const link = this.#linkOf(index)
      if (!link || link.cleanTicket < ticket || link.sideQueues.cleanTicket(bucket) < ticket) missing++
    }
    return missing <= (this.acksMajority ? set.required.length / 2 : 0)
  }

  /** True if the records up to this ticket are in the journal's file, or if replies do not wait for that. */
  isWritten(ticket: number): boolean {
    const {journal} = this
    if (ticket === 0 || !journal?.awaitsWrites) return true
    if (!journal.turns.hasWritten(ticket)) return false
    if (ticket < this.#effects.ticket) return true
    for (const {writer} of this.#sets.values()) if (writer.pendingBytes > 0) return false
    return !this.#effects.holdsAnyBack
  }

  /**
   * The size of the pending records that group commit may delay (peer/group-commit.ts). Infinity, which forbids a
   * delay, if some of them have no required peer and so hold up no reply. All sets wait or none, because they share the
   * ticket.
   */
  get delayableBytes(): number {
    let bytes = 0
    for (const {writer, required} of this.#sets.values())
      if (writer.pendingBytes > 0) bytes += required.length === 0 ? Infinity : writer.pendingBytes
    return bytes
  }

  /** Hands the turn's records to the links; they leave with the links' next flush. */
  flush(): void {
    if (this.#late.size > 0) this.#assignLate()
    this.#effects.passAllOn()
    let hadRecords = false
    for (const set of this.#sets.values()) {
      if (set.writer.pendingBytes === 0) continue
      hadRecords = true
      this.#flushSet(set)
    }
    this.#effects.endTurn(hadRecords)
  }

  #flushSet(set: ReplicaSet): void {
    if (set.writer.pendingBytes === 0) return
    if (set.writer.pendingBytes > this.largeBytes || this.#hasSideQueues(set)) return this.#flushSorted(set)
    const {recordCount} = set.writer
    const frames = set.writer.frame()
    if (this.dropEvery > 0 && ++this.#frames % this.dropEvery === 0) return
    this.backlog?.push(frames)
    const {ticket} = this.#effects
    this.journal?.changed(frames, ticket)
    for (const tap of this.taps) tap(frames)
    for (const index of set.indexes) this.#linkOf(index)?.append(MESSAGE_RECORDS, frames, ticket, recordCount)
  }

  #hasSideQueues({indexes}: ReplicaSet): boolean {
    for (const index of indexes) if ((this.#linkOf(index)?.sideQueues.sending.size ?? 0) > 0) return true
    return false
  }

  #flushSorted({indexes, writer}: ReplicaSet): void {
    const {ticket} = this.#effects
    const {recordCount} = writer
    const rows = writer.frames()
    const links = indexes.flatMap((index) => this.#linkOf(index) ?? [])
    const sending = links.flatMap((link) => [...link.sideQueues.sending])
    const fitsLog = bytesOf(rows) <= this.entryBytesMax
    const sorted =
      !fitsLog || links.length > 0
        ? this.#sorter.sort(rows, sending, this.largeBytes)
        : {rest: rows, restRecords: recordCount, portions: []}
    if (fitsLog) this.journal?.changedRows(rows, ticket)
    else this.#logApart(sorted, ticket)
    for (const tap of this.taps) tap(joinRows(rows))
    this.backlog?.pushRows(sorted.rest)
    for (const portion of sorted.portions) this.backlog?.pushRows(portion.rows)
    const rest = links.length === 0 || sorted.restRecords === 0 ? null : joinRows(sorted.rest)
    for (const link of links) {
      if (rest) link.append(MESSAGE_RECORDS, rest, ticket, sorted.restRecords)
      for (const portion of sorted.portions) link.give({...portion, type: MESSAGE_RECORDS, ticket})
    }
  }

  /**
   * Logs a turn's records that do not fit into one journal entry as several entries. A bucket whose records are too
   * large for any entry gets a new snapshot instead.
   */
  #logApart({rest, portions}: SortedRecords, ticket: number): void {
    const oversized = new Set<number>()
    for (const rows of runsOf(rest)) this.journal?.changedRows(rows, ticket)
    for (const {bucket, rows} of portions) {
      if (bytesOf(rows) > this.entryBytesMax) oversized.add(bucket)
      if (!oversized.has(bucket)) this.journal?.changedRows(rows, ticket)
    }
    for (const bucket of oversized) this.journal?.rewrite(bucket, ticket)
  }

  #assignLate(): void {
    for (const [bucket, [required, receiving]] of [...this.#late]) {
      if (!this.#effects.isBusy(bucket)) this.assign(bucket, required, receiving)
    }
  }

  #find(required: readonly number[], receiving: readonly number[]): ReplicaSet | null {
    const isWantedHere = this.backlog !== null || this.journal?.isOn === true || this.taps.size > 0
    if (required.length === 0 && receiving.length === 0 && !isWantedHere) return null
    const key = `${required.join(',')}|${receiving.join(',')}`
    let set = this.#sets.get(key)
    if (required.length > 0) this.#hasPeers = true
    if (!set) {
      if (this.#sets.size >= this.#setsMax) this.#forgetUnused()
      set = {required: [...required], indexes: [...required, ...receiving], writer: new RecordWriter()}
      this.#sets.set(key, set)
    }
    return set
  }

  /** Removes the sets that no bucket uses. They accumulate as peers change, and every turn iterates over all sets. */
  #forgetUnused(): void {
    const used = new Set(this.#setOf)
    for (const [key, set] of this.#sets) if (!used.has(set) && set.writer.pendingBytes === 0) this.#sets.delete(key)
    this.#setsMax = Math.max(SETS_MIN, this.#sets.size * 2)
  }
}
