/** CONFIG: the entries and bytes of a node in Redis' streams. A trim with `~` removes only whole nodes. */
import {setBytes, setInteger} from '../server/config/setting-value.ts'
import type {LiveSetting} from '../server/config/setting-value.ts'

export const STREAM_SETTINGS: readonly (readonly [string, LiveSetting])[] = [
  [
    'stream-node-max-entries',
    {
      get: (c) => String(c.types.streams.nodeEntries),
      set: (c, value) => setInteger(value, (count) => (c.types.streams.nodeEntries = count), 0),
    },
  ],
  [
    'stream-node-max-bytes',
    {
      get: (c) => String(c.types.streams.nodeBytes),
      set: (c, value) => setBytes(value, (bytes) => (c.types.streams.nodeBytes = bytes)),
    },
  ],
]
