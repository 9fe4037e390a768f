/**
 * The receipts of a node (record/receipt.ts), by retry session. They are no keys, so clients cannot see, flush or evict them. They are part of a bucket's
 * copy all the same: they are in its snapshots, and they go when the copy goes. Otherwise a deposed master would confirm a write that no replica got.
 *
 * A session keeps the receipts of its newest batch only, one for each bucket. No record deletes a receipt: each node lets its own age. Replies go after a
 * minute, and the session after a day. No tick adds more than TICK_MS to an age, so a step of the wall clock discards nothing early.
 */
import {latin1} from '../../../base/latin1.ts'
import {
  BUCKET_COUNT,
  RECEIPT_MS,
  RECEIPT_REPLIES_BYTES_MAX,
  RECEIPT_REPLY_MS,
  RETRY_SESSIONS_MAX,
} from '../../../constants.ts'
import {OP_RECEIPT} from '../../../record/op.ts'
import {
  RECEIPT_HEAD_BYTES,
  SESSION_ID_BYTES,
  firstReplies,
  isOutside,
  readReceiptHead,
  writeReceiptHead,
  type ReceiptHead,
} from '../../../record/receipt.ts'
import type {Change} from '../../../record/codec.ts'

const TICK_MS = 100
/** Sessions whose age one tick looks at. */
const TICK_SESSIONS = 1_000
/** Shorter replies are bounded by the number of sessions, and longer ones by RECEIPT_REPLIES_BYTES_MAX. */
const SHORT_BYTES_MAX = 256
/** A session with more receipts finds them through a map. */
const LISTED_MAX = 8

export class Receipt {
  readonly session: RetrySession
  readonly bucket: number
  /** The positions that have run: from `from` up to but without `end`. `end` 0: none. */
  from = 0
  end = 0
  /** As a record has them, in Latin-1. Empty: they were discarded. */
  replies = ''
  /** Its neighbours among the receipts of its bucket. */
  previous: Receipt | null = null
  next: Receipt | null = null

  constructor(session: RetrySession, bucket: number) {
    this.session = session
    this.bucket = bucket
  }
}

export class RetrySession {
  /** The session's id and its user's name, in Latin-1. */
  readonly key: string
  /** The newest batch that this node has seen, and as its master the newest attempt. Older ones are refused. */
  batch = 0
  attempt = 0
  /** On the table's clock. */
  usedAtMs = 0
  readonly receipts: Receipt[] = []
  /** Null: it must be built again, or is not worth it. */
  byBucket: Map<number, Receipt> | null = null

  constructor(key: string) {
    this.key = key
  }

  receiptIn(bucket: number): Receipt | null {
    if (this.receipts.length > LISTED_MAX) {
      this.byBucket ??= new Map(this.receipts.map((receipt) => [receipt.bucket, receipt]))
      return this.byBucket.get(bucket) ?? null
    }
    for (const receipt of this.receipts) if (receipt.bucket === bucket) return receipt
    return null
  }
}

export class ReceiptTable {
  /** Tests lower them. */
  sessionsMax = RETRY_SESSIONS_MAX
  longBytesMax = RECEIPT_REPLIES_BYTES_MAX
  /** Injected bug `receipt-outlives-copy`. */
  dropsNothing = false
  /** Of all replies that it keeps. */
  replyBytes = 0
  readonly #sessions = new Map<string, RetrySession>()
  readonly #countByUser = new Map<string, number>()
  /** By bucket: the first of its receipts. Empty until there is one. */
  #first: (Receipt | null)[] = []
  /** Those with long replies, the oldest first. */
  readonly #long = new Set<Receipt>()
  #longBytes = 0
  #clockMs = 0
  /** Unix ms. */
  #tickedAt = 0
  #sweep: Iterator<RetrySession, undefined> | null = null

  get sessionCount(): number {
    return this.#sessions.size
  }

  /** For a master that is sent an attempt. Null: the session is new, and its user has too many. */
  open(key: string, batch: number, attempt: number): RetrySession | null {
    const known = this.#sessions.get(key)
    if (!known && (this.#countByUser.get(userOf(key)) ?? 0) >= this.sessionsMax) return null
    const session = known ?? this.#create(key)
    if (batch > session.batch) this.#advance(session, batch)
    if (batch === session.batch && attempt > session.attempt) session.attempt = attempt
    return session
  }

  /** Applies a RECEIPT record. */
  apply({bucket, key, keyOff, keyLen, value, valueOff, valueLen}: Change): void {
    const replies = latin1(value, valueOff + RECEIPT_HEAD_BYTES, valueLen - RECEIPT_HEAD_BYTES)
    this.add(latin1(key, keyOff, keyLen), bucket, readReceiptHead(value, valueOff), replies)
  }

  /** Idempotent, like every record. It continues the batch's receipt, or replaces its last replies. */
  add(key: string, bucket: number, {batch, from, end, ageSeconds}: ReceiptHead, replies: string): void {
    const session = this.#sessions.get(key) ?? this.#create(key)
    if (batch < session.batch) return
    if (batch > session.batch) this.#advance(session, batch)
    session.usedAtMs = this.#clockMs - ageSeconds * 1000
    const receipt = session.receiptIn(bucket) ?? this.#enter(session, bucket)
    if (end < receipt.end) return
    const continues = from > receipt.from && receipt.replies !== '' && replies !== ''
    this.#setReplies(receipt, continues ? repliesBefore(receipt, from) + replies : replies)
    if (!continues) receipt.from = from
    receipt.end = end
    while (this.#longBytes > this.longBytesMax) this.#setReplies(this.#long.values().next().value!, '')
  }

  has(bucket: number): boolean {
    return Boolean(this.#first[bucket])
  }

  of(bucket: number): Receipt[] {
    const all: Receipt[] = []
    for (let receipt = this.#first[bucket]; receipt; receipt = receipt.next) all.push(receipt)
    return all
  }

  /** Makes `change` the record of the receipt as it is now, for a snapshot. False: it has nothing any more. */
  describe({session, from, end, replies}: Receipt, change: Change): boolean {
    if (end === 0) return false
    const {key, batch, usedAtMs} = session
    const bytes = Buffer.from(key + '\0'.repeat(RECEIPT_HEAD_BYTES) + replies, 'latin1')
    writeReceiptHead(bytes, key.length, {batch, from, end, ageSeconds: Math.floor((this.#clockMs - usedAtMs) / 1000)})
    change.op = OP_RECEIPT
    change.setKey(bytes, 0, key.length)
    change.setValue(bytes, key.length, bytes.length - key.length)
    return true
  }

  /** The bucket's copy is discarded. The sessions keep their batch numbers, which are true in any history. */
  drop(bucket: number): void {
    if (!this.has(bucket) || this.dropsNothing) return
    for (const receipt of this.of(bucket)) {
      const {receipts} = receipt.session
      receipts.splice(receipts.indexOf(receipt), 1)
      this.#unlink(receipt)
    }
  }

  tick(unixMs: number): void {
    this.#clockMs += Math.min(Math.max(0, unixMs - this.#tickedAt), TICK_MS)
    this.#tickedAt = unixMs
    const sweep = (this.#sweep ??= this.#sessions.values())
    for (let i = 0; i < TICK_SESSIONS; i++) {
      const session = sweep.next().value
      if (session === undefined) return void (this.#sweep = null)
      const ageMs = this.#clockMs - session.usedAtMs
      if (ageMs > RECEIPT_MS) this.#forget(session)
      else if (ageMs > RECEIPT_REPLY_MS) for (const receipt of session.receipts) this.#setReplies(receipt, '')
    }
  }

  #create(key: string): RetrySession {
    const session = new RetrySession(key)
    this.#sessions.set(key, session)
    this.#count(key, 1)
    return session
  }

  #forget(session: RetrySession): void {
    for (const receipt of session.receipts) this.#unlink(receipt)
    this.#sessions.delete(session.key)
    this.#count(session.key, -1)
  }

  #count(key: string, change: number): void {
    const user = userOf(key)
    const count = (this.#countByUser.get(user) ?? 0) + change
    if (count === 0) this.#countByUser.delete(user)
    else this.#countByUser.set(user, count)
  }

  /** A session of one bucket is likely to use that again, so its receipt is only emptied. */
  #advance(session: RetrySession, batch: number): void {
    const {receipts} = session
    session.batch = batch
    session.attempt = 0
    session.usedAtMs = this.#clockMs
    if (receipts.length === 1 && receipts[0]!.end !== 0) return this.#empty(receipts[0]!)
    while (receipts.length > 0) this.#unlink(receipts.pop()!)
  }

  #enter(session: RetrySession, bucket: number): Receipt {
    const receipt = new Receipt(session, bucket)
    if (this.#first.length === 0) this.#first = new Array<Receipt | null>(BUCKET_COUNT).fill(null)
    const next = (receipt.next = this.#first[bucket]!)
    if (next !== null) next.previous = receipt
    this.#first[bucket] = receipt
    session.receipts.push(receipt)
    session.byBucket?.set(bucket, receipt)
    return receipt
  }

  /** Takes it from its bucket. The caller takes it from its session. */
  #unlink(receipt: Receipt): void {
    const {bucket, previous, next} = receipt
    receipt.session.byBucket = null
    this.#empty(receipt)
    if (previous === null) this.#first[bucket] = next
    else previous.next = next
    if (next !== null) next.previous = previous
    receipt.previous = receipt.next = null
  }

  #empty(receipt: Receipt): void {
    receipt.from = receipt.end = 0
    this.#setReplies(receipt, '')
  }

  #setReplies(receipt: Receipt, replies: string): void {
    if (receipt.replies.length > SHORT_BYTES_MAX && this.#long.delete(receipt))
      this.#longBytes -= receipt.replies.length
    this.replyBytes += replies.length - receipt.replies.length
    receipt.replies = replies
    if (replies.length <= SHORT_BYTES_MAX) return
    this.#long.add(receipt)
    this.#longBytes += replies.length
  }
}

/** A user has two shares of the table: one for the sessions of nodes, and one for those of other senders. */
function userOf(key: string): string {
  return (isOutside(key) ? 'o' : 'n') + key.slice(SESSION_ID_BYTES)
}

function repliesBefore({from, end, replies}: Receipt, position: number): string {
  return position === end ? replies : firstReplies(replies, position - from)
}
