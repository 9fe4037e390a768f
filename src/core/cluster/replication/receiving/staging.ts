/**
 * Gathers the parts of large messages (peer/side-queues.ts), one message for each bucket. Nothing of a message is
 * applied or logged before its last part is here, so a master that dies midway leaves no trace.
 *
 * Each frame is checked as soon as it is complete. The last part then costs no more than the others, and the replica
 * can accept or refuse the whole message before it acknowledges that part. The connection has already checked the bytes
 * against its own CRC.
 */
import {assert} from '../../../../base/assert.ts'
import {frameEnd} from '../../../../record/batch.ts'
import {FRAME_HEAD_BYTES, type RecordCursor} from '../../../../record/codec.ts'
import {MESSAGE_RECORDS, type Part} from '../../peer/message.ts'
import type {MessageReader} from './message-reader.ts'

/** Frames with records of one bucket and one epoch. In a RECORDS message they form one group with consecutive seqs. */
export interface LargeMessage {
  readonly bucket: number
  readonly epoch: number
  /** MESSAGE_RECORDS or MESSAGE_SNAPSHOT. */
  readonly type: number
  readonly body: Buffer
  firstSeq: number
  lastSeq: number
  records: number
}

interface Staged extends LargeMessage {
  /** How many bytes of the body have arrived, and how many of them were checked. */
  received: number
  checked: number
}

export class Staging {
  readonly #staged = new Map<number, Staged>()
  readonly #reader: MessageReader

  constructor(reader: MessageReader) {
    this.#reader = reader
  }

  /** Returns the message if this part completes it. A part is ignored if those before it were discarded. */
  add({bucket, epoch, type, totalBytes, offset, bytes}: Part): LargeMessage | null {
    if (offset === 0) {
      const body = Buffer.allocUnsafeSlow(totalBytes)
      this.#staged.set(bucket, {
        bucket,
        epoch,
        type,
        body,
        firstSeq: 0,
        lastSeq: 0,
        records: 0,
        received: 0,
        checked: 0,
      })
    }
    const staged = this.#staged.get(bucket)
    if (staged?.received !== offset || staged.epoch !== epoch || staged.body.length !== totalBytes) return null
    staged.received += bytes.copy(staged.body, offset)
    const isReadable = this.#check(staged)
    if (isReadable && staged.received < totalBytes) return null
    this.#staged.delete(bucket)
    assert(!isReadable || staged.checked === totalBytes, 'a large message consists of whole frames')
    return isReadable ? staged : null
  }

  /** Forgets the bucket's parts, unless they are of `keptEpoch`. */
  discard(bucket: number, keptEpoch = 0): void {
    if (this.#staged.size > 0 && this.#staged.get(bucket)?.epoch !== keptEpoch) this.#staged.delete(bucket)
  }

  get count(): number {
    return this.#staged.size
  }

  #check(staged: Staged): boolean {
    const {body, received} = staged
    const from = staged.checked
    while (staged.checked + FRAME_HEAD_BYTES <= received && frameEnd(body, staged.checked) <= received)
      staged.checked = frameEnd(body, staged.checked)
    return this.#reader.eachBetween(body, from, staged.checked, (record) => count(staged, record))
  }
}

function count(staged: Staged, {bucket, epoch, firstSeq, seq}: RecordCursor): void {
  if (staged.records++ === 0) staged.firstSeq = firstSeq
  else assert(staged.type !== MESSAGE_RECORDS || firstSeq === staged.lastSeq + 1, 'the seqs of a group have no gaps')
  assert(bucket === staged.bucket && epoch === staged.epoch, 'a large message is of one bucket and one epoch')
  staged.lastSeq = seq
}
