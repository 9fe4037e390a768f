/**
 * Writes a value as RDB, in steps. It uses only the plain types that Redis 7.0 and every later Redis and Valkey read,
 * except for a hash or set whose parts expire, and the types of modules.
 *
 * The value must not change meanwhile, since counts are written before what they count. Its node may move between
 * steps.
 */
import {NO_EXPIRY, type Change} from '../../../../record/codec.ts'
import * as rdb from '../../../../rdb/format.ts'
import {STEP_BYTES, STEP_ELEMENTS, type Reading} from '../../../../rdb/value-sink.ts'
import * as node from '../../keyspace/node.ts'
import {writeStream} from './write-stream.ts'
import {writeModuleValue} from './write-module.ts'
import type {RdbOutput} from '../../../../rdb/output.ts'
import type {Keyspace} from '../../keyspace/keyspace.ts'
import type {PartVisitor} from '../type.ts'

/** The latest field expiry that Redis accepts, in Unix ms. */
const REDIS_FIELD_EXPIRY_MAX = 2 ** 46 - 1

const RDB_TYPES: Readonly<Record<number, number>> = {
  [node.TYPE_STRING]: rdb.TYPE_STRING,
  [node.TYPE_HASH]: rdb.TYPE_HASH,
  [node.TYPE_LIST]: rdb.TYPE_LIST,
  [node.TYPE_SET]: rdb.TYPE_SET,
  [node.TYPE_SORTED_SET]: rdb.TYPE_ZSET,
  [node.TYPE_STREAM]: rdb.TYPE_STREAM_2,
  [node.TYPE_JSON]: rdb.TYPE_MODULE,
  [node.TYPE_BLOOM]: rdb.TYPE_MODULE,
  [node.TYPE_SUGGESTIONS]: rdb.TYPE_MODULE,
}

export interface WriteOptions {
  /** Fields that expire at this time or before are left out. */
  readonly expiredAt: number
  /** The RDB dialect in which field expiries are written. If null, fields are written without their expiries. */
  readonly dialect: rdb.Dialect | null
}

export class ValueWriter {
  /**
   * Set by `survey`: the RDB type byte, the number of parts that will be written, and the earliest expiry among them.
   */
  type = 0
  count = 0
  earliestExpiry = NO_EXPIRY
  readonly #keyspace: Keyspace
  readonly #find: () => number
  readonly #options: WriteOptions

  /** `find` returns the key's current node, which may move between steps. */
  constructor(keyspace: Keyspace, find: () => number, options: WriteOptions) {
    this.#keyspace = keyspace
    this.#find = find
    this.#options = options
  }

  /** The lowest RDB version that supports the type in which this value is written. */
  get version(): number {
    const {dialect} = this.#options
    if (dialect === null || this.earliestExpiry === NO_EXPIRY) return rdb.VERSION_PORTABLE
    return this.isSet ? rdb.VERSION_REDIS_MEMBER_EXPIRY : rdb.versionOfDialect(dialect)
  }

  /** Only Redis has a form for a set whose members expire, so that is written in either dialect. */
  get isSet(): boolean {
    return this.type === rdb.TYPE_SET || this.type === rdb.TYPE_SET_EXPIRING
  }

  get #hasTimesOfRedis(): boolean {
    return this.type === rdb.TYPE_HASH_EXPIRING || this.type === rdb.TYPE_SET_EXPIRING
  }

  *survey(): Reading {
    const key = this.#find()
    const {code, parts} = this.#keyspace.types.of(key)
    const {expiredAt, dialect} = this.#options
    this.type = RDB_TYPES[code]!
    this.count = parts?.count(key) ?? 1
    if (parts === null || parts.expiring(key) === 0) return
    yield* this.#walk(({at}) => {
      if (at <= expiredAt) this.count--
      else this.earliestExpiry = Math.min(this.earliestExpiry, at)
    })
    if (this.version === rdb.VERSION_PORTABLE) return
    if (this.isSet) this.type = rdb.TYPE_SET_EXPIRING
    else this.type = dialect === 'redis' ? rdb.TYPE_HASH_EXPIRING : rdb.TYPE_HASH_EXPIRING_22
  }

  /** Writes the value's body, which follows the type byte and, in an RDB file, the key. */
  *write(out: RdbOutput): Reading {
    if (this.type === rdb.TYPE_STRING) return yield* this.#writeString(out)
    if (this.type === rdb.TYPE_MODULE) return yield* writeModuleValue(this.#keyspace.types, this.#find, out)
    if (this.type === rdb.TYPE_STREAM_2) return yield* writeStream(this.#keyspace, this.#find, out)
    if (this.#hasTimesOfRedis) out.int64(this.#earliestForRedis)
    out.length(this.count)
    yield* this.#walk((part) => {
      if (part.at > this.#options.expiredAt) this.#writePart(out, part)
    })
  }

  get #earliestForRedis(): number {
    return Math.min(this.earliestExpiry, REDIS_FIELD_EXPIRY_MAX)
  }

  #writePart(out: RdbOutput, {part, partOff, partLen, value, valueOff, valueLen, at}: Change): void {
    const {type} = this
    if (this.#hasTimesOfRedis)
      out.length(at === NO_EXPIRY ? 0 : Math.min(at, REDIS_FIELD_EXPIRY_MAX) - this.#earliestForRedis + 1)
    if (type !== rdb.TYPE_LIST) out.string(part, partOff, partLen)
    // kv and RDB both store a score as a little-endian double, so its bytes are copied unchanged.
    if (type === rdb.TYPE_ZSET) out.raw(value, valueOff, valueLen)
    else if (!this.isSet) out.string(value, valueOff, valueLen)
    if (type === rdb.TYPE_HASH_EXPIRING_22) out.int64(at === NO_EXPIRY ? -1 : at)
  }

  *#writeString(out: RdbOutput): Reading {
    const {memory} = this.#keyspace
    const length = node.valueLength(memory, this.#find())
    out.length(length)
    for (let at = 0; at < length; at += STEP_BYTES) {
      const key = this.#find()
      out.raw(node.pageBytes(memory, key), node.valueOffset(memory, key) + at, Math.min(STEP_BYTES, length - at))
      yield 1
    }
  }

  *#walk(visit: PartVisitor): Reading {
    let cursor = 0
    let seen = 0
    const counting: PartVisitor = (part) => {
      seen++
      visit(part)
    }
    do {
      cursor = this.#keyspace.types.scan(this.#find(), cursor, STEP_ELEMENTS / 8, counting)
      yield 1 + seen
      seen = 0
    } while (cursor !== 0)
  }
}
