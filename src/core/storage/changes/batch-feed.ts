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
  /** The bucket of the open batch, and the writer in which its group is open. */
  #bucket = NONE
  #writer: RecordWriter | null = null
  #endsLong = false

  /** Opens the batch's group. Until `endBatch`, no records may be sent and no transaction or script may run. */
  beginBatch(bucket: number): void {
    this.#bucket = bucket
    this.#writer = this.writerOf(bucket)
    this.#writer?.beginGroup()
  }

  /** False if a long change continues after `endBatch`, in which case the batch's records are held back with it. */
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

  /** Inside a batch, the long change ends only at `endBatch`, so that it includes the receipt. */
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
   * Writes a RECEIPT record with the key `bytes[0, keyBytes)` and the value `bytes[keyBytes, end)`. A receipt changes
   * no key, so it is left out of `changes` and of the footprint.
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
