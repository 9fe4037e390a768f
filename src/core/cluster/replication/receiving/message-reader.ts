/**
 * Reads the records of a message from a master. It skips the CRCs of the frames, because the connection has checked its
 * own over the same bytes.
 */
import {assert} from '../../../../base/assert.ts'
import {RecordCursor, RecordPicker, walkSealed} from '../../../../record/codec.ts'

type Visitor = (cursor: RecordCursor) => void

export class MessageReader {
  readonly #cursor = new RecordCursor()
  readonly #picker = new RecordPicker()
  #unreadable: string | null = null

  /** Returns and clears the description of a record that this version could not read, or null if there was none. */
  takeUnreadable(): string | null {
    const reason = this.#unreadable
    this.#unreadable = null
    return reason
  }

  /** Visits the records of a message. Stops at the first record that only a newer kv can read. */
  each(body: Buffer, visit: Visitor): void {
    this.eachBetween(body, 0, body.length, visit)
  }

  /** Like `each`, for the frames between two offsets. Returns false if it stopped at a record of a newer kv. */
  eachBetween(body: Buffer, from: number, to: number, visit: Visitor): boolean {
    const fault = walkSealed(body, this.#cursor, visit, from, to)
    this.#judge(fault)
    this.#cursor.close()
    return fault === null
  }

  /** A copy of the message with only some of its records, chosen by their index. */
  filter(body: Buffer, isKept: (index: number) => boolean): Buffer {
    let index = 0
    this.each(body, (cursor) => {
      if (isKept(index++)) this.#picker.pick(cursor)
    })
    return this.#picker.take()
  }

  #judge(fault: string | null): void {
    if (fault === null) return
    const code = this.#cursor.fault?.code
    assert(
      code === 'op' || code === 'type',
      `a connection checks what it carries, a peer writes no bad records: ${fault}`,
    )
    this.#unreadable = fault
  }
}
