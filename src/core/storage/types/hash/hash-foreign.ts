/**
 * Writes a hash to another server, and compares it there. The commands are `DEL key`, `HSET key field value ...`,
 * `HPEXPIREAT key ms FIELDS ...` for each expiry time, `PEXPIREAT key ms`.
 *
 * Expired fields are not written. If the server lacks HPEXPIREAT, fields with an expiry are left out, because they
 * would never expire there. They are counted and reported by name.
 */
import {REPLAY_CHUNK_BYTES_MAX, REPLAY_CHUNK_FIELDS_MAX} from '../../../../constants.ts'
import {NO_EXPIRY} from '../../keyspace/node.ts'
import {OTHER_TYPE} from '../foreign.ts'
import {scanParts} from '../scan-parts.ts'
import type {Compared, Dialogue, ForeignServer, ForeignType, OwnKey, Written} from '../foreign.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {KeyType} from '../type.ts'

/** The assumed size of a field, so that `weight` need not read the hash. */
const FIELD_BYTES = 64

interface Field {
  readonly field: Buffer
  readonly value: Buffer
  /** Unix ms, or NO_EXPIRY. */
  readonly expireAt: number
}

export class ForeignHash implements ForeignType {
  readonly countedAs = 'maps'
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
      const now = server.now()
      const pairs: Buffer[] = []
      const times = new Map<number, Buffer[]>()
      for (const {field, value, expireAt: at} of chunk) {
        if (at <= now) expiredFields++
        else if (at !== NO_EXPIRY && !server.hasFieldExpiry) leftOut.push(field.toString())
        else {
          pairs.push(field, value)
          bytes += field.length + value.length
          fields++
          if (at !== NO_EXPIRY) times.getOrInsert(at, []).push(field)
        }
      }
      if (pairs.length > 0) yield ['HSET', key, ...pairs]
      for (const [at, names] of times) yield ['HPEXPIREAT', key, at, 'FIELDS', names.length, ...names]
    }
    if (fields > 0 && expireAt !== NO_EXPIRY) yield ['PEXPIREAT', key, expireAt]
    return {isWritten: fields > 0, bytes, fields, expiredFields, leftOut}
  }

  *compare({key, node}: OwnKey, server: ForeignServer, since: number): Dialogue<Compared> {
    let [least, most] = [0, 0]
    for (const chunk of this.#chunks(node)) {
      const fields = chunk.filter(({expireAt}) => expireAt > since && (server.hasFieldExpiry || expireAt === NO_EXPIRY))
      if (fields.length === 0) continue
      const difference = yield* compareFields(key, fields, server)
      if (difference !== undefined) return {difference, isThere: true}
      const now = server.now()
      most += fields.length
      least += fields.filter(({expireAt}) => expireAt > now).length
    }
    if (most === 0) return {isThere: false}
    const reply = yield ['HLEN', key]
    const length = reply === OTHER_TYPE ? 0 : Number(reply)
    const isThere = least > 0
    if (length > most) return {difference: 'it has more fields', isThere}
    return length < least ? {difference: 'it has fewer fields', isThere} : {isThere}
  }

  weight(node: number): number {
    return Math.min(REPLAY_CHUNK_BYTES_MAX, FIELD_BYTES * this.#type.parts!.count(node))
  }

  /** Yields the fields in chunks that keep each request bounded in size, unless one field alone exceeds the bound. */
  *#chunks(node: number): Generator<Field[]> {
    let chunk: Field[] = []
    let bytes = 0
    for (let cursor = 0; ;) {
      const some: Field[] = []
      cursor = scanParts(this.#memory, this.#type, node, cursor, REPLAY_CHUNK_FIELDS_MAX, (f) => {
        const field = f.part.subarray(f.partOff, f.partOff + f.partLen)
        some.push({field, value: f.value.subarray(f.valueOff, f.valueOff + f.valueLen), expireAt: f.at})
      })
      for (const entry of some) {
        const size = entry.field.length + entry.value.length
        if (chunk.length === REPLAY_CHUNK_FIELDS_MAX || (chunk.length > 0 && bytes + size > REPLAY_CHUNK_BYTES_MAX)) {
          yield chunk
          chunk = []
          bytes = 0
        }
        chunk.push(entry)
        bytes += size
      }
      if (cursor === 0) break
    }
    if (chunk.length > 0) yield chunk
  }
}

function* compareFields(key: Buffer, fields: readonly Field[], server: ForeignServer): Dialogue<string | undefined> {
  const names = fields.map(({field}) => field)
  const values = yield ['HMGET', key, ...names]
  if (!Array.isArray(values)) return 'it is not a hash'
  const times = server.hasFieldExpiry ? yield ['HPEXPIRETIME', key, 'FIELDS', names.length, ...names] : null
  const now = server.now()
  for (const [i, {field, value, expireAt}] of fields.entries()) {
    if (expireAt <= now) continue
    const found: unknown = values[i]
    if (!Buffer.isBuffer(found)) return `its field ${field.toString()} is missing`
    if (!found.equals(value)) return `its field ${field.toString()} has another value`
    const time = times === null ? -1 : Array.isArray(times) ? Number(times[i]) : Number.NaN
    if (times !== null && time !== (expireAt === NO_EXPIRY ? -1 : expireAt)) {
      return `its field ${field.toString()} expires at another time`
    }
  }
  return undefined
}
