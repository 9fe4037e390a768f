/**
 * Writes a sorted set to another server, and compares it there. The commands are `DEL key`, `ZADD key score member
 * ...`, `PEXPIREAT key ms`.
 */
import {REPLAY_CHUNK_BYTES_MAX, REPLAY_CHUNK_FIELDS_MAX} from '../../../../constants.ts'
import {formatDouble} from '../../../../resp/reply-writer.ts'
import {NO_EXPIRY} from '../../keyspace/node.ts'
import {OTHER_TYPE} from '../foreign.ts'
import {scoreIn} from './member-record.ts'
import {scanParts} from '../scan-parts.ts'
import type {Compared, Dialogue, ForeignServer, ForeignType, OwnKey, Written} from '../foreign.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {KeyType} from '../type.ts'

/** The assumed size of a member, so that `weight` need not read the set. */
const MEMBER_BYTES = 48

interface Member {
  readonly name: Buffer
  readonly score: number
}

export class ForeignSortedSet implements ForeignType {
  readonly countedAs = 'sortedSets'
  readonly #memory: Memory
  readonly #type: KeyType

  constructor(memory: Memory, type: KeyType) {
    this.#memory = memory
    this.#type = type
  }

  *write({key, node, expireAt}: OwnKey, _server: ForeignServer, isFresh: boolean): Dialogue<Written> {
    let [bytes, fields] = [key.length, 0]
    if (!isFresh) yield ['DEL', key]
    for (const chunk of this.#chunks(node)) {
      yield ['ZADD', key, ...chunk.flatMap(({name, score}) => [formatDouble(score), name])]
      fields += chunk.length
      for (const {name} of chunk) bytes += name.length
    }
    if (expireAt !== NO_EXPIRY) yield ['PEXPIREAT', key, expireAt]
    return {isWritten: true, bytes, fields, expiredFields: 0, leftOut: []}
  }

  *compare({key, node}: OwnKey): Dialogue<Compared> {
    for (const chunk of this.#chunks(node)) {
      const scores = yield ['ZMSCORE', key, ...chunk.map(({name}) => name)]
      if (!Array.isArray(scores)) return {difference: 'it is not a sorted set', isThere: true}
      for (const [i, {name, score}] of chunk.entries()) {
        const found: unknown = scores[i]
        if (found === null) return {difference: `its member ${name.toString()} is missing`, isThere: true}
        if (scoreOf(found) !== score) {
          return {difference: `its member ${name.toString()} has another score`, isThere: true}
        }
      }
    }
    const reply = yield ['ZCARD', key]
    const isLonger = reply === OTHER_TYPE || Number(reply) > this.#type.parts!.count(node)
    return isLonger ? {difference: 'it has more members', isThere: true} : {isThere: true}
  }

  weight(node: number): number {
    return Math.min(REPLAY_CHUNK_BYTES_MAX, MEMBER_BYTES * this.#type.parts!.count(node))
  }

  /** Yields the members in chunks that keep each request bounded in size, unless one member alone exceeds the bound. */
  *#chunks(node: number): Generator<Member[]> {
    let chunk: Member[] = []
    let bytes = 0
    for (let cursor = 0; ;) {
      const some: Member[] = []
      cursor = scanParts(this.#memory, this.#type, node, cursor, REPLAY_CHUNK_FIELDS_MAX, (part) => {
        some.push({name: part.part.subarray(part.partOff, part.partOff + part.partLen), score: scoreIn(part)})
      })
      for (const member of some) {
        const size = member.name.length + MEMBER_BYTES
        if (chunk.length === REPLAY_CHUNK_FIELDS_MAX || (chunk.length > 0 && bytes + size > REPLAY_CHUNK_BYTES_MAX)) {
          yield chunk
          chunk = []
          bytes = 0
        }
        chunk.push(member)
        bytes += size
      }
      if (cursor === 0) break
    }
    if (chunk.length > 0) yield chunk
  }
}

/**
 * Parses a score from a reply. It is text, or in RESP3 a double, which the client wraps to distinguish it from an
 * integer.
 */
function scoreOf(reply: unknown): number {
  if (!Buffer.isBuffer(reply)) return (reply as {value?: number}).value ?? Number.NaN
  const text = reply.toString('latin1')
  return text === 'inf' ? Infinity : text === '-inf' ? -Infinity : Number(text)
}
