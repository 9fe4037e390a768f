/** The `KeyType` of hashes. The fields are the parts. The storage is in hash-store.ts. */
import {hashBytes} from '../../keyspace/hash.ts'
import {TYPE_HASH, isLarge} from '../../keyspace/node.ts'
import {TableType} from '../table-type.ts'
import {expirePart, expireAllParts} from '../part-expiry.ts'
import {ForeignHash} from './hash-foreign.ts'
import type {Change} from '../../../../record/codec.ts'
import type {KeyType} from '../type.ts'
import type {HashStore} from './hash-store.ts'
import type {ExpiryEffects} from '../expiry-effects.ts'

export class HashType extends TableType<HashStore> implements KeyType {
  readonly code = TYPE_HASH
  readonly name = 'hash'
  readonly likelyArgument = 2
  readonly foreign: ForeignHash = new ForeignHash(this.keyspace.memory, this)
  protected readonly digestStart = 5

  apply(change: Change): number {
    return this.store.apply(change)
  }

  encoding(node: number): string {
    return isLarge(this.keyspace.memory, node) ? 'hashtable' : 'listpack'
  }

  protected digestOf({part, partOff, partLen, value, valueOff, valueLen}: Change, seed: number): number {
    return hashBytes(value, valueOff, valueLen, hashBytes(part, partOff, partLen, seed))
  }

  override expiring(node: number): number {
    return this.store.expiring(node)
  }

  override expire(effects: ExpiryEffects, bucket: number, node: number, name: Buffer): number {
    return expirePart(effects, this.store, bucket, node, name, 0, name.length)
  }

  override expireAll(effects: ExpiryEffects, bucket: number, node: number): void {
    expireAllParts(effects, this.store, bucket, node)
  }
}
