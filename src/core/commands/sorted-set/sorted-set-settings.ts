/** CONFIG: up to which size a sorted set is packed. Redis has an older name for each. */
import {setBytes, setInteger} from '../server/config/setting-value.ts'
import type {LiveSetting} from '../server/config/setting-value.ts'

const PACKED_MEMBERS: LiveSetting = {
  get: (c) => String(c.types.sortedSets.packedMembersMax),
  set: (c, value) => setInteger(value, (count) => (c.types.sortedSets.packedMembersMax = count), 0),
}

const PACKED_BYTES: LiveSetting = {
  get: (c) => String(c.types.sortedSets.packedBytesMax),
  set: (c, value) => setBytes(value, (bytes) => (c.types.sortedSets.packedBytesMax = bytes)),
}

export const SORTED_SET_SETTINGS: readonly (readonly [string, LiveSetting])[] = [
  ['zset-max-listpack-entries', PACKED_MEMBERS],
  ['zset-max-ziplist-entries', PACKED_MEMBERS],
  ['zset-max-listpack-value', PACKED_BYTES],
  ['zset-max-ziplist-value', PACKED_BYTES],
]
