/**
 * Which peers get a bucket's records. Buckets with the same peers share a set, a record writer and so one frame a turn.
 *
 *   effects -> the set's writer ... flush -> one RECORDS message for each peer of the set, stamped with the turn's
 *   ticket
 *
 * `required` peers hold up replies until they have executed the records (rule R3). `receiving` peers are still being
 * copied, and only get the records. When a bucket's required peers have executed everything up to ticket t, its changes
 * up to t are acknowledged. A bucket needs no other bookkeeping.
 *
 * A large group is sorted out of the turn's records and goes to its bucket's lane of each link (peer/lanes.ts), and so
 * do the bucket's later records while that lane is sending.
 */
import {BUCKET_COUNT, LOG_ENTRY_BYTES_MAX} from '../../../constants.ts'
import {RecordWriter} from '../../../record/codec.ts'
import {bytesOf, joinRows, runsOf} from '../../../record/frame-rows.ts'
import {RecordSorter, type SortedRecords} from '../../../record/record-sorter.ts'
import {MESSAGE_RECORDS} from '../peer/message.ts'
import type {Backlog} from './backlog.ts'
import type {Link} from '../peer/link.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Journal} from './journal.ts'

/** A peer of the bucket acknowledges records that it refuses. */
export const DOUBT_REFUSES = 1
/** A synchronous data-log node does not follow the bucket yet. */
export const DOUBT_UNLOGGED = 2

/** Sets that are kept before it is asked which of them are still used. */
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
  /** Some bucket has had required peers. */
  #hasPeers = false
  /** With so many it is time to forget some. */
  #setsMax = SETS_MIN
  readonly #setOf = new Array<ReplicaSet | null>(BUCKET_COUNT).fill(null)
  /** Buckets whose peers changed in the middle of a long change. */
  readonly #late = new Map<number, readonly [readonly number[], readonly number[]]>()
  /** Buckets of which some peer acknowledges what it does not execute, and why (DOUBT_*, added). */
  readonly #doubted = new Map<number, number>()
  /** What was sent, for data-log nodes that are away; null: there are none. */
  backlog: Backlog | null = null
  /** This node's own disk; null: it has none. */
  journal: Journal | null = null
  /** Backups that want every frame. The bytes are theirs only during the call. */
  readonly taps = new Set<(frames: Buffer) => void>()
  /** A larger group, or piece of a snapshot, travels in parts. Tests lower it. */
  largeBytes = LARGE_GROUP_BYTES
  /** What one entry of the log can hold. Tests lower it. */
  entryBytesMax = LOG_ENTRY_BYTES_MAX
  readonly #sorter = new RecordSorter()
  /** Injected bug `drop-record`: forgets one frame in so many. */
  dropEvery = 0
  #frames = 0
  /** Injected bug `ack-majority`. */
  acksMajority = false

  constructor(effects: Effects, linkOf: (index: number) => Link | null) {
    this.#effects = effects
    this.#linkOf = linkOf
  }

  /** From now on the bucket's records go to these peers. Both lists ascending. */
  assign(bucket: number, required: readonly number[], receiving: readonly number[]): void {
    if (this.#effects.isBusy(bucket)) {
      // The records of the long change go to whom they were meant for; the new peers come after it.
      this.#late.set(bucket, [required, receiving])
      return
    }
    const isLate = this.#late.delete(bucket)
    const set = this.#find(required, receiving)
    const before = this.#setOf[bucket]
    if (set === before) return
    this.#switch(bucket, set)
    // The long change was meant for nobody and has no records: an image that was begun before its end begins again.
    if (isLate && !before) this.journal?.hold(bucket, true)
  }

  /** The bucket is not ours any more. */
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

  /** While `isOn` nothing of the bucket counts as acknowledged. `why`: one reason does not end another. */
  doubt(bucket: number, isOn: boolean, why = DOUBT_REFUSES): void {
    const reasons = this.#doubted.get(bucket) ?? 0
    const left = isOn ? reasons | why : reasons & ~why
    if (left === 0) this.#doubted.delete(bucket)
    else this.#doubted.set(bucket, left)
  }

  /** True while a change of the bucket's peers waits. */
  isLate(bucket: number): boolean {
    return this.#late.has(bucket)
  }

  /** True while a large group of the bucket is being sent to a peer that holds up replies. */
  isSending(bucket: number): boolean {
    return this.#setOf[bucket]?.required.some((index) => this.#linkOf(index)?.lanes.sending.has(bucket)) ?? false
  }

  /** Whatever is changed, no reply has to wait: there are no copies, and the disk follows later. */
  get isAlone(): boolean {
    return !this.#hasPeers && this.#doubted.size === 0 && this.journal?.mode !== 'always'
  }

  /**
   * True if every required peer has executed the bucket's records up to this ticket, and (`isOnDisk`) this node's own
   * disk has them, where that is agreed.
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
      if (!link || link.cleanTicket < ticket || link.lanes.cleanTicket(bucket) < ticket) missing++
    }
    return missing <= (this.acksMajority ? set.required.length / 2 : 0)
  }

  /**
   * Of records that may wait (peer/group-commit.ts); Infinity if a reply may leave before some of them. All sets wait
   * or none, because they share the ticket.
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
    if (hadRecords) this.#effects.ticket++
  }

  #flushSet(set: ReplicaSet): void {
    if (set.writer.pendingBytes === 0) return
    if (set.writer.pendingBytes > this.largeBytes || this.#hasLanes(set)) return this.#flushSorted(set)
    const {recordCount} = set.writer
    const frames = set.writer.frame()
    if (this.dropEvery > 0 && ++this.#frames % this.dropEvery === 0) return
    this.backlog?.push(frames)
    const {ticket} = this.#effects
    this.journal?.changed(frames, ticket)
    for (const tap of this.taps) tap(frames)
    for (const index of set.indexes) this.#linkOf(index)?.append(MESSAGE_RECORDS, frames, ticket, recordCount)
  }

  #hasLanes({indexes}: ReplicaSet): boolean {
    for (const index of indexes) if ((this.#linkOf(index)?.lanes.sending.size ?? 0) > 0) return true
    return false
  }

  #flushSorted({indexes, writer}: ReplicaSet): void {
    const {ticket} = this.#effects
    const {recordCount} = writer
    const rows = writer.frames()
    const links = indexes.flatMap((index) => this.#linkOf(index) ?? [])
    const sending = links.flatMap((link) => [...link.lanes.sending])
    const fitsLog = bytesOf(rows) <= this.entryBytesMax
    const sorted =
      !fitsLog || links.some((link) => link.takesParts)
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
   * The turn's records do not fit one entry of the log. A bucket with a group that fits none gets a new snapshot
   * instead.
   */
  #logApart({rest, portions}: SortedRecords, ticket: number): void {
    const oversized = new Set<number>()
    for (const rows of runsOf(rest)) this.journal?.changedRows(rows, ticket)
    for (const {bucket, rows} of portions) {
      if (bytesOf(rows) > this.entryBytesMax) oversized.add(bucket)
      if (!oversized.has(bucket)) this.journal?.changedRows(rows, ticket)
    }
    for (const bucket of oversized) this.journal?.rewrite(bucket)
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

  /** Peers come and go, and each turn goes over all sets: lets go of those that no bucket has any more. */
  #forgetUnused(): void {
    const used = new Set(this.#setOf)
    for (const [key, set] of this.#sets) if (!used.has(set) && set.writer.pendingBytes === 0) this.#sets.delete(key)
    this.#setsMax = Math.max(SETS_MIN, this.#sets.size * 2)
  }
}
