/** Writes a string to another server with `SET key value [PXAT ms]`, and compares it there. */
import {NO_EXPIRY, pageBytes, valueLength, valueOffset} from '../../keyspace/node.ts'
import {OTHER_TYPE} from '../foreign.ts'
import type {Compared, Dialogue, ForeignServer, ForeignType, OwnKey, Written} from '../foreign.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

export class ForeignString implements ForeignType {
  readonly countedAs = 'strings'
  readonly #keyspace: KeyStore

  constructor(keyspace: KeyStore) {
    this.#keyspace = keyspace
  }

  *write({key, node, expireAt}: OwnKey): Dialogue<Written> {
    const value = this.#value(node)
    yield ['SET', key, value, ...(expireAt === NO_EXPIRY ? [] : ['PXAT', expireAt])]
    return {isWritten: true, bytes: key.length + value.length, fields: 0, expiredFields: 0, leftOut: []}
  }

  *compare({key, node}: OwnKey, _server: ForeignServer, _since: number): Dialogue<Compared> {
    const reply = yield ['GET', key]
    if (reply === OTHER_TYPE) return {difference: 'it is not a string', isThere: true}
    if (reply === null) return {difference: 'it is missing', isThere: true}
    const isSame = Buffer.isBuffer(reply) && reply.equals(this.#value(node))
    return {difference: isSame ? undefined : 'it has another value', isThere: true}
  }

  weight(node: number): number {
    return valueLength(this.#keyspace.memory, node)
  }

  #value(node: number): Buffer {
    const {memory} = this.#keyspace
    const from = valueOffset(memory, node)
    return pageBytes(memory, node).subarray(from, from + valueLength(memory, node))
  }
}
