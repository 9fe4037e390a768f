/**
 * The keys that a master has deleted since an undo began to read the data log. The log does not tell the undo of those
 * in time, so the master leaves them out when the undo writes them.
 */
import {RecordCursor, walkSealed} from '../../../record/codec.ts'
import {OP_CLEAR, OP_DELETE} from '../../../record/op.ts'
import {isReceipt} from '../../../record/receipt.ts'

/** Beyond this much memory for names the watch ends, and the undo reads the log again. */
const BYTES_MAX = 64 * 1024 * 1024
const NAME_OVERHEAD_BYTES = 48

export class DeletionWatch {
  readonly id: string
  /** The watched buckets, each with the epoch in which this node was its master when the watch began. */
  readonly #epochs: Map<number, number>
  readonly #names = new Set<string>()
  readonly #cursor = new RecordCursor()
  #bytes = 0

  constructor(id: string, epochs: Map<number, number>) {
    this.id = id
    this.#epochs = epochs
  }

  /** True if the watch has seen all changes of the bucket, which is now in this epoch. */
  covers(bucket: number, epoch: number): boolean {
    return this.#epochs.get(bucket) === epoch
  }

  has(bytes: Buffer, from: number, length: number): boolean {
    return this.#names.size > 0 && this.#names.has(bytes.toString('latin1', from, from + length))
  }

  /** Gets the master's records. */
  readonly tap = (frames: Buffer): void => {
    if (this.#epochs.size > 0) walkSealed(frames, this.#cursor, this.#take)
  }

  readonly #take = (record: RecordCursor): void => {
    const {op, bucket, buf, keyOff, keyLen} = record
    // A CLEAR does not name its keys. The log has the writes that created them.
    if (op === OP_CLEAR) this.#epochs.delete(bucket)
    if (op !== OP_DELETE || !this.#epochs.has(bucket) || isReceipt(record)) return
    const {size} = this.#names
    if (this.#names.add(buf.toString('latin1', keyOff, keyOff + keyLen)).size > size)
      this.#bytes += keyLen + NAME_OVERHEAD_BYTES
    if (this.#bytes <= BYTES_MAX) return
    this.#epochs.clear()
    this.#names.clear()
  }
}
