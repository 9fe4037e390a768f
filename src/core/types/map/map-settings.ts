/** CONFIG: up to which size a map is packed. Redis has an older name for each. */
import {setBytes, setInteger} from '../../command/config/setting-value.ts'
import type {LiveSetting} from '../../command/config/setting-value.ts'

const PACKED_FIELDS: LiveSetting = {
  get: (c) => String(c.types.maps.packedFieldsMax),
  set: (c, value) => setInteger(value, (count) => (c.types.maps.packedFieldsMax = count), 0),
}

const PACKED_BYTES: LiveSetting = {
  get: (c) => String(c.types.maps.packedBytesMax),
  set: (c, value) => setBytes(value, (bytes) => (c.types.maps.packedBytesMax = bytes)),
}

export const MAP_SETTINGS: readonly (readonly [string, LiveSetting])[] = [
  ['hash-max-listpack-entries', PACKED_FIELDS],
  ['hash-max-ziplist-entries', PACKED_FIELDS],
  ['hash-max-listpack-value', PACKED_BYTES],
  ['hash-max-ziplist-value', PACKED_BYTES],
]
