/** The part of the keyspace that compression works with. */
import type {KeyStore} from '../keyspace/key-store.ts'
import type {Types} from '../types/registry.ts'

export interface TypedKeys extends KeyStore {
  readonly types: Types
  isReachable(bucket: number, node: number): boolean
}
