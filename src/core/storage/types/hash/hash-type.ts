/** The `KeyType` of hashes. The fields are the parts. The storage is in hash-store.ts. */
import {Change} from '../../../../record/codec.ts'
import {hashBytes} from '../../keyspace/hash.ts'
import {TYPE_MAP, isLarge, tableOf} from '../../keyspace/node.ts'
import {memoryWithTable} from '../table-memory.ts'
import {expireField, expireMap} from './field-expiry.ts'
import {ForeignMap} from './hash-foreign.ts'
import type {KeyType, PartVisitor, PartsOfType} from '../type.ts'
import type {MapStore} from './hash-store.ts'
import type {ExpiryEffects} from '../expiry-effects.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

/** Any number will do; not 0, which stands for no key. */
const DIGEST_START = 5

export class MapType implements KeyType, PartsOfType {
  readonly code = TYPE_MAP
  readonly name = 'hash'
  readonly parts = this
  readonly likelyArgument = 2
  readonly foreign: ForeignMap
  readonly #keyspace: KeyStore
  readonly #store: MapStore

  constructor(keyspace: KeyStore, store: MapStore) {
    this.#keyspace = keyspace
    this.foreign = new ForeignMap(keyspace.memory, this)
    this.#store = store
  }

  apply(change: Change): number {
    return this.#store.apply(change)
  }

  each(node: number, part: Change, visit: PartVisitor): void {
    this.#store.each(node, part, visit)
  }

  read(node: number, part: Change): boolean {
    return this.#store.read(node, part)
  }

  encoding(node: number): string {
    return isLarge(this.#keyspace.memory, node) ? 'hashtable' : 'listpack'
  }

  memoryBytes(node: number, samples: number): number {
    return memoryWithTable(this.#keyspace, node, samples)
  }

  /** The sum over the fields, which have no order. */
  digest(node: number, seed: number): number {
    let sum = DIGEST_START
    this.#store.each(node, new Change(), ({part, partOff, partLen, value, valueOff, valueLen}) => {
      sum = (sum + hashBytes(value, valueOff, valueLen, hashBytes(part, partOff, partLen, seed))) | 0
    })
    return sum
  }

  count(node: number): number {
    return this.#store.count(node)
  }

  expiring(node: number): number {
    return this.#store.expiring(node)
  }

  expire(effects: ExpiryEffects, bucket: number, node: number, name: Buffer): number {
    return expireField(effects, this.#store, bucket, node, name, 0, name.length)
  }

  expireAll(effects: ExpiryEffects, bucket: number, node: number): void {
    expireMap(effects, this.#store, bucket, node)
  }

  scan(node: number, cursor: number, part: Change, visit: PartVisitor): number {
    return this.#store.scan(node, cursor, part, visit)
  }

  make(change: Change): number {
    return this.#store.make(change)
  }

  add(node: number, part: Change): void {
    this.#store.add(node, part)
  }

  release(node: number): void {
    this.#keyspace.releaseTable(tableOf(this.#keyspace.memory, node))
  }

  moved(node: number): void {
    this.#keyspace.dict.setOwner(tableOf(this.#keyspace.memory, node), node)
  }
}
