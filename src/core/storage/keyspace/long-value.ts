/**
 * Writes a value that is too large for one turn into a snapshot. The value is copied piece by piece into its own frame.
 *
 * Clients may change it meanwhile, which would leave a mix of two values. So the key is watched, as with WATCH, and the
 * copy starts over after a change.
 */
import {Change, LongFrame, RecordWriter} from '../../../record/codec.ts'
import {typeOf} from './node.ts'
import type {Effects} from '../changes/effects.ts'
import type {Watcher} from '../changes/watches.ts'

/** After writes have restarted this many copies, `needsRest` asks for the bucket's writes to be paused. */
const TRIES = 2

export class LongValue {
  readonly #effects: Effects
  /** The key or part to be written. Each step looks its value up again. */
  readonly #change = new Change()
  readonly #type: number
  readonly #watcher: Watcher = {isDirty: true, watched: new Set()}
  #frame: LongFrame | null = null
  #tries = 0

  /** `change` names the key, or the part of a key, whose value is copied. `type` is the key's type. */
  constructor(effects: Effects, change: Change, type: number) {
    this.#effects = effects
    this.#type = type
    const own = this.#change
    own.bucket = change.bucket
    own.setKey(copyOf(change.key, change.keyOff, change.keyLen), 0, change.keyLen)
    own.setPart(copyOf(change.part, change.partOff, change.partLen), 0, change.partLen)
  }

  /** True if the value changes faster than it can be copied. */
  get needsRest(): boolean {
    return this.#tries > TRIES
  }

  /**
   * Copies about `bytes` more bytes. Returns true when the record is in `writer`, or when the value no longer exists,
   * which the bucket's live records already cover.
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

  /** Encodes the record with the bucket's current epoch and seq, but with an empty value. */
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

  /** Points `#change` at the value's current location. Returns false if the value no longer exists. */
  #find(): boolean {
    const {keyspace} = this.#effects
    const {bucket, key, keyLen} = this.#change
    const node = keyspace.find(bucket, keyspace.hash(key, 0, keyLen), key, 0, keyLen)
    if (node === 0 || typeOf(keyspace.memory, node) !== this.#type) return false
    return keyspace.types.of(node).read(node, this.#change)
  }
}

function copyOf(bytes: Buffer, off: number, len: number): Buffer {
  return Buffer.from(bytes.subarray(off, off + len))
}
