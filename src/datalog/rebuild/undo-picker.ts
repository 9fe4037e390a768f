/**
 * The second pass over a log for an undo, in place of content-picker.ts. It reads to the end of the log, and picks the
 * keys that a flush or a drop has deleted and that no client has written or deleted since.
 *
 *   flush   the bucket's content ends before the flush's group
 *   drop    each document's content ends before its own marked DELETE (record/flush-mark.ts)
 *
 * A later record of such a key becomes a DELETE in the partition files. After a gap in the log, a bucket's next
 * snapshot shows which keys exist, but not which have been deleted meanwhile. So gaps are reported to the caller.
 */
import {tagBucket, tagPrefix} from '../../base/database-tag.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {RecordCursor} from '../../record/codec.ts'
import {isMark, markName} from '../../record/flush-mark.ts'
import {LOG_NOTE, LOG_RECORDS, LOG_SNAPSHOT_BEGIN, SNAPSHOT_RENEWED} from '../../record/log-entry.ts'
import {decodeLogLines, hasFrames} from '../../record/log-entry.ts'
import {reaches} from '../../record/log-position.ts'
import {OP_CLEAR, OP_DELETE, OP_RECEIPT} from '../../record/op.ts'
import {deletionOf} from '../../record/rewrite.ts'
import {GroupReader, type Group} from '../groups.ts'
import {nameOf, type Cut, type CutChoice, type Cuts} from './cuts.ts'
import type {LoggedEntry} from '../types.ts'
import type {LogOutline} from './outline.ts'
import type {PartitionFiles} from './partition-files.ts'

/** Where the log is in a bucket: before the group that has its cut, in that group, or after it. */
const BEFORE = 0
const AT = 1
const AFTER = 2

export interface UndoPicking {
  /** The id with which this undo has marked its own writes, if they are to be counted. */
  readonly ownId?: string | undefined
  /** The tag of a database that was ordinary at the flush, and whose keys now have no prefix. */
  readonly spreadTag?: number | undefined
}

/** Changes that the log has missed. Unix ms. */
export interface Gap {
  /** The time of the last entry of the bucket before the gap, and of the snapshot after it. */
  readonly from: number
  readonly to: number
}

/** What the log has after the flush. */
export interface Aftermath {
  /** Each bucket's position at the end of the log. */
  readonly epoch: Uint32Array
  readonly seq: Float64Array
  /** By bucket, from the beginning of its first gap to the end of its last. */
  readonly gaps: ReadonlyMap<number, Gap>
  /** How many keys have been written under `ownId`. */
  readonly ownKeys: number
}

export class UndoPicker implements Aftermath {
  applied = 0
  ownKeys = 0
  readonly epoch = new Uint32Array(BUCKET_COUNT)
  readonly seq = new Float64Array(BUCKET_COUNT)
  readonly gaps = new Map<number, Gap>()
  readonly #outline: LogOutline
  readonly #files: PartitionFiles
  readonly #cuts: Cuts
  readonly #dropMark: Buffer | null
  readonly #ownId: string | undefined
  readonly #former: {readonly bucket: number; readonly prefix: Buffer} | null
  readonly #reader = new GroupReader()
  readonly #cursor = new RecordCursor()
  readonly #phase = new Uint8Array(BUCKET_COUNT)
  /** Unix ms of each bucket's last entry. */
  readonly #time = new Float64Array(BUCKET_COUNT)
  /** For the buckets that the current group flushes: the keys that it has deleted, or null after a CLEAR. */
  readonly #flushed = new Map<number, Set<string> | null>()
  #entry: number

  constructor(
    outline: LogOutline,
    files: PartitionFiles,
    cuts: Cuts,
    {drop}: CutChoice,
    {ownId, spreadTag}: UndoPicking,
  ) {
    this.#outline = outline
    this.#files = files
    this.#cuts = cuts
    this.#dropMark = drop ? markName(drop.flushId) : null
    this.#ownId = ownId
    this.#former =
      spreadTag === undefined ? null : {bucket: tagBucket(spreadTag), prefix: Buffer.from(tagPrefix(spreadTag))}
    this.#entry = outline.contentFrom?.entry ?? 0
  }

  take(entry: LoggedEntry): void {
    if (hasFrames(entry.kind)) this.#reader.each(entry, (group) => this.#takeGroup(entry, group))
    else if (entry.kind !== LOG_NOTE) this.#takeLines(entry)
    this.#entry++
  }

  #takeLines({kind, body, time}: LoggedEntry): void {
    for (const {bucket, epoch, seq, code} of decodeLogLines(body) ?? []) {
      const isSame = epoch === this.epoch[bucket] && seq === this.seq[bucket]
      const isGap = kind === LOG_SNAPSHOT_BEGIN && code !== SNAPSHOT_RENEWED && !isSame
      if (isGap && (this.#phase[bucket] === AFTER || this.#isSpreadSince))
        this.gaps.set(bucket, {from: this.gaps.get(bucket)?.from ?? (this.#time[bucket] || time), to: time})
      this.#advance(bucket, epoch, seq, time)
    }
  }

  #advance(bucket: number, epoch: number, seq: number, time: number): void {
    this.epoch[bucket] = epoch
    this.seq[bucket] = seq
    this.#time[bucket] = time
  }

  /** True if the keys may have changed under their names in the spread database, in any bucket. */
  get #isSpreadSince(): boolean {
    return this.#former !== null && this.#phase[this.#former.bucket] === AFTER
  }

  #takeGroup({kind, time}: LoggedEntry, group: Group): void {
    const isChange = kind === LOG_RECORDS
    // A flush inside a transaction or script is undone as of the beginning of that.
    for (let i = 0; isChange && i < group.count; i++) {
      const [bucket, epoch, seq] = [group.bucket[i]!, group.epoch[i]!, group.seq[i]!]
      const cut = this.#cuts.get(bucket)
      if (cut && this.#phase[bucket] === BEFORE && reaches(cut, epoch, seq)) this.#phase[bucket] = AT
      this.#advance(bucket, epoch, seq, time)
    }
    for (let i = 0; i < group.count; i++) this.#takeRecord(group, i, isChange)
    for (let i = 0; i < group.count; i++)
      if (this.#phase[group.bucket[i]!] === AT) this.#phase[group.bucket[i]!] = AFTER
    if (this.#flushed.size > 0) this.#flushed.clear()
    if (isChange && this.#ownId !== undefined) this.#countOwn(group, this.#ownId)
  }

  #takeRecord(group: Group, i: number, isChange: boolean): void {
    const bucket = group.bucket[i]!
    const cut = this.#cuts.get(bucket)
    // The keys of a snapshot after a gap have been written since the flush. Other snapshots repeat what is known.
    const isNews = isChange || this.gaps.has(bucket)
    if (isNews && this.#isSpreadSince) this.#leaveOut(this.#open(group, i), this.#former!.prefix, this.#former!.bucket)
    if (cut === undefined || this.#entry < this.#outline.begin[bucket]!) return
    if (cut.deleted) this.#takeOfDrop(group, i, cut.deleted, isNews)
    else if (this.#phase[bucket] === BEFORE) this.#pick(group, i)
    else if (this.#phase[bucket] === AT) this.#takeOfFlush(group, i, cut)
    else if (isNews) this.#leaveOut(this.#open(group, i))
  }

  /**
   * Takes a record of the flush's own group. The flush is a CLEAR, or one DELETE for each key. The rest of a
   * transaction or script may follow.
   */
  #takeOfFlush(group: Group, i: number, cut: Cut): void {
    if (!reaches(cut, group.epoch[i]!, group.seq[i]!)) return
    const record = this.#open(group, i)
    const flushed = this.#flushed.getOrInsertComputed(cut.bucket, () => new Set())
    if (record.op === OP_CLEAR) return void this.#flushed.set(cut.bucket, null)
    if (flushed !== null && record.op === OP_DELETE && flushed.size < flushed.add(nameOf(record)).size) return
    this.#leaveOut(record)
  }

  /** `deleted` counts down the marked DELETEs that each document still has. Only the last one is undone. */
  #takeOfDrop(group: Group, i: number, deleted: Map<string, number>, isNews: boolean): void {
    const record = this.#open(group, i)
    if (record.op === OP_CLEAR) return void (this.#phase[record.bucket] === BEFORE && this.#pick(group, i))
    const name = nameOf(record)
    const left = deleted.get(name)
    if (left === undefined) return
    const isMarked = i > 0 && isMark(this.#dropMark!, group.buf, group.off[i - 1]!, group.end[i - 1]!)
    if (isMarked) deleted.set(name, left - 1)
    if (this.gaps.has(record.bucket) || (left === 0 && isNews)) this.#leaveOut(record)
    else if (left > (isMarked ? 1 : 0)) this.#pick(group, i)
  }

  #pick({bucket, buf, off, end}: Group, i: number): void {
    if (this.#entry >= this.#outline.stop[bucket[i]!]!) return
    this.applied++
    this.#files.add(bucket[i]!, buf, off[i]!, end[i]!)
  }

  /** A later flush leaves out no key, so that the first of two flushes can be undone. */
  #leaveOut(record: RecordCursor, prefix?: Buffer, bucket = record.bucket): void {
    if (record.op === OP_CLEAR || record.op === OP_RECEIPT) return
    const deletion = deletionOf(record, prefix, bucket)
    this.#files.add(bucket, deletion, 0, deletion.length)
  }

  /** The undo's groups begin with the DELETE of its mark or of its temporary key, whose names contain its id. */
  #countOwn(group: Group, id: string): void {
    const first = this.#open(group, 0)
    if (first.op !== OP_DELETE || !nameOf(first).includes(id)) return
    const names = new Set<string>()
    for (let i = 1; i < group.count; i++) names.add(nameOf(this.#open(group, i)))
    for (const name of names) if (!name.includes(id)) this.ownKeys++
  }

  #open({buf, off, end}: Group, i: number): RecordCursor {
    this.#cursor.open(buf, off[i]!, end[i]!)
    this.#cursor.next()
    return this.#cursor
  }
}
