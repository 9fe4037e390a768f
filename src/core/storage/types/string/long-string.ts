/**
 * A string that is too large to be copied in one turn. It is built in a node outside the index, so that it becomes
 * visible atomically.
 */
import {FLAG_EXPIRES, NO_EXPIRY, setExpireAt, valueOffset, writeBytes} from '../../keyspace/node.ts'
import type {Change} from '../../../../record/codec.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

/** Copying this many bytes takes about as long as one unit of a work budget. */
export const BYTES_PER_COST = 1024

export class LongString {
  readonly #keyspace: KeyStore
  readonly #change: Change
  readonly #node: number
  #copied = 0

  /** `change` must be a SET. Neither it nor its bytes may change until `enter` or `drop`. */
  constructor(keyspace: KeyStore, change: Change) {
    this.#keyspace = keyspace
    this.#change = change
    this.#node = keyspace.makeNode(change, change.at === NO_EXPIRY ? 0 : FLAG_EXPIRES, change.valueLen)
    if (change.at !== NO_EXPIRY) setExpireAt(keyspace.memory, this.#node, change.at)
  }

  get isComplete(): boolean {
    return this.#copied === this.#change.valueLen
  }

  /** Copies the next bytes, as many as the budget allows, and returns a view of their source. */
  copy(budget: number): Buffer {
    const {memory} = this.#keyspace
    const {value, valueOff, valueLen} = this.#change
    const from = valueOff + this.#copied
    const length = Math.min(Math.ceil(budget * BYTES_PER_COST), valueLen - this.#copied)
    writeBytes(memory, this.#node, valueOffset(memory, this.#node) + this.#copied, value, from, length)
    this.#copied += length
    return value.subarray(from, from + length)
  }

  /** Looks the key up again, and notes its present node in the change. */
  aim(): void {
    const change = this.#change
    const {bucket, key, keyOff, keyLen} = change
    change.hash = this.#keyspace.hash(key, keyOff, keyLen)
    change.node = this.#keyspace.find(bucket, change.hash, key, keyOff, keyLen)
  }

  /** Replaces the key's value with this string. */
  enter(): void {
    this.aim()
    const {bucket, node, hash} = this.#change
    this.#keyspace.enterNode(bucket, node, this.#node, hash)
  }

  drop(): void {
    this.#keyspace.dropDetached(this.#node)
  }
}
