/** CONFIG: how the LFU policies count (keyspace/usage.ts). */
import {setInteger, type LiveSetting} from './setting-value.ts'

const INT32_MAX = 2_147_483_647

export const LFU_SETTINGS: readonly (readonly [name: string, setting: LiveSetting])[] = [
  [
    'lfu-log-factor',
    {
      get: (c) => String(c.keyspace.usage.logFactor),
      set: (c, value) => setInteger(value, (factor) => (c.keyspace.usage.logFactor = factor), 0, INT32_MAX),
    },
  ],
  [
    'lfu-decay-time',
    {
      get: (c) => String(c.keyspace.usage.decayMinutes),
      set: (c, value) => setInteger(value, (minutes) => (c.keyspace.usage.decayMinutes = minutes), 0, INT32_MAX),
    },
  ],
]
