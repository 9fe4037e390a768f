/** The `KeyType` of lists. The storage is in list-store.ts. */
import {TYPE_LIST} from '../../keyspace/node.ts'
import {LabelledType} from './labelled-type.ts'
import {ForeignList} from './list-foreign.ts'
import {PART_OF_LIST} from './list-labels.ts'
import {fitsListpack} from './listpack-size.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'
import type {KeyType} from '../type.ts'
import type {ListStore} from './list-store.ts'

export class ListType extends LabelledType implements KeyType {
  readonly code = TYPE_LIST
  readonly name = 'list'
  readonly foreign: ForeignList

  constructor(keyspace: KeyStore, store: ListStore) {
    super(keyspace, store, PART_OF_LIST)
    this.foreign = new ForeignList(keyspace, store)
  }

  encoding(node: number): string {
    this.cursor.seek(node, 0)
    return fitsListpack(this.cursor, this.store.listpackSize) ? 'listpack' : 'quicklist'
  }
}
