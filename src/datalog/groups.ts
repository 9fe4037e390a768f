/**
 * Assembles the groups of an entry's records. A group (the records of one command or transaction) is applied
 * atomically, and may span several frames of the entry. So its records are collected until the last one arrives, and
 * then handed out together.
 *
 * Hot path: one `Group` of plain numbers is reused for all groups, because a log has millions of them.
 */
import {KvError} from '../errors.ts'
import {RecordCursor, walkFrames} from '../record/codec.ts'
import type {LoggedEntry} from './types.ts'

/** The records of one group, all in `buf`. Valid only during the visitor's call. */
export class Group {
  buf: Buffer = Buffer.alloc(0)
  /** The number of valid records. The arrays may be longer. */
  count = 0
  readonly off: number[] = []
  readonly end: number[] = []
  readonly bucket: number[] = []
  readonly epoch: number[] = []
  readonly firstSeq: number[] = []
  readonly seq: number[] = []
  /** When the group's last record was made, in Unix ms. */
  time = 0

  take(record: RecordCursor): void {
    const i = this.count++
    this.off[i] = record.recordOff
    this.end[i] = record.recordEnd
    this.bucket[i] = record.bucket
    this.epoch[i] = record.epoch
    this.firstSeq[i] = record.firstSeq
    this.seq[i] = record.seq
    this.time = record.time
  }
}

export class GroupReader {
  readonly #cursor = new RecordCursor()
  readonly #group = new Group()

  /**
   * Calls `visit` with each group of an entry of kind RECORDS or SNAPSHOT, in order. Errors: E_LOG_DAMAGED if the body
   * is not whole groups.
   */
  each({body, segment, offset}: LoggedEntry, visit: (group: Group) => void): void {
    const group = this.#group
    group.buf = body
    group.count = 0
    const fault = walkFrames(body, this.#cursor, (record) => {
      group.take(record)
      if (!record.isGroupEnd) return
      visit(group)
      group.count = 0
    })
    this.#cursor.close()
    if (fault !== null) throw damaged(segment, offset, fault)
  }
}

/** The error for an entry that is malformed despite a correct CRC, or that does not follow the previous entry. */
export function damaged(segment: number, offset: number, words: string): KvError {
  return new KvError(
    'E_LOG_DAMAGED',
    `The log is damaged: segment ${segment}, byte ${offset}: ${words}.`,
    'See what is missing with `kv log verify`; --salvage continues without it.',
  )
}
