/**
 * The changes of a transaction's branch while its commands run. They are made in place, so that later commands see
 * them, and nothing else learns of them: no listener, no WATCH and no cache. In the end they are always undone. What
 * remains is their records, from which a commit makes them again (`redo`).
 *
 * So a prepared bucket has its old keys, and can be copied, saved and failed over like any other.
 */
import {assert} from '../../../base/assert.ts'
import {isTemporaryKey} from '../../../base/receipt-key.ts'
import {frameEnd} from '../../../record/batch.ts'
import {RecordCursor} from '../../../record/cursor.ts'
import {walkSealed} from '../../../record/frames/frame-walk.ts'
import {prepared, recordsOf, type Home, type Intent} from '../../../record/intent.ts'
import {RecordWriter} from '../../../record/writer.ts'
import {UndoLog} from './undo-log.ts'
import type {Effects} from './effects.ts'

const UNDO_STEP = 1000
const BYTES_PER_COST = 256

export class Draft {
  readonly #effects: Effects
  readonly #writer = new RecordWriter()
  readonly #undo: UndoLog
  readonly #cursor = new RecordCursor()
  /** The buckets that may have changed, each with its seq before that. */
  readonly #seqs = new Map<number, number>()
  /** The state of `Effects` at `enter`. */
  readonly #before = {changes: 0, groupDepth: 0, mark: 0}

  constructor(effects: Effects) {
    this.#effects = effects
    this.#undo = new UndoLog(effects.keyspace, () => undefined)
  }

  get recordBytes(): number {
    return this.#writer.pendingBytes
  }

  get undoBytes(): number {
    return this.#undo.bytes
  }

  has(bucket: number): boolean {
    return this.#seqs.has(bucket)
  }

  /** Lets commands change this bucket. */
  add(bucket: number): void {
    if (this.has(bucket)) return
    const seq = this.#effects.seq[bucket]!
    assert(!this.#effects.isBusy(bucket), 'a held bucket has no other change under way')
    this.#seqs.set(bucket, seq)
    this.#effects.divert(bucket, this.#writer, seq)
  }

  /** Changes belong to the draft from now until `leave`. */
  enter(): void {
    const effects = this.#effects
    this.#before.changes = effects.changes
    this.#before.groupDepth = effects.groupDepth
    this.#before.mark = effects.footprint.mark()
    this.#undo.resume()
    effects.uncommitted = this
    effects.useUndo(this.#undo)
    effects.watches.mute(true)
    effects.beginGroup()
  }

  leave(): void {
    const effects = this.#effects
    const {changes, groupDepth, mark} = this.#before
    // A command that has thrown may have left a group of its own open.
    while (effects.groupDepth > groupDepth) effects.endGroup()
    if (this.isUsable) effects.footprint.rewind(mark)
    effects.watches.mute(false)
    effects.useUndo(null)
    effects.uncommitted = null
    effects.changes = changes
  }

  /** Undoes the changes, and returns the records of each changed bucket. Those of temporary keys are left out. */
  *prepare(home: Home): Generator<number, Map<number, Intent>, void> {
    while (this.#undo.rollBack(UNDO_STEP) <= 0) yield UNDO_STEP
    this.#end()
    const frames = this.#writer.frame()
    /** For each bucket, the start and end of each record. */
    const places = new Map<number, number[]>()
    const take = ({bucket, buf, keyOff, keyLen, recordOff, recordEnd}: RecordCursor): void => {
      if (!isTemporaryKey(buf, keyOff, keyLen)) places.getOrInsertComputed(bucket, () => []).push(recordOff, recordEnd)
    }
    for (let at = 0, end; at < frames.length; at = end) {
      walkSealed(frames, this.#cursor, take, at, (end = frameEnd(frames, at)))
      yield (end - at) / BYTES_PER_COST
    }
    const intents = new Map<number, Intent>()
    for (const [bucket, bounds] of places) intents.set(bucket, joinRecords(home, frames, bounds))
    this.#cursor.close()
    return intents
  }

  /** Undoes the changes at once, and drops their records. The draft can then be used again. */
  discard(): void {
    // A change that threw halfway cannot be undone. The bucket counts as damaged instead.
    if (!this.#undo.isMidChange) this.#undo.rollBack()
    this.#end()
    this.#writer.reset()
  }

  get isUsable(): boolean {
    return !this.#undo.isMidChange
  }

  #end(): void {
    for (const [bucket, seq] of this.#seqs) {
      this.#effects.seq[bucket] = seq
      this.#effects.endUncommitted(bucket)
    }
    this.#seqs.clear()
  }
}

function joinRecords(home: Home, frames: Buffer, bounds: readonly number[]): Intent {
  let bytes = 0
  for (let i = 0; i < bounds.length; i += 2) bytes += bounds[i + 1]! - bounds[i]!
  const intent = prepared(home, bytes)
  for (let i = 0, at = recordsOf(intent); i < bounds.length; i += 2)
    at += frames.copy(intent.bytes, at, bounds[i], bounds[i + 1])
  return intent
}
