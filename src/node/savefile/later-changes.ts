/**
 * The changes that buckets get after their snapshots are in a savefile. With them, the file has all its buckets as of
 * its last moment, and so has each transaction among them whole or not at all.
 */
import {BUCKET_COUNT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {RecordCursor, RecordWriter, walkSealed} from '../../record/codec.ts'
import type {Engine} from '../../core/engine.ts'

const UNWRITTEN_BYTES_MAX = 512 * 1024 * 1024

export class LaterChanges implements Disposable {
  readonly #engine: Engine
  /** The position that the file has reached in each bucket. The seq is NaN unless the bucket is followed. */
  readonly #epoch = new Uint32Array(BUCKET_COUNT)
  readonly #seq = new Float64Array(BUCKET_COUNT).fill(Number.NaN)
  readonly #writer = new RecordWriter()
  readonly #cursor = new RecordCursor()
  #isBehind = false

  constructor(engine: Engine) {
    this.#engine = engine
    engine.cluster?.sets.taps.add(this.#tap)
    engine.cluster?.master.peersChanged()
  }

  /** Call this when the bucket's snapshot has just ended. */
  follow(bucket: number): void {
    const {epoch, seq} = this.#engine.effects
    this.#epoch[bucket] = epoch[bucket]!
    this.#seq[bucket] = seq[bucket]!
  }

  /** False if the file has no snapshot of the bucket in its current epoch. */
  follows(bucket: number): boolean {
    return !Number.isNaN(this.#seq[bucket]) && this.#epoch[bucket] === this.#engine.effects.epoch[bucket]
  }

  /** True if the changes so far bring the bucket up to date. One that has got another master stays as it was. */
  isCurrent(bucket: number): boolean {
    const {effects} = this.#engine
    return this.#seq[bucket] === effects.settledSeq(bucket) && this.#epoch[bucket] === effects.epoch[bucket]
  }

  readonly #tap = (frames: Buffer): void => {
    this.#isBehind ||= this.#writer.pendingBytes > UNWRITTEN_BYTES_MAX
    if (!this.#isBehind) walkSealed(frames, this.#cursor, this.#take)
  }

  readonly #take = (record: RecordCursor): void => {
    const {bucket} = record
    if (record.firstSeq !== this.#seq[bucket]! + 1 || record.epoch !== this.#epoch[bucket]) return
    this.#seq[bucket] = record.seq
    this.#writer.copy(record)
  }

  /** Gives all changes so far to the file's writer. Errors: E_SAVEFILE. */
  moveTo(writer: RecordWriter): void {
    this.#engine.cluster?.sets.flush()
    if (this.#isBehind) throw new KvError('E_SAVEFILE', 'clients write faster than the disk takes the savefile')
    if (this.#writer.pendingBytes > 0) writer.adopt(this.#writer.frames().map((frames) => Buffer.from(frames)))
  }

  [Symbol.dispose](): void {
    this.#engine.cluster?.sets.taps.delete(this.#tap)
    this.#engine.cluster?.master.peersChanged()
  }
}
