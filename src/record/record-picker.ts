/**
 * Copies selected records out of rows of frames, and keeps groups together. A group belongs to one bucket, so selecting
 * by bucket and seq yields complete groups.
 */
import {RecordWriter} from './writer.ts'
import type {RecordCursor} from './cursor.ts'

export class RecordPicker {
  readonly #writer = new RecordWriter()
  #isInGroup = false

  /** Copies the record at the cursor behind those before it. `epoch`: it is to have this one. */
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

  /** What was picked since the last call, as frames; the bytes are the caller's. */
  take(): Buffer {
    return Buffer.from(this.#writer.frame())
  }
}
