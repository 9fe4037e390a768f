/** CONFIG: up to which size a hash is packed (Redis has an older name for each), and how DUMP writes one whose fields expire. */
import {setBytes, setInteger} from '../server/config/setting-value.ts'
import type {LiveSetting} from '../server/config/setting-value.ts'

const PACKED_FIELDS: LiveSetting = {
  get: (c) => String(c.types.hashes.packedFieldsMax),
  set: (c, value) => setInteger(value, (count) => (c.types.hashes.packedFieldsMax = count), 0),
}

const PACKED_BYTES: LiveSetting = {
  get: (c) => String(c.types.hashes.packedBytesMax),
  set: (c, value) => setBytes(value, (bytes) => (c.types.hashes.packedBytesMax = bytes)),
}

const DUMP_DIALECT: LiveSetting = {
  get: (c) => c.types.hashes.dumpDialect,
  set: (c, value) => {
    const dialect = value.toLowerCase()
    if (dialect !== 'redis' && dialect !== 'valkey') return 'argument(s) must be one of the following: redis, valkey'
    c.types.hashes.dumpDialect = dialect
    return null
  },
}

export const HASH_SETTINGS: readonly (readonly [string, LiveSetting])[] = [
  ['dump-field-expiry', DUMP_DIALECT],
  ['hash-max-listpack-entries', PACKED_FIELDS],
  ['hash-max-ziplist-entries', PACKED_FIELDS],
  ['hash-max-listpack-value', PACKED_BYTES],
  ['hash-max-ziplist-value', PACKED_BYTES],
]
