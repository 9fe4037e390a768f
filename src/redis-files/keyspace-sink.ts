/** Builds keys directly in a keyspace that serves no client yet. A duplicate key replaces the earlier one. */
import type {Effects} from '../core/storage/changes/effects.ts'
import type {Change} from '../record/codec.ts'
import type {KeySink} from './key-reader.ts'

/** Caps the reservation, so that a damaged count takes at most 27 MB. */
const EXPECTED_MAX = 2 ** 26

export class KeyspaceSink implements KeySink {
  /** The number of duplicate keys. */
  replaced = 0
  readonly #effects: Effects
  #hash = 0
  /** The bucket whose index may be larger than its keys need; -1: none. */
  #enlarged = -1

  constructor(effects: Effects) {
    this.#effects = effects
  }

  /**
   * Sizes the bucket's index in advance. Growing it key by key reads each key several times, which is a fifth of the
   * time for parsing.
   */
  expect(bucket: number, keys: number): void {
    this.trim()
    const {keyspace} = this.#effects
    keyspace.dict.reserve(keyspace.table(bucket), Math.min(keys, EXPECTED_MAX))
    this.#enlarged = bucket
  }

  /** Call it after each file: fewer keys may have come than were expected. */
  trim(): void {
    const {keyspace} = this.#effects
    if (this.#enlarged >= 0) keyspace.dict.trim(keyspace.table(this.#enlarged))
    this.#enlarged = -1
  }

  write(change: Change, isFirst: boolean): void {
    const {keyspace, seq} = this.#effects
    const {bucket, key, keyOff, keyLen} = change
    if (isFirst) this.#hash = keyspace.hash(key, keyOff, keyLen)
    // Other work may have run between two changes of a large key, so the key's node may have moved.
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
