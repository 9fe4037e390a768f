/**
 * Writes a list to another server, and compares it there. The commands are `DEL key`, `RPUSH key value ...`, `PEXPIREAT
 * key ms`.
 *
 * A push is not idempotent, and may be sent again if its reply was lost. So each push is followed by an `LTRIM` to the
 * expected length.
 */
import {REPLAY_CHUNK_BYTES_MAX, REPLAY_CHUNK_FIELDS_MAX} from '../../../../constants.ts'
import {NO_EXPIRY} from '../../keyspace/node.ts'
import {OTHER_TYPE} from '../foreign.ts'
import {ListCursor} from './list-cursor.ts'
import type {Compared, Dialogue, ForeignType, OwnKey, Written} from '../foreign.ts'
import type {ListStore} from './list-store.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

/** The assumed size of an element, so that `weight` need not read the list. */
const ELEMENT_BYTES = 64

export class ForeignList implements ForeignType {
  readonly countedAs = 'lists'
  readonly #keyspace: KeyStore
  readonly #store: ListStore

  constructor(keyspace: KeyStore, store: ListStore) {
    this.#keyspace = keyspace
    this.#store = store
  }

  *write({key, node, expireAt}: OwnKey): Dialogue<Written> {
    let [bytes, count] = [key.length, 0]
    yield ['DEL', key]
    for (const chunk of this.#chunks(node)) {
      yield ['RPUSH', key, ...chunk]
      for (const value of chunk) bytes += value.length
      count += chunk.length
      yield ['LTRIM', key, 0, count - 1]
    }
    if (expireAt !== NO_EXPIRY) yield ['PEXPIREAT', key, expireAt]
    return {isWritten: true, bytes, fields: 0, expiredFields: 0, leftOut: []}
  }

  *compare({key, node}: OwnKey): Dialogue<Compared> {
    const length = yield ['LLEN', key]
    if (length === OTHER_TYPE) return {difference: 'it is not a list', isThere: true}
    if (Number(length) !== this.#store.count(node)) {
      return {difference: `it has ${Number(length)} elements, not ${this.#store.count(node)}`, isThere: true}
    }
    let from = 0
    for (const chunk of this.#chunks(node)) {
      const found = yield ['LRANGE', key, from, from + chunk.length - 1]
      if (!Array.isArray(found)) return {difference: 'it is not a list', isThere: true}
      const values: readonly unknown[] = found
      const at = chunk.findIndex((value, i) => {
        const other = values[i]
        return !Buffer.isBuffer(other) || !other.equals(value)
      })
      if (at >= 0) return {difference: `its element ${from + at} has another value`, isThere: true}
      from += chunk.length
    }
    return {isThere: true}
  }

  weight(node: number): number {
    return Math.min(REPLAY_CHUNK_BYTES_MAX, ELEMENT_BYTES * this.#store.count(node))
  }

  /**
   * Yields the elements in chunks that keep each request bounded in size, unless one element alone exceeds the bound.
   */
  *#chunks(node: number): Generator<Buffer[]> {
    const cursor = new ListCursor(this.#keyspace.memory, this.#store)
    let chunk: Buffer[] = []
    let bytes = 0
    cursor.seek(node, 0)
    do {
      const {valueOff, valueLen} = cursor.at
      if (chunk.length === REPLAY_CHUNK_FIELDS_MAX || (chunk.length > 0 && bytes + valueLen > REPLAY_CHUNK_BYTES_MAX)) {
        yield chunk
        chunk = []
        bytes = 0
      }
      chunk.push(cursor.at.bytes.subarray(valueOff, valueOff + valueLen))
      bytes += valueLen
    } while (cursor.forward())
    yield chunk
  }
}
