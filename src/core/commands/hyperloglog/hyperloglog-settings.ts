/** CONFIG: up to which size a HyperLogLog is sparse. */
import {setBytes} from '../server/config/setting-value.ts'
import type {LiveSetting} from '../server/config/setting-value.ts'

export const HYPERLOGLOG_SETTINGS: readonly (readonly [string, LiveSetting])[] = [
  [
    'hll-sparse-max-bytes',
    {
      get: (c) => String(c.types.strings.sparseBytesMax),
      set: (c, value) => setBytes(value, (bytes) => (c.types.strings.sparseBytesMax = bytes)),
    },
  ],
]
