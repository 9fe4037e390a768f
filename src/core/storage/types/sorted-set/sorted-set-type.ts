/** The `KeyType` of sorted sets. The members are the parts. The storage is in sorted-set-store.ts. */
import {Change} from '../../../../record/codec.ts'
import {hashBytes} from '../../keyspace/hash.ts'
import {TYPE_SORTED_SET, isLarge, tableOf} from '../../keyspace/node.ts'
import {memoryWithTable} from '../table-memory.ts'
import {scoreIn} from './member-record.ts'
import {ForeignSortedSet} from './sorted-set-foreign.ts'
import type {KeyType, PartVisitor, PartsOfType} from '../type.ts'
import type {SortedSetStore} from './sorted-set-store.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

/** Any number will do; not 0, which stands for no key. */
const DIGEST_START = 11

export class SortedSetType implements KeyType, PartsOfType {
  readonly code = TYPE_SORTED_SET
  readonly name = 'zset'
  readonly parts = this
  readonly likelyArgument = -1
  readonly foreign: ForeignSortedSet
  readonly #keyspace: KeyStore
  readonly #store: SortedSetStore

  constructor(keyspace: KeyStore, store: SortedSetStore) {
    this.#keyspace = keyspace
    this.#store = store
    this.foreign = new ForeignSortedSet(keyspace.memory, this)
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
    return isLarge(this.#keyspace.memory, node) ? 'skiplist' : 'listpack'
  }

  memoryBytes(node: number, samples: number): number {
    const ofTree = isLarge(this.#keyspace.memory, node) ? this.#store.large.treeBytes(node) : 0
    return memoryWithTable(this.#keyspace, node, samples) + ofTree
  }

  /** The sum over the members, so that it does not matter in which order they are visited. */
  digest(node: number, seed: number): number {
    let sum = DIGEST_START
    this.#store.each(node, new Change(), (part) => {
      const score = Buffer.allocUnsafe(8)
      score.writeDoubleLE(scoreIn(part))
      sum = (sum + hashBytes(score, 0, 8, hashBytes(part.part, part.partOff, part.partLen, seed))) | 0
    })
    return sum
  }

  count(node: number): number {
    return this.#store.count(node)
  }

  expiring(): number {
    return 0
  }

  /** Members do not expire. */
  expire(_effects: unknown, _bucket: number, node: number): number {
    return node
  }

  expireAll(): void {
    // As above.
  }

  scan(node: number, cursor: number, part: Change, visit: PartVisitor): number {
    return this.#store.large.scan(node, cursor, part, visit)
  }

  make(change: Change): number {
    return this.#store.large.make(change)
  }

  add(node: number, part: Change): void {
    this.#store.large.set(node, part.part, part.partOff, part.partLen, scoreIn(part))
  }

  release(node: number): void {
    this.#store.large.release(node)
  }

  moved(node: number): void {
    this.#keyspace.dict.setOwner(tableOf(this.#keyspace.memory, node), node)
  }

  partMoved(node: number, member: number): void {
    this.#store.large.partMoved(node, member)
  }
}
