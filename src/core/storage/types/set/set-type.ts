/** The `KeyType` of sets. The members are the parts. The storage is in set-store.ts. */
import {hashBytes} from '../../keyspace/hash.ts'
import {TYPE_SET, isLarge} from '../../keyspace/node.ts'
import {expireAllParts, expirePart} from '../part-expiry.ts'
import {TableType} from '../table-type.ts'
import {ForeignSet} from './set-foreign.ts'
import type {Change} from '../../../../record/codec.ts'
import type {ExpiryEffects} from '../expiry-effects.ts'
import type {KeyType} from '../type.ts'
import type {SetStore} from './set-store.ts'

export class SetType extends TableType<SetStore> implements KeyType {
  readonly code = TYPE_SET
  readonly name = 'set'
  readonly likelyArgument = 2
  readonly foreign: ForeignSet = new ForeignSet(this.keyspace.memory, this)
  protected readonly digestStart = 7

  apply(change: Change): number {
    return this.store.apply(change)
  }

  encoding(node: number): string {
    if (isLarge(this.keyspace.memory, node)) return 'hashtable'
    return this.store.packed.hasIntegers(node) ? 'intset' : 'listpack'
  }

  protected digestOf({part, partOff, partLen}: Change, seed: number): number {
    return hashBytes(part, partOff, partLen, seed)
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
