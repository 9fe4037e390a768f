/** CONFIG: up to which size a set is packed. */
import {setBytes, setInteger} from '../server/config/setting-value.ts'
import type {LiveSetting} from '../server/config/setting-value.ts'

export const SET_SETTINGS: readonly (readonly [string, LiveSetting])[] = [
  [
    'set-max-intset-entries',
    {
      get: (c) => String(c.types.sets.packed.integersMax),
      set: (c, value) => setInteger(value, (count) => (c.types.sets.packed.integersMax = count), 0),
    },
  ],
  [
    'set-max-listpack-entries',
    {
      get: (c) => String(c.types.sets.packed.membersMax),
      set: (c, value) => setInteger(value, (count) => (c.types.sets.packed.membersMax = count), 0),
    },
  ],
  [
    'set-max-listpack-value',
    {
      get: (c) => String(c.types.sets.packed.bytesMax),
      set: (c, value) => setBytes(value, (bytes) => (c.types.sets.packed.bytesMax = bytes)),
    },
  ],
]
