/**
 * The shared base of the `KeyType`s of hashes, sets, sorted sets and Bloom filters. Their parts are visited in no
 * particular order, and those of a large value are the nodes of a table.
 *
 * Hot path: each type has its own `apply`, so that V8 sees one store there and inlines it.
 */
import {Change} from '../../../record/codec.ts'
import {DESCRIPTOR_BYTES} from '../keyspace/dict.ts'
import {isLarge, tableOf} from '../keyspace/node.ts'
import type {ExpiryEffects} from './expiry-effects.ts'
import type {KeyType, PartVisitor, PartsOfType} from './type.ts'
import type {KeyStore} from '../keyspace/key-store.ts'

type PartStore = Pick<KeyType, 'each' | 'read'> & Pick<PartsOfType, 'count'>
type LargeStore = Pick<PartsOfType, 'scan' | 'make' | 'add'>

export abstract class TableType<Store extends PartStore> implements PartsOfType {
  readonly parts: PartsOfType = this
  protected readonly keyspace: KeyStore
  protected readonly store: Store
  readonly #large: LargeStore
  /** The digest's initial value. Any number will do except 0, which is the digest of a missing key. */
  protected abstract readonly digestStart: number

  constructor(keyspace: KeyStore, store: Store, large: LargeStore) {
    this.keyspace = keyspace
    this.store = store
    this.#large = large
  }

  protected abstract digestOf(part: Change, seed: number): number

  /** Sums the digests of the parts, so that their order does not matter. */
  digest(node: number, seed: number): number {
    let sum = this.digestStart
    this.store.each(node, new Change(), (part) => void (sum = (sum + this.digestOf(part, seed)) | 0))
    return sum
  }

  each(node: number, part: Change, visit: PartVisitor): void {
    this.store.each(node, part, visit)
  }

  read(node: number, part: Change): boolean {
    return this.store.read(node, part)
  }

  count(node: number): number {
    return this.store.count(node)
  }

  /**
   * The memory of the key's node, plus, for a large value, its table and an estimate of its parts from `samples` of
   * them.
   */
  memoryBytes(node: number, samples: number): number {
    const {memory, dict} = this.keyspace
    const own = memory.capacity(node)
    if (!isLarge(memory, node)) return own
    const table = tableOf(memory, node)
    let seen = 0
    let bytes = 0
    for (let cursor = 0; seen < samples;) {
      cursor = dict.scan(table, cursor, (part) => {
        seen++
        bytes += memory.capacity(part)
      })
      if (cursor === 0) break
    }
    const ofParts = seen === 0 ? 0 : Math.round((bytes / seen) * dict.count(table))
    return own + DESCRIPTOR_BYTES + dict.tableBytes(table) + ofParts
  }

  /** Returns 0 by default, because only the parts of hashes and sets can expire. */
  expiring(_node: number): number {
    return 0
  }

  expire(_effects: ExpiryEffects, _bucket: number, node: number, _name: Buffer): number {
    return node
  }

  expireAll(_effects: ExpiryEffects, _bucket: number, _node: number): void {}

  scan(node: number, cursor: number, part: Change, visit: PartVisitor): number {
    return this.#large.scan(node, cursor, part, visit)
  }

  make(change: Change): number {
    return this.#large.make(change)
  }

  add(node: number, part: Change): void {
    this.#large.add(node, part)
  }

  release(node: number): void {
    this.keyspace.releaseTable(tableOf(this.keyspace.memory, node))
  }

  moved(node: number): void {
    this.keyspace.dict.setOwner(tableOf(this.keyspace.memory, node), node)
  }
}
