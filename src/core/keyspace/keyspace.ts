/** The keys of a node (key-store.ts) together with the types of their values, which are built on that store. */
import {Types} from '../types/registry.ts'
import {KeyStore, type LargeValue} from './key-store.ts'

export class Keyspace extends KeyStore {
  readonly types: Types = new Types(this)

  protected override largeValue(node: number): LargeValue {
    return this.types.of(node).parts!
  }
}
