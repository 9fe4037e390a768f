/** Parameters of Redis that take effect in the engine at once. Those of the process are in src/node/settings.ts. */
import {LFU_SETTINGS} from './lfu-settings.ts'
import {MAX_MEMORY_POLICIES} from '../../../cluster/reclaim/policy.ts'
import {APPEND_FSYNC, APPEND_ONLY} from './config-durability.ts'
import {IDLE} from './config-idle.ts'
import {RESTRICTION_SETTINGS} from './config-restrictions.ts'
import {formatEvents, parseEvents} from '../../../storage/changes/events.ts'
import {setBytes, setBoolean, setInteger, setPercentiles} from './setting-value.ts'
import {HYPERLOGLOG_SETTINGS} from '../../hyperloglog/hyperloglog-settings.ts'
import {LIST_SETTINGS} from '../../list/list-settings.ts'
import {HASH_SETTINGS} from '../../hash/hash-settings.ts'
import {SET_SETTINGS} from '../../set/set-settings.ts'
import {SORTED_SET_SETTINGS} from '../../sorted-set/sorted-set-settings.ts'
import {STREAM_SETTINGS} from '../../stream/stream-settings.ts'
import {SCRIPT_SETTINGS} from '../../scripting/script-settings.ts'
import {LOG_SETTINGS} from '../command-logs.ts'
import {levelRefusal} from '../../../execution/topology/route.ts'
import {ownZone} from '../../../execution/topology/view.ts'
import {LEVEL_DATABASES} from '../../../execution/database/databases.ts'
import type {LiveSetting} from './setting-value.ts'
import type {MaxMemoryPolicy} from '../../../cluster/reclaim/policy.ts'

const INT32_MAX = 2_147_483_647

const MIN_REPLICAS: LiveSetting = {
  get: (c) => String(c.engine.minReplicas),
  set: (c, value) => setInteger(value, (count) => (c.engine.minReplicas = count), 0, INT32_MAX),
}

export const LIVE: ReadonlyMap<string, LiveSetting> = new Map<string, LiveSetting>([
  [
    'notify-keyspace-events',
    {
      scope: 'agreed',
      get: (c) => formatEvents(c.database === null ? c.effects.events.setting : c.effects.events.databaseSetting),
      set: (c, value) => {
        const bits = parseEvents(value)
        if (bits === null) return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'."
        // That of databases is proposed when all values of the command are good (config.ts).
        if (c.database !== null) return levelRefusal(c.engine, LEVEL_DATABASES)
        c.effects.events.setting = bits
        return null
      },
    },
  ],
  ...LOG_SETTINGS,
  [
    'latency-monitor-threshold',
    {
      get: (c) => String(c.engine.latency.thresholdMs),
      set: (c, value) => setInteger(value, (ms) => (c.engine.latency.thresholdMs = ms), 0),
    },
  ],
  [
    'latency-tracking',
    {
      get: (c) => (c.engine.latency.isTracking ? 'yes' : 'no'),
      set: (c, value) => setBoolean(value, (isOn) => (c.engine.latency.isTracking = isOn)),
    },
  ],
  [
    'latency-tracking-info-percentiles',
    {
      get: (c) => c.engine.latency.percentiles.join(' '),
      set: (c, value) => setPercentiles(value, (percentiles) => (c.engine.latency.percentiles = percentiles)),
    },
  ],
  [
    'tracking-table-max-keys',
    {
      get: (c) => String(c.engine.tracking.keysMax),
      set: (c, value) => setInteger(value, (count) => (c.engine.tracking.keysMax = count), 0),
    },
  ],
  [
    'maxmemory',
    {
      get: (c) => String(c.engine.eviction.maxBytes),
      set: (c, value) => setBytes(value, (bytes) => (c.engine.eviction.maxBytes = bytes)),
    },
  ],
  [
    'maxmemory-policy',
    {
      get: (c) => c.engine.eviction.policy,
      set: (c, value) => {
        const policy = value.toLowerCase() as MaxMemoryPolicy
        if (!MAX_MEMORY_POLICIES.includes(policy)) {
          return `argument(s) must be one of the following: ${MAX_MEMORY_POLICIES.join(', ')}`
        }
        c.engine.eviction.policy = policy
        return null
      },
    },
  ],
  [
    'availability-zone',
    {
      scope: 'fixed',
      get: (c) => ownZone(c.engine) ?? '',
      set: (c, value) => (value === (ownZone(c.engine) ?? '') ? null : 'copies are placed by it: restart with --zone'),
    },
  ],
  ['appendonly', APPEND_ONLY],
  ['appendfsync', APPEND_FSYNC],
  ...LFU_SETTINGS,
  ...HASH_SETTINGS,
  ...LIST_SETTINGS,
  ...SET_SETTINGS,
  ...SORTED_SET_SETTINGS,
  ...STREAM_SETTINGS,
  ...SCRIPT_SETTINGS,
  ...HYPERLOGLOG_SETTINGS,
  ...IDLE,
  ...RESTRICTION_SETTINGS,
  [
    'max-away-seconds',
    {
      get: (c) => String(Math.ceil(c.engine.maxAwayMs / 1000)),
      set: (c, value) => setInteger(value, (seconds) => (c.engine.maxAwayMs = seconds * 1000), 0, INT32_MAX),
    },
  ],
  ['min-replicas-to-write', MIN_REPLICAS],
  ['min-slaves-to-write', MIN_REPLICAS],
  [
    'requirepass',
    {
      scope: 'secret',
      get: (c) => c.engine.users.nodePassword,
      set: (c, value) => {
        const {users} = c.engine
        if (users.storedDefault && !users.storedDefault.hasNodePassword)
          return "the passwords of the user 'default' are set for the whole cluster: kv user set default resetpass --new-password-file FILE"
        users.nodePassword = value
        return null
      },
    },
  ],
  [
    'acl-pubsub-default',
    {
      get: (c) => (c.engine.users.grantsChannels ? 'allchannels' : 'resetchannels'),
      set: (c, value) => {
        if (!/^(all|reset)channels$/i.test(value))
          return 'argument(s) must be one of the following: allchannels, resetchannels'
        c.engine.users.grantsChannels = value.toLowerCase() === 'allchannels'
        return null
      },
    },
  ],
  [
    'acllog-max-len',
    {
      get: (c) => String(c.engine.users.denials.lengthMax),
      set: (c, value) => setInteger(value, (length) => (c.engine.users.denials.lengthMax = length), 0),
    },
  ],
])
