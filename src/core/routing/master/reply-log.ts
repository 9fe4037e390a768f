/**
 * The replies of a running batch that no receipt has yet. They are kept as the key and value of the next RECEIPT record
 * (record/receipt.ts), so that writing it copies them once. Hot path: `npm run bench -- standalone`.
 */
import {writeLatin1} from '../../../base/latin1.ts'
import {RECEIPT_REPLY_BYTES_MAX} from '../../../constants.ts'
import {RECEIPT_HEAD_BYTES, REPLY_LENGTH_BYTES, gapWord, writeReceiptHead} from '../../../record/receipt.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Effects} from '../../storage/changes/effects.ts'

/** The buffer starts small, because there may be 10,000 sessions. */
const INITIAL_BYTES = 128
const KEEP_BYTES_MAX = 16 * 1024

export class ReplyLog {
  #out = new ReplyWriter(INITIAL_BYTES)
  #key = ''
  /**
   * The head of the next RECEIPT record. That record has the replies up to the last change, which end at offset
   * `#changedAt` in the buffer.
   */
  readonly #head = {batch: 0, from: 0, end: 0, ageSeconds: 0}
  #changedAt = 0
  /** The batch position after the last reply. */
  #next = 0

  /** `key` is the retry session's key. */
  begin(key: string, batch: number): void {
    this.#key = key
    this.#head.batch = batch
    this.#clear()
  }

  #clear(): void {
    if (this.#out.buf.length > KEEP_BYTES_MAX) this.#out = new ReplyWriter(INITIAL_BYTES)
    this.#out.pos = 0
    this.#out.reserve(this.#repliesAt)
    this.#out.pos = this.#repliesAt
    this.#changedAt = 0
  }

  get #repliesAt(): number {
    return this.#key.length + RECEIPT_HEAD_BYTES
  }

  add(position: number, bytes: Buffer, from: number, to: number): void {
    if (this.#open(position, to - from)) this.#out.rawRange(bytes, from, to - from)
  }

  /** `pieces` is null if the reply is not known. */
  addPieces(position: number, pieces: readonly Buffer[] | null): void {
    const bytes = pieces?.reduce((sum, {length}) => sum + length, 0) ?? Infinity
    if (this.#open(position, bytes)) for (const piece of pieces!) this.#out.raw(piece)
  }

  /** Writes the length that precedes a reply. Returns false if the reply is too long to keep. */
  #open(position: number, bytes: number): boolean {
    const out = this.#out
    const isKept = bytes <= RECEIPT_REPLY_BYTES_MAX
    out.reserve(2 * REPLY_LENGTH_BYTES + (isKept ? bytes : 0))
    if (out.pos === this.#repliesAt) this.#head.from = position
    else if (position > this.#next) out.pos = out.buf.writeUInt32LE(gapWord(position - this.#next), out.pos)
    this.#next = position + 1
    out.pos = out.buf.writeUInt32LE(isKept ? bytes : 0, out.pos)
    return isKept
  }

  /** Records that the request whose reply was added last has changed data. */
  changed(position: number): void {
    this.#head.end = position + 1
    this.#changedAt = this.#out.pos
  }

  /** Writes the receipt, if a request has changed data. The replies after the last change stay for the next receipt. */
  flush(effects: Effects, bucket: number): void {
    const end = this.#changedAt
    if (end === 0) return
    const out = this.#out
    const {buf} = out
    const key = this.#key
    const head = this.#head
    const repliesAt = this.#repliesAt
    writeLatin1(buf, 0, key)
    writeReceiptHead(buf, key.length, head)
    effects.recordReceipt(bucket, buf, key.length, end)
    effects.keyspace.receipts.add(key, bucket, head, {buf, from: repliesAt, to: end})
    if (end === out.pos) return this.#clear()
    buf.copyWithin(repliesAt, end, out.pos)
    out.pos -= end - repliesAt
    head.from = head.end
    this.#changedAt = 0
  }
}
