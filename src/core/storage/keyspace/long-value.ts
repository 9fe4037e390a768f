/**
 * Writes a value that is too large for one turn into a snapshot. The value is copied piece by piece into its own frame.
 *
 * Clients may change it meanwhile, which would leave a mix of two values. So the key is watched, as with WATCH, and the
 * copy starts over after a change.
 */
import {Change, LongFrame, RecordWriter} from '../../../record/codec.ts'
import {fullTypeOf} from './node.ts'
import type {Effects} from '../changes/effects.ts'
import type {Watcher} from '../changes/watches.ts'

/** Copies that were begun in vain before the bucket should stand still for one. */
const TRIES = 2

export class LongValue {
  readonly #effects: Effects
  /** What is to be recorded, found again at each step. */
  readonly #change = new Change()
  readonly #type: number
  readonly #watcher: Watcher = {isDirty: true, watched: new Set()}
  #frame: LongFrame | null = null
  #tries = 0

  /** Of the key, or of its part, that `change` names; `type`: of the key. */
  constructor(effects: Effects, change: Change, type: number) {
    this.#effects = effects
    this.#type = type
    const own = this.#change
    own.bucket = change.bucket
    own.setKey(copyOf(change.key, change.keyOff, change.keyLen), 0, change.keyLen)
    own.setPart(copyOf(change.part, change.partOff, change.partLen), 0, change.partLen)
  }

  /** It changes faster than it is copied. */
  get needsRest(): boolean {
    return this.#tries > TRIES
  }

  /**
   * Copies about so many bytes; true when the record is in `writer`, or the value is gone, which its own record says.
   */
  step(bytes: number, writer: RecordWriter): boolean {
    if (!this.#find()) {
      this.end()
      return true
    }
    if (this.#watcher.isDirty) this.#begin()
    const {value, valueOff, valueLen} = this.#change
    const frame = this.#frame!
    const from = valueOff + valueLen - frame.missing
    frame.add(value.subarray(from, from + Math.min(bytes, frame.missing)))
    if (frame.missing > 0) return false
    frame.finish(this.#empty())
    writer.adoptLong(frame)
    this.end()
    return true
  }

  end(): void {
    this.#effects.watches.unwatch(this.#watcher)
    this.#frame = null
  }

  #begin(): void {
    const {watches} = this.#effects
    const {key, valueLen} = this.#change
    watches.unwatch(this.#watcher)
    watches.watch(this.#watcher, key.toString('latin1'))
    this.#tries++
    this.#frame = new LongFrame(this.#empty().length, valueLen)
  }

  /** The record as of now, without the value. */
  #empty(): Buffer {
    const {epoch, seq, time} = this.#effects
    const change = this.#change
    const {bucket, valueLen} = change
    change.epoch = epoch[bucket]!
    change.seq = seq[bucket]!
    change.time = time
    change.valueLen = 0
    const writer = new RecordWriter()
    writer.write(change)
    change.valueLen = valueLen
    return writer.frame()
  }

  /** Where the value is now; false: there is none. */
  #find(): boolean {
    const {keyspace} = this.#effects
    const {bucket, key, keyLen} = this.#change
    const node = keyspace.find(bucket, keyspace.hash(key, 0, keyLen), key, 0, keyLen)
    if (node === 0 || fullTypeOf(keyspace.memory, node) !== this.#type) return false
    return keyspace.types.of(node).read(node, this.#change)
  }
}

function copyOf(bytes: Buffer, off: number, len: number): Buffer {
  return Buffer.from(bytes.subarray(off, off + len))
}
