/** The keys of a node (key-store.ts) together with the types of their values, which are built on that store. */
import {Types} from '../types/registry.ts'
import {KeyStore} from './key-store.ts'
import type {PartsOfType} from '../types/type.ts'

export class Keyspace extends KeyStore {
  readonly types: Types = new Types(this)

  protected override partsOf(node: number): PartsOfType {
    return this.types.of(node).parts!
  }
}
