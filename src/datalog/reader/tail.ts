/**
 * Selects the records and lines of a log that `kv log tail` shows, in order. The entries come from a `TailSource`.
 *
 * Hot path: an unwanted record costs only reading its numbers, and creates no object. Wanted records go to the sink at
 * the cursor.
 */
import {NO_TAG, tagBucket} from '../../base/database-tag.ts'
import {SPREAD_TAG, hiddenBytes, ownerOf, tagOfDatabase, type DatabaseLayout} from '../../base/spread.ts'
import {matchesGlobAt} from '../../base/glob.ts'
import {
  Change,
  FRAME_HEAD_BYTES,
  PartsReader,
  RecordCursor,
  RecordWriter,
  walkFrames,
  walkSealed,
} from '../../record/codec.ts'
import {
  decodeLogLines,
  SNAPSHOT_GAP,
  LOG_EPOCH,
  LOG_SNAPSHOT,
  LOG_SNAPSHOT_BEGIN,
  LOG_SNAPSHOT_END,
  LOG_NOTE,
  LOG_RECORDS,
} from '../../record/log-entry.ts'
import {OP_CLEAR, OP_MAX, OP_NAMES, OP_PARTS, OP_RECEIPT} from '../../record/op.ts'
import {damaged} from '../groups.ts'
import {NEVER} from '../rebuild/outline.ts'
import {isReceipt} from '../../record/receipt.ts'
import {decodeCatalog, isCatalogNote} from '../../record/catalog.ts'
import {withoutPasswords} from '../../record/user-changes.ts'
import type {LogLine} from '../../record/log-entry.ts'
import type {LoggedEntry, LogPlace, ReadOptions} from '../types.ts'

/** Where entries come from. */
export interface TailSource {
  entries(options: ReadOptions): AsyncIterable<LoggedEntry>
}

/** The display names of entries that hold no records, by kind. */
export const LINE_NAMES: Readonly<Record<number, string>> = {
  [LOG_SNAPSHOT_BEGIN]: 'image-begin',
  [LOG_SNAPSHOT_END]: 'image-end',
  [LOG_EPOCH]: 'epoch',
  [LOG_NOTE]: 'note',
}

/** The op of the next record of the group, which may be in the next frame. The first byte of a frame is no op. */
function nextOp({buf, recordEnd}: RecordCursor): number | undefined {
  return buf[buf[recordEnd]! > OP_MAX ? recordEnd + FRAME_HEAD_BYTES : recordEnd]
}

/** Everything that `ops` of a filter may name. */
export const TAIL_OPS: readonly string[] = [
  ...OP_NAMES.filter((_, op) => op > 0 && op !== OP_PARTS && op !== OP_RECEIPT),
  ...Object.values(LINE_NAMES),
]

export interface TailFilter {
  readonly buckets?: ReadonlySet<number> | undefined
  /**
   * A glob, matched against the stored key or its name in its database. With it, lines and notes (which have no key)
   * are shown only if `ops` names them.
   */
  readonly key?: Buffer | undefined
  /**
   * Hides lines and notes as `key` does. After SWAPDB the filter follows the database, starting at the catalog note
   * that records the swap.
   */
  readonly db?: number | undefined
  /** Names from TAIL_OPS. */
  readonly ops?: ReadonlySet<string> | undefined
  /** Unix ms. Compared with the time at which a change was made, or a line or note was written. */
  readonly since?: number | undefined
  readonly until?: number | undefined
  /**
   * Also show snapshots: their records, beginnings and ends. Otherwise only the beginning of a snapshot that follows a
   * gap is shown.
   */
  readonly images: boolean
}

export interface TailSink {
  /** Gets the record at the cursor. `isSnapshot`: the record is part of a snapshot, not a change made at that time. */
  record(record: RecordCursor, isSnapshot: boolean, entry: LoggedEntry): void
  /** Lines of one entry, at least one; those of one call have the same code. */
  lines(name: string, lines: readonly LogLine[], entry: LoggedEntry): void
  note(text: string, entry: LoggedEntry): void
}

export class Tail {
  readonly #filter: TailFilter
  readonly #sink: TailSink
  readonly #cursor = new RecordCursor()
  readonly #partCursor = new RecordCursor()
  readonly #parts = new RecordWriter()
  readonly #isOpWanted: boolean[]
  readonly #since: number
  readonly #until: number
  /** The tag of the wanted database. */
  #tag: number
  #layout: DatabaseLayout = {}

  constructor(filter: TailFilter, sink: TailSink) {
    this.#filter = filter
    this.#sink = sink
    this.#isOpWanted = OP_NAMES.map((name) => filter.ops?.has(name) ?? true)
    this.#since = filter.since ?? -NEVER
    this.#until = filter.until ?? NEVER
    this.#tag = filter.db ?? NO_TAG
  }

  /** Passes the parts of an entry that match the filter to the sink. Errors: E_LOG_DAMAGED. */
  take(entry: LoggedEntry): void {
    const {db} = this.#filter
    if (db !== undefined && isCatalogNote(entry.kind, entry.body)) {
      this.#layout = decodeCatalog(entry.body) ?? {}
      this.#tag = tagOfDatabase(this.#layout, db)
    }
    if (entry.kind === LOG_RECORDS) this.#takeRecords(entry, false)
    else if (entry.kind === LOG_SNAPSHOT) {
      if (this.#filter.images) this.#takeRecords(entry, true)
    } else if (this.#isLineWanted(entry)) this.#takeOther(entry)
  }

  #takeRecords(entry: LoggedEntry, isSnapshot: boolean): void {
    const {body, segment, offset} = entry
    const show = (record: RecordCursor): void => {
      if (this.#isWanted(record)) this.#sink.record(record, isSnapshot, entry)
    }
    const fault = walkFrames(body, this.#cursor, (record) => {
      // A receipt ends its group and is not shown, so the record before it counts as the last.
      record.isGroupEnd ||= nextOp(record) === OP_RECEIPT
      if (record.op === OP_PARTS) this.#expand(record, isSnapshot, show)
      else show(record)
    })
    if (fault !== null) throw damaged(segment, offset, fault)
  }

  /** Shows a record of PARTS as the records that it stands for. */
  #expand(record: RecordCursor, isSnapshot: boolean, show: (part: RecordCursor) => void): void {
    const change = new Change()
    change.read(record)
    const parts = new PartsReader().open(change)
    for (let seq = record.firstSeq; parts.next(change); seq++) {
      if (!isSnapshot) change.seq = Math.max(0, Math.min(seq, record.seq))
      this.#parts.write(change)
    }
    let left = this.#parts.recordCount
    walkSealed(this.#parts.frame(), this.#partCursor, (part) => {
      part.isGroupEnd = record.isGroupEnd && (isSnapshot || --left === 0)
      show(part)
    })
  }

  #isWanted(record: RecordCursor): boolean {
    const {buckets, key, db} = this.#filter
    if (!this.#isOpWanted[record.op] || record.time < this.#since || record.time > this.#until) return false
    if (buckets?.has(record.bucket) === false || isReceipt(record)) return false
    if (key === undefined && db === undefined) return true
    const {buf, keyOff, keyLen} = record
    const tag = ownerOf(this.#layout.spread, buf, keyOff, keyLen)
    const isOfDatabase = (): boolean =>
      record.op === OP_CLEAR ? this.#tag === SPREAD_TAG || record.bucket === tagBucket(this.#tag) : tag === this.#tag
    if (db !== undefined && !isOfDatabase()) return false
    const matches = (from: number): boolean => matchesGlobAt(key!, 0, key!.length, buf, from, keyOff + keyLen, false)
    if (key === undefined || (db === undefined && matches(keyOff))) return true
    return tag !== NO_TAG && matches(keyOff + hiddenBytes(tag, buf, keyOff))
  }

  #isLineWanted({kind, time}: LoggedEntry): boolean {
    const {ops, key, db} = this.#filter
    if (time < this.#since || time > this.#until) return false
    return ops ? ops.has(LINE_NAMES[kind] ?? '') : key === undefined && db === undefined
  }

  #takeOther(entry: LoggedEntry): void {
    const {kind, body, segment, offset} = entry
    if (kind === LOG_NOTE) return this.#sink.note(withoutPasswords(kind, body).toString(), entry)
    const lines = decodeLogLines(body)
    if (lines === null) throw damaged(segment, offset, 'its lines cannot be read')
    const {buckets, images, ops} = this.#filter
    const byCode = new Map<number, LogLine[]>()
    for (const line of lines) {
      if (buckets?.has(line.bucket) === false) continue
      const isShown = kind === LOG_EPOCH || images || ops !== undefined
      if (!isShown && !(kind === LOG_SNAPSHOT_BEGIN && line.code === SNAPSHOT_GAP)) continue
      const some = byCode.get(line.code)
      if (some) some.push(line)
      else byCode.set(line.code, [line])
    }
    for (const some of byCode.values()) this.#sink.lines(LINE_NAMES[kind]!, some, entry)
  }
}

/** The place right behind an entry. */
export function placeAfter({segment, offset}: LoggedEntry): LogPlace {
  return {segment, offset: offset + 1}
}
