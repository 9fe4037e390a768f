/**
 * Writes a set to another server, and compares it there. The commands are `DEL key`, `SADD key member ...`,
 * `SPEXPIREAT` for members that expire, and `PEXPIREAT key ms`.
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

interface Member {
  readonly name: Buffer
  readonly at: number
}

export class ForeignSet implements ForeignType {
  readonly countedAs = 'sets'
  readonly #memory: Memory
  readonly #type: KeyType

  constructor(memory: Memory, type: KeyType) {
    this.#memory = memory
    this.#type = type
  }

  *write({key, node, expireAt}: OwnKey, server: ForeignServer, isFresh: boolean): Dialogue<Written> {
    const leftOut: string[] = []
    let [bytes, fields, expiredFields] = [key.length, 0, 0]
    if (!isFresh) yield ['DEL', key]
    for (const chunk of this.#chunks(node)) {
      const live = chunk.filter(({at}) => at > server.now())
      const kept = live.filter(({at}) => at === NO_EXPIRY || server.hasMemberExpiry)
      if (kept.length < live.length)
        leftOut.push(...live.flatMap(({name, at}) => (at === NO_EXPIRY ? [] : name.toString())))
      if (kept.length > 0) yield ['SADD', key, ...kept.map(({name}) => name)]
      for (const [at, members] of Map.groupBy(kept, (member) => member.at))
        if (at !== NO_EXPIRY) yield ['SPEXPIREAT', key, at, 'MEMBERS', members.length, ...members.map(({name}) => name)]
      expiredFields += chunk.length - live.length
      fields += kept.length
      for (const {name} of kept) bytes += name.length
    }
    if (fields > 0 && expireAt !== NO_EXPIRY) yield ['PEXPIREAT', key, expireAt]
    return {isWritten: fields > 0, bytes, fields, expiredFields, leftOut}
  }

  *compare({key, node}: OwnKey, server: ForeignServer, since: number): Dialogue<Compared> {
    const count = yield ['SCARD', key]
    if (count === OTHER_TYPE) return {difference: 'it is not a set', isThere: true}
    let [least, most] = [0, 0]
    let missing: Member | undefined
    for (const chunk of this.#chunks(node)) {
      const members = chunk.filter(({at}) => at > since && (at === NO_EXPIRY || server.hasMemberExpiry))
      if (members.length === 0) continue
      const found = yield ['SMISMEMBER', key, ...members.map(({name}) => name)]
      const now = server.now()
      missing ??= members.find(({at}, i) => at > now && (!Array.isArray(found) || Number(found[i]) !== 1))
      most += members.length
      least += members.filter(({at}) => at > now).length
    }
    const isThere = least > 0
    if (most > 0 && (Number(count) < least || Number(count) > most))
      return {difference: `it has ${String(count)} members, not ${least}`, isThere}
    return missing ? {difference: `its member ${missing.name.toString()} is missing`, isThere} : {isThere}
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
      cursor = scanParts(
        this.#memory,
        this.#type,
        node,
        cursor,
        REPLAY_CHUNK_FIELDS_MAX,
        ({part, partOff, partLen, at}) => {
          some.push({name: part.subarray(partOff, partOff + partLen), at})
        },
      )
      for (const member of some) {
        const isFull = chunk.length === REPLAY_CHUNK_FIELDS_MAX || bytes + member.name.length > REPLAY_CHUNK_BYTES_MAX
        if (chunk.length > 0 && isFull) {
          yield chunk
          chunk = []
          bytes = 0
        }
        chunk.push(member)
        bytes += member.name.length
      }
      if (cursor === 0) break
    }
    if (chunk.length > 0) yield chunk
  }
}
