/**
 * Joins the changes of forwarded requests and their receipt into one group of records (routing/master/). Unlike
 * `beginGroup`, it opens the group only in the bucket's writer. So commands inside it behave as they do outside of any
 * group: they pack parts, and a job may begin a long change.
 */
import {Change, type RecordWriter} from '../../../record/codec.ts'
import {OP_RECEIPT} from '../../../record/op.ts'
import {RecordFeed} from './record-feed.ts'

const NONE = -1

export class BatchFeed extends RecordFeed {
  readonly #receipt = new Change()
  /** The bucket of the open group, and the writer that has it. */
  #bucket = NONE
  #writer: RecordWriter | null = null
  #endsLong = false

  /** Until `endBatch` nothing may be sent, and no transaction or script may run. */
  beginBatch(bucket: number): void {
    this.#bucket = bucket
    this.#writer = this.writerOf(bucket)
    this.#writer?.beginGroup()
  }

  /** False: a long change goes on after `endBatch`, and keeps the records. */
  get commitsWithBatch(): boolean {
    return this.#endsLong || !this.isBusy(this.#bucket)
  }

  endBatch(): void {
    const bucket = this.#bucket
    const endsLong = this.#endsLong
    this.#writer?.endGroup()
    this.#bucket = NONE
    this.#writer = null
    this.#endsLong = false
    if (endsLong) super.endLong(bucket)
  }

  /** Within a batch it takes effect at `endBatch`, so that the receipt becomes part of the long change. */
  override endLong(bucket: number): void {
    if (bucket !== this.#bucket || !this.isBusy(bucket)) return super.endLong(bucket)
    this.willChange(bucket)
    this.#endsLong = true
  }

  override breakOff(): void {
    super.breakOff()
    this.endBatch()
  }

  /**
   * The record's key is `bytes[0, keyBytes)`, and its value the rest up to `end`. It changes no key, so it counts
   * neither as a change nor as a half-done one.
   */
  recordReceipt(bucket: number, bytes: Buffer, keyBytes: number, end: number): void {
    const receipt = this.#receipt
    const mark = this.footprint.mark()
    const writer = this.nextOfKey(bucket, 0)
    this.footprint.rewind(mark)
    this.changes--
    if (writer === null) return
    receipt.op = OP_RECEIPT
    receipt.bucket = bucket
    receipt.setKey(bytes, 0, keyBytes)
    receipt.setValue(bytes, keyBytes, end - keyBytes)
    this.write(writer, receipt)
  }
}
