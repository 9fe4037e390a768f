/**
 * The first pass over a log. For each bucket it finds the range of entries that holds its content. A snapshot counts
 * once its SNAPSHOT_END is present, and the bucket's content is that snapshot plus the records after it.
 *
 *   entry     0        1..7       8         9...        20        21...            end
 *           BEGIN  snapshot, records END     records      BEGIN   snapshot (no END)
 *           ^ begin               ^ whole              ^ stop
 *
 * The content stops where the next snapshot begins, even if that one was never finished. Later records follow a state
 * that the log does not have, and mixing them with earlier ones would give a state that never existed. Such a bucket is
 * `unfinished`: consistent, but older than the log's end. So is a bucket that has changed in a gap of the log, if the
 * wanted time lies in that gap. Each record is checked against the previous position, so that no gap goes unnoticed.
 */
import {BUCKET_COUNT} from '../../constants.ts'
import {
  SNAPSHOT_DROPPED,
  SNAPSHOT_RENEWED,
  decodeLogLines,
  LOG_EPOCH,
  LOG_SNAPSHOT,
  LOG_SNAPSHOT_BEGIN,
  LOG_SNAPSHOT_END,
  LOG_NOTE,
  LOG_RECORDS,
} from '../../record/log-entry.ts'
import {LOG_BEGUN, LOG_NONE, LOG_WHOLE, LogPositions} from '../../record/log-position.ts'
import {damaged, GroupReader} from '../groups.ts'
import {decodeCatalog, isCatalogNote, type RecordedCatalog} from '../../record/catalog.ts'
import {TornEnd} from './transactions.ts'
import {isUserChangesNote, withUserChanges} from '../../record/user-changes.ts'
import type {LogLine} from '../../record/log-entry.ts'
import type {Cuts} from './cuts.ts'
import type {Group} from '../groups.ts'
import type {LoggedEntry, LogPlace} from '../types.ts'

/** An entry number that means "not in this log" or "continues to the end". */
export const NEVER = Infinity
/** After a gap, the changes of one master may arrive this long before the first snapshots of another. */
const REJOIN_MS = 5_000

/**
 * A bucket's state in an outline. Unknown: the log has no complete snapshot of it. Whole: the log has one. Unfinished:
 * the log has one, but has missed later changes.
 */
export const BUCKET_UNKNOWN = 0
export const BUCKET_WHOLE = 1
export const BUCKET_UNFINISHED = 2

export interface OutlineOptions {
  /** Unix ms: snapshots that were finished later do not count. Default: none is too late. */
  readonly until?: number | undefined
  /** Snapshots that were finished after the cut of their bucket do not count either. */
  readonly cuts?: Cuts | undefined
  /** Continue after a gap: record it in `gaps`, and accept the entries that follow. */
  readonly isSalvage?: boolean
}

/** Entries are counted from 0; the second reading must count the same ones. */
export class LogOutline {
  /** Entry of the SNAPSHOT_BEGIN with which the content begins; NEVER: the bucket is unknown. */
  readonly begin = new Float64Array(BUCKET_COUNT).fill(NEVER)
  /** Entry of that snapshot's SNAPSHOT_END. */
  readonly whole = new Float64Array(BUCKET_COUNT).fill(NEVER)
  /** Entry at which the content stops: the next SNAPSHOT_BEGIN, or NEVER. */
  readonly stop = new Float64Array(BUCKET_COUNT).fill(NEVER)
  /** Position to which the content leads, if no time cuts it off. */
  readonly epoch = new Uint32Array(BUCKET_COUNT)
  readonly seq = new Float64Array(BUCKET_COUNT)
  /** Buckets in which records are missing (`isSalvage`). */
  readonly gaps = new Set<number>()
  entries = 0
  /** The first entry of each segment, in order. */
  readonly segments: {readonly segment: number; readonly entry: number}[] = []
  records = 0
  /** The last entry that was looked at; null: there is none. */
  end: LogPlace | null = null
  /** Unix ms of the last entry. */
  lastTime = 0
  /** Unix ms at which the first snapshot was finished; NEVER: none was. */
  firstWholeTime = NEVER
  readonly tornEnd = new TornEnd()

  #catalog: RecordedCatalog | undefined
  /** The notes of changed users that have followed `#catalog`. */
  readonly #userChanges: {readonly body: Buffer; readonly segment: number; readonly offset: number}[] = []
  readonly #options: OutlineOptions
  readonly #reader = new GroupReader()
  /** Each bucket's position after the entries read so far. */
  readonly #positions = new LogPositions()
  /** Entry of the last SNAPSHOT_BEGIN, and whether that was before `until`. */
  readonly #begun = new Float64Array(BUCKET_COUNT).fill(NEVER)
  readonly #isPending = new Uint8Array(BUCKET_COUNT)
  /** The last SNAPSHOT_BEGIN was that of a renewal. */
  readonly #isRenewed = new Uint8Array(BUCKET_COUNT)
  /** The bucket has a change after `until`, so the log has missed none before that time. */
  readonly #hasPassedUntil = new Uint8Array(BUCKET_COUNT)
  /** Unix ms of the first entry after `until` that came from a master. */
  #firstLateTime = NEVER
  /** Undefined until the log resumes after a gap, later than `until`. */
  #isUntilInGap: boolean | undefined

  constructor(options: OutlineOptions = {}) {
    this.#options = options
  }

  /** BUCKET_*. */
  stateOf(bucket: number): number {
    if (this.begin[bucket] === NEVER) return BUCKET_UNKNOWN
    return this.#isPending[bucket] === 1 ? BUCKET_UNFINISHED : BUCKET_WHOLE
  }

  /** The segment in which the content begins, and its first entry; null: there is no content. */
  get contentFrom(): {readonly segment: number; readonly entry: number} | null {
    const first = this.begin.reduce((least, entry) => Math.min(least, entry), NEVER)
    return first === NEVER ? null : (this.segments.findLast(({entry}) => entry <= first) ?? null)
  }

  /** Takes the next entry. Errors: E_LOG_DAMAGED. */
  take(entry: LoggedEntry): void {
    if (this.end?.segment !== entry.segment) this.segments.push({segment: entry.segment, entry: this.entries})
    if (entry.kind !== LOG_NOTE && this.#isLate(entry)) this.#firstLateTime = Math.min(this.#firstLateTime, entry.time)
    this.#takeContent(entry)
    this.entries++
    this.end = {segment: entry.segment, offset: entry.offset}
    this.lastTime = entry.time
  }

  #takeContent(entry: LoggedEntry): void {
    switch (entry.kind) {
      case LOG_RECORDS:
        return this.#reader.each(entry, (group) => this.#takeRecords(entry, group))
      case LOG_SNAPSHOT:
        return this.#reader.each(entry, (group) => {
          this.records += group.count
        })
      case LOG_SNAPSHOT_BEGIN:
      case LOG_SNAPSHOT_END:
      case LOG_EPOCH:
        return this.#takeLines(entry)
      case LOG_NOTE:
        if (isCatalogNote(entry.kind, entry.body) && !this.#isLate(entry)) this.#takeCatalog(entry)
        if (isUserChangesNote(entry.kind, entry.body) && !this.#isLate(entry))
          this.#userChanges.push({body: Buffer.from(entry.body), segment: entry.segment, offset: entry.offset})
        return
      default:
        throw damaged(entry.segment, entry.offset, `there is no kind of entry ${entry.kind}`)
    }
  }

  /** Undefined: an older kv wrote the log, and there never were functions. Errors: E_LOG_DAMAGED. */
  get catalog(): RecordedCatalog | undefined {
    const notes = this.#userChanges.splice(0)
    if (notes.length === 0 || this.#catalog === undefined) return this.#catalog
    const changed = withUserChanges(
      this.#catalog,
      notes.map(({body}) => body),
    )
    if (changed === null) throw damaged(notes[0]!.segment, notes[0]!.offset, 'its users cannot be read')
    return (this.#catalog = changed)
  }

  #takeCatalog(entry: LoggedEntry): void {
    const {body, segment, offset} = entry
    const catalog = decodeCatalog(body)
    if (catalog === null) throw damaged(segment, offset, 'its functions cannot be read')
    // A flush also drops search indexes. A reading that ends before it keeps them. The drop travels through Raft, so it
    // can reach the log before the flush's own records.
    const isCut = [...(this.#options.cuts?.values() ?? [])].some(
      ({place, time}) => isAfter(entry, place) || entry.time >= time,
    )
    const {indexes = []} = catalog
    const kept = this.#catalog?.indexes?.filter(
      (old) => isCut && !indexes.some(({name, tag}) => name === old.name && tag === old.tag),
    )
    this.#userChanges.length = 0
    this.#catalog = kept?.length ? {...catalog, indexes: [...indexes, ...kept]} : catalog
  }

  #takeRecords(entry: LoggedEntry, group: Group): void {
    const positions = this.#positions
    const isLate = group.time > (this.#options.until ?? NEVER)
    this.records += group.count
    this.tornEnd.take(group, entry.time)
    for (let i = 0; i < group.count; i++) {
      const bucket = group.bucket[i]!
      if (isLate) this.#hasPassedUntil[bucket] = 1
      if (positions.record(bucket, group.epoch[i]!, group.firstSeq[i]!, group.seq[i])) {
        this.#goTo(bucket)
        continue
      }
      // A bucket's records are useless before its first snapshot, whatever their position.
      if (positions.state[bucket] === LOG_NONE) continue
      const words = `record ${group.epoch[i]}.${group.seq[i]} of bucket ${bucket}`
      this.#miss(entry, bucket, words)
      positions.epoch[bucket] = group.epoch[i]!
      positions.seq[bucket] = group.seq[i]!
      this.#goTo(bucket)
    }
  }

  /** Advances the bucket's content to the log's current position, unless another snapshot was begun. */
  #goTo(bucket: number): void {
    if (this.stop[bucket] !== NEVER || this.#positions.state[bucket] !== LOG_WHOLE) return
    this.epoch[bucket] = this.#positions.epoch[bucket]!
    this.seq[bucket] = this.#positions.seq[bucket]!
  }

  /** Notes a gap before this entry. Errors: E_LOG_DAMAGED, unless `isSalvage` is set. */
  #miss({segment, offset}: LoggedEntry, bucket: number, what: string): void {
    const {epoch, seq} = this.#positions
    if (!this.#options.isSalvage)
      throw damaged(segment, offset, `${what} does not follow ${epoch[bucket]}.${seq[bucket]}`)
    this.gaps.add(bucket)
  }

  #takeLines(entry: LoggedEntry): void {
    const lines = decodeLogLines(entry.body)
    if (lines === null) throw damaged(entry.segment, entry.offset, 'its lines cannot be read')
    for (const line of lines) {
      const {bucket} = line
      // The line belongs to a snapshot whose segment has been removed.
      if (entry.kind !== LOG_SNAPSHOT_BEGIN && this.#positions.state[bucket] === LOG_NONE) continue
      if (entry.kind === LOG_SNAPSHOT_BEGIN && this.#isLate(entry)) this.#noteLateSnapshot(entry, line)
      if (!this.#follows(entry.kind, line)) {
        this.#miss(entry, bucket, `position ${line.epoch}.${line.seq} of bucket ${bucket}`)
        if (entry.kind === LOG_EPOCH) this.#positions.epoch[bucket] = line.epoch
        continue
      }
      // The content of a complete bucket continues until its renewal ends, because a partial renewal changes nothing.
      const isRenewal = entry.kind === LOG_SNAPSHOT_BEGIN && this.#positions.state[bucket] === LOG_WHOLE
      if (entry.kind === LOG_SNAPSHOT_BEGIN && line.code === SNAPSHOT_DROPPED) this.#drop(entry, bucket)
      else if (isRenewal) this.#begun[bucket] = this.entries
      else if (entry.kind === LOG_SNAPSHOT_BEGIN) this.#beginSnapshot(entry, bucket)
      else if (entry.kind === LOG_SNAPSHOT_END) this.#endSnapshot(entry, bucket)
      else this.#goTo(bucket)
    }
  }

  /** A snapshot at a new position ends a gap. `until` lies in that gap if the log has been silent since that time. */
  #noteLateSnapshot({time}: LoggedEntry, {bucket, seq, code}: LogLine): void {
    if (code === SNAPSHOT_DROPPED || this.#positions.state[bucket] !== LOG_WHOLE) return
    if (seq === this.#positions.seq[bucket]) return
    this.#isUntilInGap ??= time - this.#firstLateTime < REJOIN_MS
    if (this.#isUntilInGap && this.#hasPassedUntil[bucket] === 0) this.#isPending[bucket] = 1
  }

  /**
   * Advances the bucket's position, and returns false if the line does not follow it. An EPOCH line is valid during a
   * renewal: the bucket is complete and may get a new master. But once its old snapshot has been removed, the positions
   * no longer show that it is complete.
   */
  #follows(kind: number, line: LogLine): boolean {
    const {state, epoch, seq} = this.#positions
    const {bucket} = line
    if (kind === LOG_SNAPSHOT_BEGIN) this.#isRenewed[bucket] = Number(line.code === SNAPSHOT_RENEWED)
    const isInRenewal = state[bucket] === LOG_BEGUN && this.#isRenewed[bucket] === 1
    if (kind !== LOG_EPOCH || !isInRenewal) return this.#positions.line(kind, line)
    if (line.seq !== seq[bucket] || line.epoch < epoch[bucket]!) return false
    epoch[bucket] = line.epoch
    return true
  }

  #isLate(entry: LoggedEntry, bucket = -1): boolean {
    const cut = this.#options.cuts?.get(bucket)
    return entry.time > (this.#options.until ?? NEVER) || (cut !== undefined && isAfter(entry, cut.place))
  }

  /** Handles SNAPSHOT_DROPPED: the log's writer no longer holds the bucket. */
  #drop(entry: LoggedEntry, bucket: number): void {
    if (!this.#isLate(entry, bucket)) this.forget(bucket)
  }

  /** Marks the bucket as unknown. */
  forget(bucket: number): void {
    this.begin[bucket] = this.whole[bucket] = this.stop[bucket] = NEVER
    this.#isPending[bucket] = 0
  }

  #beginSnapshot(entry: LoggedEntry, bucket: number): void {
    this.#begun[bucket] = this.entries
    if (this.begin[bucket] !== NEVER && this.stop[bucket] === NEVER) this.stop[bucket] = this.entries
    if (!this.#isLate(entry, bucket)) this.#isPending[bucket] = 1
  }

  #endSnapshot(entry: LoggedEntry, bucket: number): void {
    this.firstWholeTime = Math.min(this.firstWholeTime, entry.time)
    this.tornEnd.reach(bucket, entry.time)
    if (this.#isLate(entry, bucket)) return
    this.begin[bucket] = this.#begun[bucket]!
    this.whole[bucket] = this.entries
    this.stop[bucket] = NEVER
    this.#isPending[bucket] = 0
    this.gaps.delete(bucket)
    this.#goTo(bucket)
  }
}

/** Reads all entries, or those up to `end` (that one included). Errors: E_LOG_DAMAGED, those of the reader. */
export async function outlineLog(
  entries: AsyncIterable<LoggedEntry>,
  options: OutlineOptions & {readonly end?: LogPlace | undefined} = {},
): Promise<LogOutline> {
  const outline = new LogOutline(options)
  for await (const entry of entries) {
    if (options.end && isAfter(entry, options.end)) break
    outline.take(entry)
  }
  return outline
}

export function isAfter(a: LogPlace, b: LogPlace): boolean {
  return a.segment !== b.segment ? a.segment > b.segment : a.offset > b.offset
}
