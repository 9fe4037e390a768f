/** The `KeyType` of sets. The members are the parts. The storage is in set-store.ts. */
import {Change} from '../../../../record/codec.ts'
import {hashBytes} from '../../keyspace/hash.ts'
import {TYPE_SET, isLarge, tableOf} from '../../keyspace/node.ts'
import {memoryWithTable} from '../table-memory.ts'
import {ForeignSet} from './set-foreign.ts'
import {readMember} from './set-part.ts'
import type {KeyType, PartVisitor, PartsOfType} from '../type.ts'
import type {SetStore} from './set-store.ts'
import type {ExpiryEffects} from '../expiry-effects.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

/** Any number will do; not 0, which stands for no key. */
const DIGEST_START = 7

export class SetType implements KeyType, PartsOfType {
  readonly code = TYPE_SET
  readonly name = 'set'
  readonly parts = this
  readonly likelyArgument = 2
  readonly foreign: ForeignSet
  readonly #keyspace: KeyStore
  readonly #store: SetStore

  constructor(keyspace: KeyStore, store: SetStore) {
    this.#keyspace = keyspace
    this.foreign = new ForeignSet(keyspace.memory, this)
    this.#store = store
  }

  apply(change: Change): number {
    return this.#store.apply(change)
  }

  each(node: number, part: Change, visit: PartVisitor): void {
    this.#store.each(node, part, visit)
  }

  read(node: number, part: Change): boolean {
    const {part: member, partOff, partLen} = part
    if (!this.#store.has(node, member, partOff, partLen)) return false
    readMember(part, member, partOff, partLen)
    return true
  }

  encoding(node: number): string {
    if (isLarge(this.#keyspace.memory, node)) return 'hashtable'
    return this.#store.packed.hasIntegers(node) ? 'intset' : 'listpack'
  }

  memoryBytes(node: number, samples: number): number {
    return memoryWithTable(this.#keyspace, node, samples)
  }

  /** The sum over the members, which have no order. */
  digest(node: number, seed: number): number {
    let sum = DIGEST_START
    this.#store.each(node, new Change(), ({part, partOff, partLen}) => {
      sum = (sum + hashBytes(part, partOff, partLen, seed)) | 0
    })
    return sum
  }

  count(node: number): number {
    return this.#store.count(node)
  }

  /** Members do not expire. */
  expiring(): number {
    return 0
  }

  expire(_effects: ExpiryEffects, _bucket: number, node: number): number {
    return node
  }

  expireAll(): void {
    // There is nothing that could expire.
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
