/**
 * Makes the changes of a prepared bucket, as ordinary changes with new records. They carry the time of the
 * transaction's commit in every bucket, so that a log which is read up to some time has all of them or none.
 */
import {assert} from '../../../base/assert.ts'
import {Change} from '../../../record/change.ts'
import {RecordCursor} from '../../../record/cursor.ts'
import {keyBytesOf, recordsOf, type Intent} from '../../../record/intent.ts'
import {OP_CLEAR, OP_DELETE, OP_PARTS} from '../../../record/op.ts'
import {UndoLog} from './undo-log.ts'
import type {Effects} from './effects.ts'

/** A bucket with more bytes of records is changed in steps. */
export const REDO_AT_ONCE_BYTES = 256 * 1024
const STEP_RECORDS = 500

export class Redo {
  /** The latest time of a commit on this node, in Unix ms. The clock of another node may be ahead of this one's. */
  lastTime = 0
  readonly #effects: Effects
  readonly #change = new Change()
  readonly #cursor = new RecordCursor()

  constructor(effects: Effects) {
    this.#effects = effects
  }

  /** Writes the intent's record, and applies it to this node's copy. */
  record(bucket: number, intent: Intent): void {
    const effects = this.#effects
    effects.recordReceipt(bucket, intent.bytes, keyBytesOf(intent), intent.bytes.length)
    effects.keyspace.intents.apply(bucket, intent)
  }

  /** Makes the changes. `last` adds the records that end their group. */
  atOnce(intent: Intent, time: number, last: () => void): void {
    const cursor = this.#cursor
    cursor.open(intent.bytes, recordsOf(intent), intent.bytes.length)
    this.at(time, () => {
      this.#apply(cursor, Infinity)
      last()
    })
  }

  /** Like `atOnce`. If the steps are cancelled, the bucket is as before. */
  *inSteps(bucket: number, intent: Intent, time: number, last: () => void): Generator<number, void, void> {
    const effects = this.#effects
    const [cursor, undo] = [new RecordCursor(), new UndoLog(effects.keyspace, () => undefined)]
    let goesOn = true
    const step = (): void => {
      undo.resume()
      effects.useUndo(undo)
      goesOn = this.#apply(cursor, STEP_RECORDS)
      effects.useUndo(null)
    }
    cursor.open(intent.bytes, recordsOf(intent), intent.bytes.length)
    effects.beginLong(bucket)
    try {
      for (this.at(time, step); goesOn; this.at(time, step)) {
        effects.stepLong(bucket)
        yield STEP_RECORDS
      }
    } finally {
      if (goesOn && !undo.isMidChange) {
        undo.rollBack()
        effects.cancelLong(bucket)
      }
    }
    undo.commit()
    this.at(time, last)
    effects.endLong(bucket)
  }

  /** Runs `work` as one group of records with this time. */
  at(time: number, work: () => void): void {
    const effects = this.#effects
    const now = effects.time
    this.lastTime = Math.max(this.lastTime, time)
    effects.time = time
    effects.beginGroup()
    try {
      work()
    } finally {
      effects.time = now
    }
    effects.endGroup()
  }

  /** Returns true if there may be more records. */
  #apply(cursor: RecordCursor, count: number): boolean {
    const effects = this.#effects
    const {keyspace, events} = effects
    const change = this.#change
    const {mask} = events
    let left = count
    // The commands have emitted their notifications already.
    events.mask = 0
    try {
      for (; left > 0 && cursor.next(); left--) {
        const {bucket, buf, keyOff, keyLen, op} = cursor
        assert(op !== OP_PARTS, 'a draft has only changes of single parts')
        if (op === OP_CLEAR) {
          assert(!effects.isTentative, 'a bucket that is cleared has no other changes')
          effects.clear(bucket)
          continue
        }
        change.read(cursor)
        change.hash = keyspace.hash(buf, keyOff, keyLen)
        change.node = keyspace.find(bucket, change.hash, buf, keyOff, keyLen)
        if (change.node === 0 && op === OP_DELETE) effects.recordOfKey(change)
        else effects.apply(change)
      }
    } finally {
      events.mask = mask
      change.letGo()
    }
    assert(cursor.fault === null, 'a prepared bucket has whole records')
    if (left > 0) cursor.close()
    return left === 0
  }
}
