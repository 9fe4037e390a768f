/**
 * Checks that the entries of a log follow each other. After a mismatch it continues from the log's next position, so
 * each gap is reported once, with the records that it lacks. This also shows what damage has destroyed. A missing
 * record is detected by the number of its bucket's next record or, if none follows, by the table at the end of the
 * segment.
 */
import {BUCKET_COUNT} from '../../constants.ts'
import {LOG_SNAPSHOT_BEGIN, LOG_SNAPSHOT_END, LOG_RECORDS} from '../../record/log-entry.ts'
import {LOG_BEGUN, LOG_NONE, LOG_WHOLE, LogPositions} from '../../record/log-position.ts'
import {RecordCursor} from '../../record/codec.ts'
import {walkEntry, type EntryVisitor} from '../entry-walk.ts'
import {eachRow} from '../segment/segment-table.ts'
import type {LogLine} from '../../record/log-entry.ts'

/** A change of a bucket. */
export interface LogPoint {
  readonly epoch: number
  readonly seq: number
}

/** An inconsistency in one bucket's entries. */
export interface BucketMisfit {
  readonly bucket: number
  /** The first and the last change that is missing; null: none is. */
  readonly missing: {readonly first: LogPoint; readonly last: LogPoint} | null
  readonly words: string
}

export class LogChecker implements EntryVisitor {
  readonly #positions = new LogPositions()
  /** The positions from the latest HEAD or FOOT table. */
  readonly #rows = new LogPositions()
  /** 1 for each bucket whose snapshot may have lost a part. */
  readonly #isTainted = new Uint8Array(BUCKET_COUNT)
  readonly #cursor = new RecordCursor()
  readonly #tell: (misfit: BucketMisfit) => void
  #hasTable = false

  constructor(tell: (misfit: BucketMisfit) => void) {
    this.#tell = tell
  }

  /** Notes that data is missing here, so snapshots in progress may be incomplete. */
  damage(): void {
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (this.#positions.state[bucket] === LOG_BEGUN) this.#isTainted[bucket] = 1
    }
  }

  /** Call this when the log turns out to begin later. The next table is then accepted unchecked. */
  restart(): void {
    this.#hasTable = false
    this.#isTainted.fill(0)
  }

  /** Returns what is wrong with the body itself, or null. */
  entry(kind: number, body: Buffer): string | null {
    return walkEntry(kind, body, this.#cursor, this)
  }

  /**
   * Checks that the table of a HEAD or FOOT matches the positions that the entries led to. Returns false if its rows
   * are malformed. The first table is accepted unchecked.
   */
  table(body: Buffer, isFoot: boolean): boolean {
    const rows = this.#rows
    rows.state.fill(0)
    rows.epoch.fill(0)
    rows.seq.fill(0)
    const isGood = eachRow(body, isFoot, ({bucket, state, epoch, seq}) => {
      rows.state[bucket] = state
      rows.epoch[bucket] = epoch
      rows.seq[bucket] = seq
    })
    if (!isGood) return false
    for (let bucket = 0; this.#hasTable && bucket < BUCKET_COUNT; bucket++) {
      if (!this.#isAt(bucket, rows)) this.#compare(bucket, rows)
    }
    this.#positions.copyFrom(rows)
    this.#hasTable = true
    return true
  }

  record(kind: number, bucket: number, epoch: number, seq: number, count: number): void {
    const lastSeq = seq + count - 1
    if (kind !== LOG_RECORDS || this.#positions.record(bucket, epoch, seq, lastSeq)) return
    if (this.#positions.state[bucket] === LOG_NONE) return
    const at = this.#at(bucket)
    if (epoch < at.epoch || seq <= at.seq) {
      this.#misfit(bucket, `record ${point({epoch, seq})} comes after ${point(at)}`)
      return
    }
    const words = seq - 1 > at.seq ? 'records are missing' : `the change of its epoch to ${epoch} is missing`
    this.#goOn(bucket, {epoch, seq: seq - 1}, words)
    this.#positions.seq[bucket] = lastSeq
  }

  line(kind: number, line: LogLine): void {
    const {bucket, epoch, seq} = line
    if (this.#positions.line(kind, line)) {
      const isSnapshotCut = kind === LOG_SNAPSHOT_END && this.#isTainted[bucket] === 1
      if (isSnapshotCut)
        this.#misfit(bucket, `a part of its snapshot may be missing; the snapshot ends at ${point(line)}`)
      if (kind === LOG_SNAPSHOT_BEGIN || kind === LOG_SNAPSHOT_END) this.#isTainted[bucket] = 0
      return
    }
    const at = this.#at(bucket)
    const what = kind === LOG_SNAPSHOT_END ? 'the end of its snapshot' : 'the change of its epoch'
    const words = `${what} at ${point({epoch, seq})} does not follow ${this.#standing(bucket)}`
    if (seq > at.seq && this.#positions.state[bucket] !== LOG_NONE) this.#goOn(bucket, {epoch, seq}, words)
    else this.#misfit(bucket, words)
    this.#positions.state[bucket] = LOG_WHOLE
    this.#positions.epoch[bucket] = epoch
    this.#positions.seq[bucket] = seq
  }

  #isAt(bucket: number, {state, epoch, seq}: LogPositions): boolean {
    const at = this.#positions
    return state[bucket] === at.state[bucket] && epoch[bucket] === at.epoch[bucket] && seq[bucket] === at.seq[bucket]
  }

  #compare(bucket: number, rows: LogPositions): void {
    const state = rows.state[bucket]!
    const there = {epoch: rows.epoch[bucket]!, seq: rows.seq[bucket]!}
    const at = this.#at(bucket)
    const words = `the log should be at ${STATES[state]} ${point(there)} here, its entries lead to ${this.#standing(bucket)}`
    if (there.seq > at.seq && this.#positions.state[bucket] !== LOG_NONE) this.#goOn(bucket, there, words)
    else this.#misfit(bucket, words)
    if (state === LOG_BEGUN) this.#isTainted[bucket] = 1
  }

  /** Reports the changes after the current position, up to `last`, as missing, and continues from `last`. */
  #goOn(bucket: number, last: LogPoint, words: string): void {
    const at = this.#at(bucket)
    const first = {epoch: at.epoch, seq: at.seq + 1}
    const missing = last.seq > at.seq ? {first, last} : null
    this.#positions.epoch[bucket] = last.epoch
    this.#positions.seq[bucket] = last.seq
    this.#tell({bucket, missing, words})
  }

  #misfit(bucket: number, words: string): void {
    this.#tell({bucket, missing: null, words})
  }

  #at(bucket: number): LogPoint {
    return {epoch: this.#positions.epoch[bucket]!, seq: this.#positions.seq[bucket]!}
  }

  #standing(bucket: number): string {
    return `${STATES[this.#positions.state[bucket]!]} ${point(this.#at(bucket))}`
  }
}

/** By LogPositions' state. */
const STATES: Readonly<Record<number, string>> = {
  [LOG_NONE]: 'nothing',
  [LOG_BEGUN]: 'an unfinished snapshot at',
  [LOG_WHOLE]: 'a complete bucket at',
}

function point({epoch, seq}: LogPoint): string {
  return `${epoch}.${seq}`
}
