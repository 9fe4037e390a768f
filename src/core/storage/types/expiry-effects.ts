/** The part of `Effects` (changes/effects.ts) that a type may use when parts of a value expire. */
import type {Change} from '../../../record/codec.ts'
import type {KeyEvents} from '../changes/events.ts'
import type {Watches} from '../changes/watches.ts'
import type {KeyStore} from '../keyspace/key-store.ts'

export interface ExpiryEffects {
  readonly keyspace: KeyStore
  readonly events: KeyEvents
  readonly watches: Watches
  readonly own: Change
  countExpiredFields(bucket: number, count: number): void
  mayExpire(bucket: number, node: number): boolean
  keyFor(kinds: number, node: number): Buffer | null
  apply(change: Change): number
  delete(bucket: number, node: number): void
  deleteOfNode(bucket: number, node: number): void
  expire(bucket: number, node: number): void
}
