/**
 * The numbers of RDB, the format of Redis' and Valkey's dump files and DUMP payloads.
 *
 *   file:     `REDIS` + 4 digits, or `VALKEY` + 3 | opcodes and keys | EOF | CRC-64 (from version 5)
 *   key:      [expiry] [idle or frequency] type name value
 *   payload:  type value | version u16 | CRC-64
 *
 * Both servers use the same format up to version 11. After that, Redis numbers its versions from 12 and Valkey from 80,
 * and they give different meanings to the types from 22 on and to the opcodes up to 243. A server gives each new
 * encoding a new type, so a file of any version can be read as long as kv knows its types and opcodes.
 */

export const TYPE_STRING = 0
export const TYPE_LIST = 1
export const TYPE_SET = 2
export const TYPE_ZSET_TEXT = 3
export const TYPE_HASH = 4
export const TYPE_ZSET = 5
/** Only its module can tell where such a value ends. */
export const TYPE_MODULE_OPAQUE = 6
export const TYPE_MODULE = 7
export const TYPE_HASH_ZIPMAP = 9
export const TYPE_LIST_ZIPLIST = 10
export const TYPE_SET_INTSET = 11
export const TYPE_ZSET_ZIPLIST = 12
export const TYPE_HASH_ZIPLIST = 13
export const TYPE_LIST_ZIPLISTS = 14
export const TYPE_STREAM_1 = 15
export const TYPE_HASH_LISTPACK = 16
export const TYPE_ZSET_LISTPACK = 17
export const TYPE_LIST_LISTPACKS = 18
export const TYPE_STREAM_2 = 19
export const TYPE_SET_LISTPACK = 20
export const TYPE_STREAM_3 = 21
/** A hash with field expiries: Valkey's form, or that of Redis 7.4's release candidates. */
export const TYPE_HASH_EXPIRING_22 = 22
export const TYPE_HASH_EXPIRING_LISTPACK_RC = 23
export const TYPE_HASH_EXPIRING = 24
export const TYPE_HASH_EXPIRING_LISTPACK = 25
export const TYPE_STREAM_4 = 26
export const TYPE_STREAM_5 = 27
export const TYPE_ARRAY = 28
/** Hashes with a template (templates.ts). */
export const TYPE_TEMPLATE_LISTPACK = 29
export const TYPE_TEMPLATE_LISTPACK_BY_ID = 30
export const TYPE_TEMPLATE = 31
export const TYPE_TEMPLATE_BY_ID = 32
export const TYPE_BITMAP = 33
export const TYPE_SET_EXPIRING_LISTPACK = 34
export const TYPE_SET_EXPIRING = 35
export const TYPE_VALKEY_PATH_HASH = 23

/** Types count up and opcodes count down. kv takes a byte from this one on for an opcode. */
export const OPCODE_FIRST = 200
export const OPCODE_REDIS_BLESS = 241
export const OPCODE_REDIS_TEMPLATE = 242
/** Redis: metadata that modules have attached to the next key. Valkey: a slot that is being imported. */
export const OPCODE_243 = 243
export const OPCODE_SLOT_INFO = 244
export const OPCODE_FUNCTION = 245
export const OPCODE_FUNCTION_RC = 246
export const OPCODE_MODULE_AUX = 247
export const OPCODE_IDLE = 248
export const OPCODE_FREQUENCY = 249
export const OPCODE_AUX = 250
export const OPCODE_RESIZE = 251
export const OPCODE_EXPIRE_MS = 252
export const OPCODE_EXPIRE_S = 253
export const OPCODE_SELECT = 254
export const OPCODE_EOF = 255

/** Redis 7.0, and every later Redis and Valkey, read this version. */
export const VERSION_PORTABLE = 10
export const VERSION_CHECKSUM = 5
export const VERSION_REDIS_FIELD_EXPIRY = 12
export const VERSION_REDIS_TEMPLATES = 15
export const VERSION_REDIS_MEMBER_EXPIRY = 17
/** Valkey's first own version. */
export const VERSION_VALKEY = 80

export const MAGIC_BYTES = 9
export const CRC_BYTES = 8

/** Selects the encoding in which a hash with field expiries is written. No encoding is read by both servers. */
export type Dialect = 'redis' | 'valkey'

export function versionOfDialect(dialect: Dialect): number {
  return dialect === 'redis' ? VERSION_REDIS_FIELD_EXPIRY : VERSION_VALKEY
}

export function magicOf(version: number): string {
  return version >= VERSION_VALKEY ? `VALKEY${`${version}`.padStart(3, '0')}` : `REDIS${`${version}`.padStart(4, '0')}`
}

/** The RDB version in a file's first bytes, or null if it is not an RDB file. */
export function versionOfMagic(head: Buffer): number | null {
  const digits = /^(?:REDIS(\d{4})|VALKEY(\d{3}))/.exec(head.toString('latin1', 0, MAGIC_BYTES))
  return digits && Number(digits[1] ?? digits[2])
}

/** `unsupported`: the bytes may be valid, but kv can neither store nor skip the data. */
export type RdbFault = 'truncated' | 'damaged' | 'checksum' | 'version' | 'unsupported'

/** An error in RDB input. The message is a clause without a full stop. */
export class RdbError extends Error {
  readonly fault: RdbFault

  constructor(fault: RdbFault, message: string) {
    super(message)
    this.fault = fault
  }
}

export function damaged(what: string): never {
  throw new RdbError('damaged', what)
}

/** For a type or opcode that a later server has added. Nothing after it can be read. */
export function unknown(what: string, version: number): RdbError {
  return new RdbError(
    'unsupported',
    `${what} of the format ${magicOf(version)}, which this version of kv does not know`,
  )
}
