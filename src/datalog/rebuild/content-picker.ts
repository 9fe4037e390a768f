/** The second pass over a log. It picks the records that make up the content, and adds them to the partition files. */
import {BUCKET_COUNT} from '../../constants.ts'
import {LOG_SNAPSHOT, LOG_RECORDS} from '../../record/log-entry.ts'
import {reaches} from '../../record/log-position.ts'
import {GroupReader, type Group} from '../groups.ts'
import {NEVER, type LogOutline} from './outline.ts'
import type {LoggedEntry} from '../types.ts'
import type {Cuts} from './cuts.ts'
import type {PartitionFiles} from './partition-files.ts'

export interface Picking {
  /** Default: all. */
  readonly buckets?: ReadonlySet<number> | undefined
  /** Unix ms. */
  readonly until?: number | undefined
}

export class ContentPicker {
  applied = 0
  readonly #outline: LogOutline
  readonly #files: PartitionFiles
  readonly #picking: Picking
  readonly #cuts: Cuts | undefined
  readonly #reader = new GroupReader()
  /** The bucket's content has reached `until` or its cut. */
  readonly #isCut = new Uint8Array(BUCKET_COUNT)
  #entry: number

  constructor(outline: LogOutline, files: PartitionFiles, picking: Picking, cuts: Cuts | undefined) {
    this.#outline = outline
    this.#files = files
    this.#picking = picking
    this.#cuts = cuts
    this.#entry = outline.contentFrom?.entry ?? 0
  }

  take(entry: LoggedEntry): void {
    if (entry.kind === LOG_RECORDS || entry.kind === LOG_SNAPSHOT) {
      this.#reader.each(entry, (group) => {
        if (this.#cuts) this.#applyCuts(group, this.#cuts)
        this.#takeGroup(group)
      })
    }
    this.#entry++
  }

  #applyCuts({count, bucket, epoch, seq}: Group, cuts: Cuts): void {
    for (let i = 0; i < count; i++) {
      const cut = cuts.get(bucket[i]!)
      if (cut && reaches(cut, epoch[i]!, seq[i]!)) this.#cut(cut.bucket)
    }
  }

  #takeGroup(group: Group): void {
    const isLate = group.time > (this.#picking.until ?? NEVER)
    for (let i = 0; i < group.count; i++) {
      const bucket = group.bucket[i]!
      if (!this.#isContent(bucket) || (isLate && this.#cut(bucket))) continue
      this.applied++
      this.#files.add(bucket, group.buf, group.off[i]!, group.end[i]!)
    }
  }

  #isContent(bucket: number): boolean {
    if (this.#isCut[bucket] === 1 || this.#picking.buckets?.has(bucket) === false) return false
    return this.#entry >= this.#outline.begin[bucket]! && this.#entry < this.#outline.stop[bucket]!
  }

  /** Ends the bucket's content before the current group. Returns false, and does not, if its snapshot is still open. */
  #cut(bucket: number): boolean {
    if (this.#entry < this.#outline.whole[bucket]!) return false
    this.#isCut[bucket] = 1
    return true
  }
}
