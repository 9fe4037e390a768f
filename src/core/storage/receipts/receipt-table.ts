/**
 * The receipts of a node (record/receipt.ts). They are not keys, so clients cannot see, flush or evict them. They are
 * still part of a bucket's copy: they are in its snapshots, and are discarded with the copy. Otherwise a deposed master
 * would confirm a write that no replica got.
 *
 * A session keeps the receipts of its newest batch only. No record deletes a receipt: each node expires its own.
 * Replies expire after a minute, and the session after a day. No tick adds more than TICK_MS to an age, so a jump of
 * the wall clock discards nothing early.
 *
 * Replies, rows and sessions each have a limit. Beyond it the oldest replies or rows are discarded, and new sessions
 * are refused. A bucket remembers that it has lost rows, and its snapshots record that. A missing receipt then no
 * longer proves that a request has not run (`mayHaveLost`).
 */
import {assert} from '../../../base/assert.ts'
import {latin1} from '../../../base/latin1.ts'
import {RECEIPT_MS, RECEIPT_REPLIES_BYTES_MAX, RECEIPT_REPLY_MS, RECEIPT_ROWS_BYTES_MAX} from '../../../constants.ts'
import {
  LOSS_KEY,
  RECEIPT_HEAD_BYTES,
  firstReplies,
  readReceiptHead,
  type Receipt,
  type ReceiptHead,
} from '../../../record/receipt.ts'
import {ROW_BYTES, ReceiptRows} from './receipt-rows.ts'
import {NO_REPLIES, type RetrySession} from './retry-session.ts'
import {SessionTable} from './session-table.ts'
import type {Change} from '../../../record/codec.ts'

const TICK_MS = 100
/** One tick sweeps about this many sessions and rows. */
const TICK_STEPS = 20_000
/** The shortest interval between the starts of two sweeps. It grows by SWEEP_MS_PER_SESSION for each session. */
const SWEEP_MS = 1_000
const SWEEP_MS_PER_SESSION = 0.1
/**
 * A full table is cut down to this share of its limit at once, because finding the oldest sessions means scanning all
 * of them.
 */
const KEPT_SHARE = 7 / 8

interface Loss {
  /** When the newest of the lost receipts was written, on the table's clock. */
  usedAtMs: number
  /** True if this node does not know which sessions the lost receipts belonged to. */
  isAnonymous: boolean
}

export class ReceiptTable {
  readonly sessions = new SessionTable()
  /** Tests lower these limits. */
  replyBytesMax = RECEIPT_REPLIES_BYTES_MAX
  rowsMax = RECEIPT_ROWS_BYTES_MAX / ROW_BYTES - 1
  /**
   * True if rows and sessions may be discarded for lack of room. False until the node knows that its cluster's
   * files may record a loss.
   */
  mayLose = false
  /** Set by the injected bug `receipt-outlives-copy`: `drop` then keeps the bucket's receipts. */
  dropsNothing = false
  /** The total length of all replies, and the size of the buffers that hold them. */
  replyBytes = 0
  bufferBytes = 0
  /** The number of receipts that were discarded or refused for lack of room. */
  lostCount = 0
  readonly #rows = new ReceiptRows()
  /** The buckets that have lost receipts for lack of room. */
  readonly #losses = new Map<number, Loss>()
  #clockMs = 0
  /** The time of the last tick, in Unix ms. */
  #tickedAt = 0
  #sweep: Iterator<RetrySession, undefined> | null = null
  #sweptAtMs = 0
  /** No reply or session expires before this time on the table's clock. */
  #dueAtMs = Infinity

  get bytes(): number {
    return this.bufferBytes + this.#rows.bytes + this.sessions.bytes
  }

  get bytesMax(): number {
    return this.replyBytesMax + (this.rowsMax + 1) * ROW_BYTES + this.sessions.bytesMax
  }

  /**
   * Finds or creates the session when a master receives an attempt. Returns null if there is no room for a new session.
   */
  open(key: string, batch: number, attempt: number): RetrySession | null {
    const {sessions} = this
    const session = sessions.byKey.get(key) ?? (sessions.admits(key) ? this.#create(key) : null)
    if (session === null) return null
    if (batch > session.batch) this.#advance(session, batch)
    if (batch === session.batch && attempt > session.attempt) session.attempt = attempt
    return session
  }

  /** Applies a RECEIPT record. */
  apply({bucket, key, keyOff, keyLen, value, valueOff, valueLen}: Change): void {
    const replies = {buf: value, from: valueOff + RECEIPT_HEAD_BYTES, to: valueOff + valueLen}
    this.add(latin1(key, keyOff, keyLen), bucket, readReceiptHead(value, valueOff), replies)
  }

  /**
   * Extends the batch's receipt, or replaces its last replies. Like every record, a receipt may safely be added twice.
   */
  add(key: string, bucket: number, head: ReceiptHead, replies: ByteRange): void {
    const usedAtMs = this.#clockMs - head.ageSeconds * 1000
    const session = this.sessions.byKey.get(key) ?? this.#createIfRoom(key)
    if (session === null) return this.#noteLoss(bucket, usedAtMs, true)
    if (head.batch < session.batch) return
    if (head.batch > session.batch) this.#advance(session, head.batch)
    this.#use(session, usedAtMs)
    if (this.#rows.count >= this.rowsMax && this.mayLose) this.#makeRoomForRows()
    this.bufferBytes -= session.bufferBytes
    this.#store(session, bucket, head, replies)
    this.bufferBytes += session.bufferBytes
    this.replyBytes += replies.to - replies.from
    if (this.bufferBytes > this.replyBytesMax) this.#makeRoomForReplies()
  }

  /** The receipt of the session's newest batch in this bucket. */
  find(session: RetrySession, bucket: number): Receipt | null {
    return this.#join(session, this.#rows.find(session, bucket))
  }

  /** True if the session's batch may have run in this bucket although `find` has no receipt. */
  mayHaveLost(session: RetrySession, bucket: number): boolean {
    const loss = this.#lossIn(bucket)
    return loss !== null && (loss.isAnonymous || session.hasLostRows)
  }

  has(bucket: number): boolean {
    return this.#rows.has(bucket) || this.#lossIn(bucket) !== null
  }

  /**
   * Yields the bucket's receipts for a snapshot. The table may change between yields, and each receipt is current when
   * it is yielded.
   */
  *of(bucket: number): Generator<Receipt, undefined> {
    const bySession = Map.groupBy(this.#rows.ofBucket(bucket), (row) => this.sessions.inSlot(this.#rows.slot(row)))
    const listed = Array.from(bySession, ([session, rows]) => ({session, rows, version: session.version}))
    for (const {session, rows, version} of listed) {
      const receipt = version === session.version ? this.#join(session, rows) : this.find(session, bucket)
      if (receipt !== null) yield receipt
    }
    const loss = this.#lossIn(bucket)
    if (loss !== null) yield {key: LOSS_KEY, batch: 1, from: 0, end: 1, ageSeconds: this.#ageOf(loss), replies: ''}
  }

  /**
   * Drops the bucket's receipts when its copy is discarded. The sessions keep their batch numbers, which stay valid
   * whichever copy survives.
   */
  drop(bucket: number): void {
    if (this.dropsNothing) return
    const rows = this.#rows
    for (const row of rows.ofBucket(bucket)) {
      const session = this.sessions.inSlot(rows.slot(row))
      const bytes = session.lengthAt(rows.repliesAt(row))
      session.replyBytes -= bytes
      this.replyBytes -= bytes
      rows.remove(session, row)
    }
    assert(this.replyBytes >= 0, 'each reply is counted once')
    this.#losses.delete(bucket)
  }

  tick(unixMs: number): void {
    const {byKey} = this.sessions
    this.#clockMs += Math.min(Math.max(0, unixMs - this.#tickedAt), TICK_MS)
    this.#tickedAt = unixMs
    if (this.#sweep === null) {
      if (this.#clockMs <= Math.max(this.#dueAtMs, this.#sweptAtMs + SWEEP_MS + SWEEP_MS_PER_SESSION * byKey.size))
        return
      this.#sweep = byKey.values()
      this.#sweptAtMs = this.#clockMs
      this.#dueAtMs = Infinity
    }
    for (let steps = 0; steps < TICK_STEPS && this.#sweep !== null; steps++) {
      const session = this.#sweep.next().value
      if (session === undefined) this.#sweep = null
      else steps += this.#expire(session)
    }
    this.#rows.shrink()
  }

  /** Discards the session's replies, or the whole session, if too old. Returns the number of rows touched. */
  #expire(session: RetrySession): number {
    const ageMs = this.#clockMs - session.usedAtMs
    const lifetimeMs = (): number => (session.bufferBytes > 0 ? RECEIPT_REPLY_MS : RECEIPT_MS)
    const touched = ageMs > lifetimeMs() ? this.#discardReplies(session) : 0
    if (ageMs > RECEIPT_MS) {
      this.#removeRows(session)
      this.sessions.delete(session)
    } else this.#dueAtMs = Math.min(this.#dueAtMs, session.usedAtMs + lifetimeMs())
    return touched
  }

  #createIfRoom(key: string): RetrySession | null {
    if (key === LOSS_KEY) return null
    if (!this.mayLose || this.sessions.hasRoomFor(key)) return this.#create(key)
    this.lostCount++
    return null
  }

  #create(key: string): RetrySession {
    const session = this.sessions.create(key)
    this.#use(session, this.#clockMs)
    return session
  }

  #use(session: RetrySession, atMs: number): void {
    session.usedAtMs = atMs
    this.#dueAtMs = Math.min(this.#dueAtMs, atMs + RECEIPT_REPLY_MS)
  }

  #advance(session: RetrySession, batch: number): void {
    assert(batch > session.batch, 'only a later batch ends the receipts of a session')
    session.batch = batch
    session.attempt = 0
    session.hasLostRows = false
    this.#use(session, this.#clockMs)
    this.#removeRows(session)
    this.#discardReplies(session, !session.hasLongReplies)
  }

  /** Stores a receipt in a new row, or extends the session's last row if the receipt directly continues it. */
  #store(session: RetrySession, bucket: number, head: ReceiptHead, {buf, from, to}: ByteRange): void {
    const rows = this.#rows
    let row = session.lastRow
    const follows = row !== 0 && rows.bucket(row) === bucket && rows.end(row) === head.from
    const continues = follows && to > from && session.endsWith(rows.repliesAt(row))
    if (!continues) row = rows.add(session, bucket, to > from ? session.beginReplies(to - from) : NO_REPLIES)
    rows.setPositions(row, continues ? rows.from(row) : head.from, head.end)
    if (to > from) session.addReplies(rows.repliesAt(row), buf, from, to)
  }

  /** Makes one receipt of the session's rows in one bucket, which are given newest first. */
  #join(session: RetrySession, own: readonly number[]): Receipt | null {
    const rows = this.#rows
    let [from, end, replies] = [0, 0, '']
    for (const row of own.toReversed()) {
      if (rows.end(row) < end) continue
      const [next, more] = [rows.from(row), session.repliesAt(rows.repliesAt(row))]
      if (next > from && replies !== '' && more !== '')
        replies = (next === end ? replies : firstReplies(replies, next - from)) + more
      else [from, replies] = [next, more]
      end = rows.end(row)
    }
    return end === 0
      ? null
      : {key: session.key, batch: session.batch, from, end, ageSeconds: this.#ageOf(session), replies}
  }

  #ageOf({usedAtMs}: RetrySession | Loss): number {
    return Math.floor((this.#clockMs - usedAtMs) / 1000)
  }

  #removeRows(session: RetrySession): void {
    while (session.lastRow !== 0) this.#rows.remove(session, session.lastRow)
  }

  /** Discards the session's replies but keeps its rows. Returns the number of those rows. */
  #discardReplies(session: RetrySession, keepsBuffer = false): number {
    if (!keepsBuffer) this.bufferBytes -= session.bufferBytes
    this.replyBytes -= session.replyBytes
    session.clearReplies(keepsBuffer)
    return this.#rows.forgetReplies(session)
  }

  /** Discards long replies first, so that one client's large values do not push out other clients' short replies. */
  #makeRoomForReplies(): void {
    for (const onlyLong of [true, false])
      for (const session of this.#oldestFirst((one) => (onlyLong ? one.hasLongReplies : one.bufferBytes > 0))) {
        if (this.bufferBytes <= KEPT_SHARE * this.replyBytesMax) return
        this.#discardReplies(session)
      }
  }

  #makeRoomForRows(): void {
    const rows = this.#rows
    for (const session of this.#oldestFirst(({lastRow}) => lastRow !== 0)) {
      if (rows.count <= KEPT_SHARE * this.rowsMax) return
      session.hasLostRows = true
      this.#discardReplies(session)
      for (; session.lastRow !== 0; this.lostCount++) {
        this.#noteLoss(rows.bucket(session.lastRow), session.usedAtMs, false)
        rows.remove(session, session.lastRow)
      }
    }
  }

  /**
   * Yields the wanted sessions, oldest first. The order is exact only to a factor of two in age, because sorting all
   * sessions would stall the node.
   */
  *#oldestFirst(isWanted: (session: RetrySession) => boolean): Generator<RetrySession> {
    const wanted = [...this.sessions.byKey.values()].filter(isWanted)
    const byAge = Map.groupBy(wanted, ({usedAtMs}) => Math.clz32(this.#clockMs - usedAtMs))
    for (const youth of [...byAge.keys()].sort((a, b) => a - b)) yield* byAge.get(youth)!
  }

  #noteLoss(bucket: number, usedAtMs: number, isAnonymous: boolean): void {
    const loss = this.#lossIn(bucket)
    if (loss === null) return void this.#losses.set(bucket, {usedAtMs, isAnonymous})
    loss.usedAtMs = Math.max(loss.usedAtMs, usedAtMs)
    loss.isAnonymous ||= isAnonymous
  }

  #lossIn(bucket: number): Loss | null {
    const loss = this.#losses.get(bucket)
    return loss !== undefined && this.#clockMs - loss.usedAtMs <= RECEIPT_MS ? loss : null
  }
}

interface ByteRange {
  readonly buf: Buffer
  readonly from: number
  readonly to: number
}
