/** The `KeyType` of sorted sets. The members are the parts. The storage is in sorted-set-store.ts. */
import {hashBytes} from '../../keyspace/hash.ts'
import {TYPE_SORTED_SET, isLarge} from '../../keyspace/node.ts'
import {TableType} from '../table-type.ts'
import {SCORE_BYTES, scoreIn} from './member-record.ts'
import {ForeignSortedSet} from './sorted-set-foreign.ts'
import type {Change} from '../../../../record/codec.ts'
import type {ForeignType} from '../foreign.ts'
import type {KeyType} from '../type.ts'
import type {SortedSetStore} from './sorted-set-store.ts'

export class SortedSetType extends TableType<SortedSetStore> implements KeyType {
  readonly code: number = TYPE_SORTED_SET
  readonly name: string = 'zset'
  readonly likelyArgument = -1
  readonly foreign: ForeignType = new ForeignSortedSet(this.keyspace.memory, this)
  protected readonly digestStart = 11

  apply(change: Change): number {
    return this.store.apply(change)
  }

  encoding(node: number): string {
    return isLarge(this.keyspace.memory, node) ? 'skiplist' : 'listpack'
  }

  override memoryBytes(node: number, samples: number): number {
    const ofTree = isLarge(this.keyspace.memory, node) ? this.store.large.treeBytes(node) : 0
    return super.memoryBytes(node, samples) + ofTree
  }

  protected digestOf(member: Change, seed: number): number {
    const score = Buffer.allocUnsafe(SCORE_BYTES)
    score.writeDoubleLE(scoreIn(member))
    return hashBytes(score, 0, SCORE_BYTES, hashBytes(member.part, member.partOff, member.partLen, seed))
  }

  override release(node: number): void {
    this.store.large.release(node)
  }

  partMoved(node: number, member: number): void {
    this.store.large.partMoved(node, member)
  }
}
