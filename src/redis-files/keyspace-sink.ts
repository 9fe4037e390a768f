/** Builds keys straight in a keyspace that serves no client yet. A key that comes again replaces the earlier one. */
import type {Effects} from '../core/storage/changes/effects.ts'
import type {Change} from '../record/codec.ts'
import type {KeySink} from './key-reader.ts'

export class KeyspaceSink implements KeySink {
  /** Keys that came again. */
  replaced = 0
  readonly #effects: Effects
  #hash = 0

  constructor(effects: Effects) {
    this.#effects = effects
  }

  write(change: Change, isFirst: boolean): void {
    const {keyspace, seq} = this.#effects
    const {bucket, key, keyOff, keyLen} = change
    if (isFirst) this.#hash = keyspace.hash(key, keyOff, keyLen)
    // Between two changes of a large key others may have run, and its node may have moved.
    let node = keyspace.find(bucket, this.#hash, key, keyOff, keyLen)
    if (isFirst && node !== 0) {
      keyspace.remove(bucket, node)
      node = 0
      this.replaced++
    }
    seq[bucket]!++
    change.hash = this.#hash
    change.node = node
    keyspace.types.apply(change)
  }
}
