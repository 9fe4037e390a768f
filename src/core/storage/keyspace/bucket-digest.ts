/**
 * A checksum of a bucket's keys, with their types, values and expiry times. It does not depend on the order of the keys
 * or on how a value is encoded, so `kv restore` can compare a node's bucket with the one that it has read from a file.
 */
import {ownerOfTag, type Spread} from '../../../base/spread.ts'
import {NO_TAG} from '../../../base/database-tag.ts'
import {Change} from '../../../record/codec.ts'
import {OP_MAP_SET, OP_SET} from '../../../record/op.ts'
import {hashBytes} from './hash.ts'
import {NO_EXPIRY, expireAt, isLarge} from './node.ts'
import type {Keyspace} from './keyspace.ts'

/** In a step's budget, hashing this many bytes of a value costs as much as one more key. */
const BYTES_PER_KEY = 1024

export const EMPTY_DIGEST = '0:0'

export class BucketDigest {
  isDone: boolean
  readonly #keyspace: Keyspace
  readonly #bucket: number
  readonly #tag: number
  readonly #spread: Spread | null
  readonly #change = new Change()
  /** Large values whose parts are still to be read. Each step looks them up by key, because nodes can move. */
  readonly #open: {readonly key: Buffer; readonly seed: number; cursor: number}[] = []
  #cursor = 0
  #isLastSlot = false
  #keys = 0
  #sum = 0
  #cost = 0

  /**
   * With a `tag`, the digest covers only that database's keys. With NO_TAG it covers all keys except receipt keys. The
   * bucket must not change until the digest is done.
   */
  constructor(keyspace: Keyspace, bucket: number, tag = NO_TAG, spread: Spread | null = null) {
    this.#keyspace = keyspace
    this.#bucket = bucket
    this.#tag = tag
    this.#spread = spread
    this.isDone = keyspace.bucketCount(bucket) === 0
  }

  /** The number of keys and the checksum. */
  get text(): string {
    return `${this.#keys}:${(this.#sum >>> 0).toString(16)}`
  }

  /** Hashes about `budget` keys or parts. Returns how much of the budget was spent. */
  step(budget: number): number {
    const keyspace = this.#keyspace
    for (this.#cost = 0; this.#cost < budget && !this.isDone; this.#cost += 0.25) {
      if (this.#open.length > 0) this.#stepOpen()
      else if (this.#isLastSlot) this.isDone = true
      else {
        this.#cursor = keyspace.dict.scan(keyspace.table(this.#bucket), this.#cursor, (node) =>
          keyspace.compressed.reading(this.#bucket, node, this.#addKey),
        )
        this.#isLastSlot = this.#cursor === 0
      }
    }
    return this.#cost
  }

  readonly #addKey = (node: number): void => {
    const keyspace = this.#keyspace
    const {memory, tags, types} = keyspace
    if (tags.isReceipt(node) || (this.#tag !== NO_TAG && ownerOfTag(this.#spread, tags.of(node)) !== this.#tag)) return
    const change = this.#change
    const type = types.of(node)
    keyspace.aim(change, this.#bucket, node)
    const {key, keyOff, keyLen} = change
    const seed = hashBytes(key, keyOff, keyLen, withTime(type.code, expireAt(memory, node)))
    this.#keys++
    if (!isLarge(memory, node)) type.each(node, change, () => this.#addPart(seed))
    else this.#open.push({key: Buffer.from(key.subarray(keyOff, keyOff + keyLen)), seed, cursor: 0})
  }

  #stepOpen(): void {
    const keyspace = this.#keyspace
    const value = this.#open.at(-1)!
    const {key, seed, cursor} = value
    const node = keyspace.find(this.#bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
    value.cursor = keyspace.types.of(node).parts!.scan(node, cursor, this.#change, () => this.#addPart(seed))
    if (value.cursor === 0) this.#open.pop()
  }

  #addPart(seed: number): void {
    const {op, at, part, partOff, partLen, value, valueOff, valueLen} = this.#change
    const ofName =
      op === OP_SET
        ? seed
        : hashBytes(part, partOff, partLen, op === OP_MAP_SET || at !== NO_EXPIRY ? withTime(seed, at) : seed)
    this.#sum = (this.#sum + hashBytes(value, valueOff, valueLen, ofName)) | 0
    this.#cost += 1 + valueLen / BYTES_PER_KEY
  }
}

function withTime(seed: number, at: number): number {
  return at === NO_EXPIRY ? seed : Math.imul(seed ^ at, 0x9e3779b1) ^ (at / 2 ** 32)
}
