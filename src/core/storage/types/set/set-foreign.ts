/**
 * Writes a set to another server, and compares it there. The commands are `DEL key`, `SADD key member ...`, `PEXPIREAT
 * key ms`.
 */
import {REPLAY_CHUNK_BYTES_MAX, REPLAY_CHUNK_FIELDS_MAX} from '../../../../constants.ts'
import {NO_EXPIRY} from '../../keyspace/node.ts'
import {OTHER_TYPE} from '../foreign.ts'
import {scanParts} from '../scan-parts.ts'
import type {Compared, Dialogue, ForeignServer, ForeignType, OwnKey, Written} from '../foreign.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {KeyType} from '../type.ts'

/** The assumed size of a member, so that `weight` need not read the set. */
const MEMBER_BYTES = 32

export class ForeignSet implements ForeignType {
  readonly countedAs = 'sets'
  readonly #memory: Memory
  readonly #type: KeyType

  constructor(memory: Memory, type: KeyType) {
    this.#memory = memory
    this.#type = type
  }

  *write({key, node, expireAt}: OwnKey, _server: ForeignServer, isFresh: boolean): Dialogue<Written> {
    let [bytes, fields] = [key.length, 0]
    if (!isFresh) yield ['DEL', key]
    for (const members of this.#chunks(node)) {
      yield ['SADD', key, ...members]
      fields += members.length
      for (const {length} of members) bytes += length
    }
    if (expireAt !== NO_EXPIRY) yield ['PEXPIREAT', key, expireAt]
    return {isWritten: true, bytes, fields, expiredFields: 0, leftOut: []}
  }

  *compare({key, node}: OwnKey): Dialogue<Compared> {
    const isThere = true
    const count = yield ['SCARD', key]
    if (count === OTHER_TYPE) return {difference: 'it is not a set', isThere}
    const wanted = this.#type.parts!.count(node)
    if (Number(count) !== wanted) return {difference: `it has ${String(count)} members, not ${wanted}`, isThere}
    for (const members of this.#chunks(node)) {
      const found = yield ['SMISMEMBER', key, ...members]
      const missing = members.findIndex((_, i) => !Array.isArray(found) || Number(found[i]) !== 1)
      if (missing >= 0) return {difference: `its member ${members[missing]!.toString()} is missing`, isThere}
    }
    return {isThere}
  }

  weight(node: number): number {
    return Math.min(REPLAY_CHUNK_BYTES_MAX, MEMBER_BYTES * this.#type.parts!.count(node))
  }

  /** Yields the members in chunks that keep each request bounded in size, unless one member alone exceeds the bound. */
  *#chunks(node: number): Generator<Buffer[]> {
    let chunk: Buffer[] = []
    let bytes = 0
    for (let cursor = 0; ;) {
      const some: Buffer[] = []
      cursor = scanParts(
        this.#memory,
        this.#type,
        node,
        cursor,
        REPLAY_CHUNK_FIELDS_MAX,
        ({part, partOff, partLen}) => {
          some.push(part.subarray(partOff, partOff + partLen))
        },
      )
      for (const member of some) {
        const isFull = chunk.length === REPLAY_CHUNK_FIELDS_MAX || bytes + member.length > REPLAY_CHUNK_BYTES_MAX
        if (chunk.length > 0 && isFull) {
          yield chunk
          chunk = []
          bytes = 0
        }
        chunk.push(member)
        bytes += member.length
      }
      if (cursor === 0) break
    }
    if (chunk.length > 0) yield chunk
  }
}
