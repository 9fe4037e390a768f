/** The `KeyType` of Bloom filters. The storage is in bloom-store.ts. */
import {BLOOM_TYPE_NAME} from '../../../../base/modules.ts'
import {hashBytes} from '../../keyspace/hash.ts'
import {TYPE_BLOOM} from '../../keyspace/node.ts'
import {TableType} from '../table-type.ts'
import {ForeignBloom} from './bloom-foreign.ts'
import type {Change} from '../../../../record/change.ts'
import type {KeyType} from '../type.ts'
import type {BloomStore} from './bloom-store.ts'

export class BloomType extends TableType<BloomStore> implements KeyType {
  readonly code = TYPE_BLOOM
  readonly name = BLOOM_TYPE_NAME
  readonly foreign: ForeignBloom = new ForeignBloom(this.store)
  protected readonly digestStart = 11

  apply(change: Change): number {
    return this.store.apply(change)
  }

  encoding(): string {
    return 'raw'
  }

  override release(node: number): void {
    this.store.pages.forget()
    super.release(node)
  }

  partMoved(): void {
    this.store.pages.forget()
  }

  protected digestOf({part, partOff, partLen, value, valueOff, valueLen}: Change, seed: number): number {
    return hashBytes(value, valueOff, valueLen, hashBytes(part, partOff, partLen, seed))
  }
}
