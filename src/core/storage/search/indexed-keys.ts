/** Finds the keys of one index in the keyspace, by the names that its clients use. */
import {keyBucket} from '../../../base/crc16.ts'
import {NO_TAG, tagBucket, tagPrefix} from '../../../base/database-tag.ts'
import {latin1} from '../../../base/latin1.ts'
import {SPREAD_TAG} from '../../../base/spread.ts'
import {TYPE_HASH, TYPE_JSON, typeOf, keyLength, keyOffset, pageBytes} from '../keyspace/node.ts'
import {bytesOfName} from './contents.ts'
import type {Schema} from '../../../search/schema/schema.ts'
import type {Keyspace} from '../keyspace/keyspace.ts'

export class IndexedKeys {
  readonly keyspace: Keyspace
  /** The tag of the index's database: SPREAD_TAG, or NO_TAG for the cluster port without a spread database. */
  readonly owner: number
  /** The one bucket of an ordinary database, else -1. */
  readonly onlyBucket: number
  /** TYPE_HASH or TYPE_JSON. */
  readonly type: number
  /** The bucket of the key that `find` has looked for last. */
  bucket = 0
  readonly #prefix: string

  constructor(keyspace: Keyspace, owner: number, {keyType}: Schema) {
    const isOrdinary = owner !== SPREAD_TAG && owner !== NO_TAG
    this.keyspace = keyspace
    this.owner = owner
    this.onlyBucket = isOrdinary ? tagBucket(owner) : -1
    this.type = keyType === 'JSON' ? TYPE_JSON : TYPE_HASH
    this.#prefix = isOrdinary ? tagPrefix(owner) : ''
  }

  /** The key's node; 0 if it is missing or has another type. */
  find(name: string): number {
    const {keyspace} = this
    const bytes = bytesOfName(this.#prefix + name)
    const length = this.#prefix.length + name.length
    this.bucket = this.onlyBucket >= 0 ? this.onlyBucket : keyBucket(bytes, 0, length)
    const node = keyspace.find(this.bucket, keyspace.hash(bytes, 0, length), bytes, 0, length)
    return node !== 0 && typeOf(keyspace.memory, node) === this.type ? node : 0
  }

  nameOf(node: number): string {
    const {memory} = this.keyspace
    const {length} = this.#prefix
    return latin1(pageBytes(memory, node), keyOffset(memory, node) + length, keyLength(memory, node) - length)
  }

  /** The first bucket from this one on that may have keys of the index, or -1. */
  nextBucket(from: number): number {
    if (this.onlyBucket < 0) return this.keyspace.nextBucket(from)
    return from <= this.onlyBucket ? this.onlyBucket : -1
  }
}
