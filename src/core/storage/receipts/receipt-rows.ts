/**
 * The index of a node's receipts. A row records which positions of a session's batch have run in one bucket. A pipeline
 * to the spread database needs a row for nearly each request, so rows are words of one array instead of objects.
 *
 * Each row is in two lists, its bucket's and its session's, with the newest row first. A row is named by the index of
 * its first word, and 0 is no row. Hot path: `npm run bench -- spread`.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {NO_REPLIES, type RetrySession} from './retry-session.ts'

const SLOT = 0
const BUCKET = 1
/** This word holds the row's first position in its lower 16 bits, and its exclusive end in the upper 16. */
const POSITIONS = 2
const REPLIES_AT = 3
/** Each list takes two words: the next older row, and the next newer one. */
const IN_BUCKET = 4
const IN_SESSION = 6
const NEWER = 1
const ROW_WORDS = 8
export const ROW_BYTES = 4 * ROW_WORDS
const ROWS_MIN = 256
const NO_WORDS = new Int32Array(0)

export class ReceiptRows {
  count = 0
  #words = NO_WORDS
  /** The newest row of each bucket. */
  #lastRows = NO_WORDS
  /** `#end` is the index after the last row that was ever used. `#free` is the head of the list of freed rows. */
  #end = ROW_WORDS
  #free = 0

  get bytes(): number {
    return this.#words.byteLength
  }

  has(bucket: number): boolean {
    return this.count > 0 && this.#lastRows[bucket] !== 0
  }

  slot(row: number): number {
    return this.#words[row + SLOT]!
  }

  bucket(row: number): number {
    return this.#words[row + BUCKET]!
  }

  from(row: number): number {
    return this.#words[row + POSITIONS]! & 0xffff
  }

  end(row: number): number {
    return this.#words[row + POSITIONS]! >>> 16
  }

  repliesAt(row: number): number {
    return this.#words[row + REPLIES_AT]!
  }

  setPositions(row: number, from: number, end: number): void {
    this.#words[row + POSITIONS] = from | (end << 16)
  }

  add(session: RetrySession, bucket: number, repliesAt: number): number {
    const row = this.#take()
    const words = this.#words
    words[row + SLOT] = session.slot
    words[row + BUCKET] = bucket
    words[row + REPLIES_AT] = repliesAt
    this.#link(IN_BUCKET, row, this.#lastRows[bucket]!)
    this.#link(IN_SESSION, row, session.lastRow)
    this.#lastRows[bucket] = session.lastRow = row
    session.version++
    this.count++
    return row
  }

  remove(session: RetrySession, row: number): void {
    const bucket = this.bucket(row)
    this.#lastRows[bucket] = this.#unlink(IN_BUCKET, row, this.#lastRows[bucket]!)
    session.lastRow = this.#unlink(IN_SESSION, row, session.lastRow)
    session.version++
    this.count--
    this.#words[row] = this.#free
    this.#free = row
  }

  /** Marks all rows of the session as having no replies. Returns the number of those rows. */
  forgetReplies({lastRow}: RetrySession): number {
    const words = this.#words
    let count = 0
    for (let row = lastRow; row !== 0; row = words[row + IN_SESSION]!, count++) words[row + REPLIES_AT] = NO_REPLIES
    return count
  }

  ofBucket(bucket: number): number[] {
    const rows: number[] = []
    if (this.count > 0)
      for (let row = this.#lastRows[bucket]!; row !== 0; row = this.#words[row + IN_BUCKET]!) rows.push(row)
    return rows
  }

  /** The session's rows in the bucket. Either list can be long, so both are walked until the shorter one ends. */
  find({lastRow, slot}: RetrySession, bucket: number): number[] {
    const bySession: number[] = []
    const byBucket: number[] = []
    for (let own = lastRow, other = this.#lastRows[bucket]!; own !== 0; own = this.#words[own + IN_SESSION]!) {
      if (other === 0) return byBucket
      if (this.bucket(own) === bucket) bySession.push(own)
      if (this.slot(other) === slot) byBucket.push(other)
      other = this.#words[other + IN_BUCKET]!
    }
    return bySession
  }

  /** Frees the array of rows if no row is left. */
  shrink(): void {
    if (this.count > 0) return
    this.#words = NO_WORDS
    this.#end = ROW_WORDS
    this.#free = 0
  }

  #take(): number {
    const row = this.#free
    if (row !== 0) {
      this.#free = this.#words[row]!
      return row
    }
    if (this.#end >= this.#words.length) this.#grow()
    this.#end += ROW_WORDS
    return this.#end - ROW_WORDS
  }

  #grow(): void {
    const old = this.#words
    this.#words = new Int32Array(Math.max(ROWS_MIN * ROW_WORDS, 2 * old.length))
    this.#words.set(old)
    if (this.#lastRows === NO_WORDS) this.#lastRows = new Int32Array(BUCKET_COUNT)
  }

  /**
   * Adds the row to a list as its newest. Writes to the unused row 0 are harmless, so the list's ends need no checks.
   */
  #link(list: number, row: number, newest: number): void {
    const words = this.#words
    words[row + list] = newest
    words[row + list + NEWER] = 0
    words[newest + list + NEWER] = row
  }

  /** Removes the row from one of its lists. Returns that list's newest row afterwards. */
  #unlink(list: number, row: number, newest: number): number {
    const words = this.#words
    const older = words[row + list]!
    const newer = words[row + list + NEWER]!
    words[newer + list] = older
    words[older + list + NEWER] = newer
    return row === newest ? older : newest
  }
}
