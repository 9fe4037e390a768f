/**
 * Copies selected records out of rows of frames, and keeps groups together. A group belongs to one bucket, so selecting
 * by bucket and seq yields complete groups.
 */
import {RecordWriter} from './writer.ts'
import type {RecordCursor} from './cursor.ts'

export class RecordPicker {
  readonly #writer = new RecordWriter()
  #isInGroup = false

  /** Appends the cursor's current record, with `epoch` as its epoch. */
  pick(cursor: RecordCursor, epoch = cursor.epoch): void {
    if (!this.#isInGroup && !cursor.isGroupEnd) {
      this.#isInGroup = true
      this.#writer.beginGroup()
    }
    this.#writer.copy(cursor, epoch)
    if (this.#isInGroup && cursor.isGroupEnd) {
      this.#isInGroup = false
      this.#writer.endGroup()
    }
  }

  /** Returns the records picked since the last call, as frames. The caller owns the bytes. */
  take(): Buffer {
    return Buffer.from(this.#writer.frame())
  }
}
