/**
 * The settings that take effect in the engine at once, one row for each. Those of the process are in node/settings.ts.
 */
import {BULK_BYTES_MAX, LEASE_MS_MAX, LEASE_MS_MIN, REQUEST_BYTES_MAX} from '../../../../constants.ts'
import {mayDisable} from '../../../../protocol/settings.ts'
import {INT32_MAX, type SettingValues} from '../../../../settings/table.ts'
import {ownZone} from '../../../execution/topology/view.ts'
import {formatEvents, parseEvents} from '../../../storage/changes/events.ts'
import {APPEND_FSYNC, APPEND_ONLY} from './config-durability.ts'
import {bytes, flagged, integer, notOneOf, oneOf, parseBytes, setBytes, yesOrNo, type Setting} from './setting-value.ts'
import {DIALECT_MAX} from '../../../../search/match/query-request.ts'
import {SCORER_NAMES} from '../../../../search/match/scorers.ts'
import {DATABASE_LIMITS, formatDatabaseLimits, parseDatabaseLimits} from '../../../../settings/database-limits.ts'
import type {CommandPort, Context} from '../../../execution/context.ts'

const LIMIT_BYTES_MIN = 1024 * 1024

const EVENTS: Setting = {
  scope: 'agreed',
  get: (c) => formatEvents(c.database === null ? c.effects.events.setting : c.effects.events.databaseSetting),
  set: (value, c) => {
    const bits = parseEvents(value)
    if (bits === null) return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'."
    // The setting for databases is proposed later, once all values of the command are valid (config.ts).
    if (c.database !== null) return null
    c.effects.events.setting = bits
    return null
  },
}

/** Numbers from 0 to 100, separated by spaces. The list may be empty. */
const PERCENTILES: Setting = {
  get: (c) => c.engine.stats.latency.percentiles.join(' '),
  set: (value, c) => {
    const words = value === '' ? [] : value.split(' ')
    if (!words.every((word) => /^\d+(\.\d+)?$/.test(word)))
      return 'Invalid latency-tracking-info-percentiles parameters'
    if (words.some((word) => Number(word) > 100))
      return 'latency-tracking-info-percentiles parameters should sit between [0.0,100.0]'
    c.engine.stats.latency.percentiles = words.map(Number)
    return null
  },
}

const DEFAULT_SCORER: Setting = {
  get: (c) => c.engine.search.defaults.scorer,
  set: (value, c) => {
    const scorer = SCORER_NAMES.find((name) => name === value.toUpperCase())
    if (scorer === undefined) return notOneOf(SCORER_NAMES)
    c.engine.search.defaults.scorer = scorer
    return null
  },
}

const LIMITS_OF_DATABASES: Setting = {
  get: (c) => formatDatabaseLimits(c.engine.eviction.rules.limits),
  set: (value, c) => {
    const limits = parseDatabaseLimits(value)
    if (limits === null) return 'argument must be words such as 0:1000000:allkeys-lru. Use kv database set'
    c.engine.eviction.rules.limits = limits
    return null
  },
}

const ZONE: Setting = {
  scope: 'fixed',
  get: (c) => ownZone(c.engine) ?? '',
  set: (value, c) => (value === ZONE.get(c) ? null : 'the zone decides where replicas go: restart with --zone'),
}

/** kv has no such encoding. It keeps the value, because scripts and test suites that set it restore it afterwards. */
const COMPRESS_DEPTH: Setting = {
  get: (c) => c.types.lists.compressDepth,
  set: (value, c) => {
    if (!/^-?\d+([kmg]b?|b)?$/i.test(value)) return "argument couldn't be parsed into an integer"
    c.types.lists.compressDepth = value
    return null
  },
}

/**
 * A value above kv's own limit is clamped to it, so that a Redis configuration file with larger limits still starts a
 * node.
 */
function sizeLimit(field: 'bulkBytesMax' | 'requestBytesMax', most: number): Setting {
  return {
    get: (c) => String(c.engine.restrictions[field]),
    set: (value, c) =>
      parseBytes(value) < LIMIT_BYTES_MIN
        ? `argument must be between ${LIMIT_BYTES_MIN} and ${most} inclusive`
        : setBytes(value, (size) => (c.engine.restrictions[field] = Math.min(size, most))),
  }
}

const DISABLED: Setting = {
  get: (c) => c.engine.restrictions.disabled.join(' '),
  set: (value, {engine}) => {
    const names = [...new Set(value.toLowerCase().split(' '))].filter(Boolean).sort()
    for (const name of names) {
      if (!engine.table.byName.has(name)) return 'argument must be names of commands, with spaces between them'
      if (!mayDisable(name)) return `kv itself needs ${name}: deny it with the rule -${name} for each user instead`
    }
    engine.restrictions.disabled = names
    return null
  },
}

const DEBUG: Setting = {
  scope: 'fixed',
  get: (c) => (c.engine.table.byName.get('debug')!.isDisabled ? 'no' : 'yes'),
  set: (value, c) => (value.toLowerCase() === DEBUG.get(c) ? null : "can't set immutable config"),
}

const PASSWORD: Setting = {
  scope: 'secret',
  get: (c) => c.engine.users.nodePassword,
  set: (value, {engine: {users}}) => {
    if (users.storedDefault && !users.storedDefault.hasNodePassword)
      return "the passwords of the user 'default' are set for the whole cluster: kv user set default resetpass --new-password-file FILE"
    users.nodePassword = value
    return null
  },
}

const scripts = (c: Context): {busyMs: number; timeLimitMs: number} => c.engine.scripting.runner.running

/**
 * By their names, in the order of CONFIG GET. Where Redis or Valkey renamed a setting, `mainName`
 * (protocol/settings.ts) knows it too.
 */
const ROWS: Readonly<Record<string, Setting>> = {
  'notify-keyspace-events': EVENTS,
  'slowlog-log-slower-than': integer((c) => c.engine.stats.slowlog, 'threshold', -1),
  'slowlog-max-len': integer((c) => c.engine.stats.slowlog, 'lengthMax'),
  'commandlog-execution-slower-than': integer((c) => c.engine.stats.slowlog, 'threshold', -1),
  'commandlog-slow-execution-max-len': integer((c) => c.engine.stats.slowlog, 'lengthMax'),
  'commandlog-request-larger-than': integer((c) => c.engine.stats.largeRequests, 'threshold', -1),
  'commandlog-large-request-max-len': integer((c) => c.engine.stats.largeRequests, 'lengthMax'),
  'commandlog-reply-larger-than': integer((c) => c.engine.stats.largeReplies, 'threshold', -1),
  'commandlog-large-reply-max-len': integer((c) => c.engine.stats.largeReplies, 'lengthMax'),
  'latency-monitor-threshold': integer((c) => c.engine.stats.latency, 'thresholdMs'),
  'latency-tracking': yesOrNo((c) => c.engine.stats.latency, 'isTracking'),
  'latency-tracking-info-percentiles': PERCENTILES,
  'tracking-table-max-keys': integer((c) => c.engine.tracking, 'keysMax'),
  ...flagged('maxMemoryBytes', (engine) => engine.eviction, 'maxBytes'),
  ...flagged('maxMemoryPolicy', (engine) => engine.eviction, 'policy'),
  [DATABASE_LIMITS]: LIMITS_OF_DATABASES,
  'compress-values': yesOrNo((c) => c.keyspace.compressor, 'isOn'),
  'availability-zone': ZONE,
  appendonly: APPEND_ONLY,
  appendfsync: APPEND_FSYNC,
  'lfu-log-factor': integer((c) => c.keyspace.usage, 'logFactor', 0, INT32_MAX),
  'lfu-decay-time': integer((c) => c.keyspace.usage, 'decayMinutes', 0, INT32_MAX),
  'dump-field-expiry': oneOf((c) => c.types.hashes, 'dumpDialect', ['redis', 'valkey']),
  'hash-max-listpack-entries hash-max-ziplist-entries': integer((c) => c.types.hashes, 'packedFieldsMax'),
  'hash-max-listpack-value hash-max-ziplist-value': bytes((c) => c.types.hashes, 'packedBytesMax'),
  'list-max-listpack-size list-max-ziplist-size': integer((c) => c.types.lists, 'listpackSize', -(2 ** 31), INT32_MAX),
  'set-max-intset-entries': integer((c) => c.types.sets.packed, 'integersMax'),
  'set-max-listpack-entries': integer((c) => c.types.sets.packed, 'membersMax'),
  'set-max-listpack-value': bytes((c) => c.types.sets.packed, 'bytesMax'),
  'zset-max-listpack-entries zset-max-ziplist-entries': integer((c) => c.types.sortedSets, 'packedMembersMax'),
  'zset-max-listpack-value zset-max-ziplist-value': bytes((c) => c.types.sortedSets, 'packedBytesMax'),
  'stream-node-max-entries': integer((c) => c.types.streams, 'nodeEntries'),
  'stream-node-max-bytes': bytes((c) => c.types.streams, 'nodeBytes'),
  'busy-reply-threshold lua-time-limit': integer(scripts, 'busyMs'),
  'script-time-limit': integer(scripts, 'timeLimitMs'),
  'search-timeout': integer((c) => c.engine.search, 'timeoutMs'),
  'search-default-dialect': integer((c) => c.engine.search.defaults, 'dialect', 1, DIALECT_MAX),
  'search-default-scorer': DEFAULT_SCORER,
  'hll-sparse-max-bytes': bytes((c) => c.types.strings, 'sparseBytesMax'),
  'list-compress-depth': COMPRESS_DEPTH,
  'protected-mode': yesOrNo((c) => c.engine.restrictions, 'isProtectedMode'),
  'proto-max-bulk-len': sizeLimit('bulkBytesMax', BULK_BYTES_MAX),
  'client-query-buffer-limit': sizeLimit('requestBytesMax', REQUEST_BYTES_MAX),
  'disabled-commands': DISABLED,
  'enable-debug-command': DEBUG,
  ...flagged('maxAwayMs', (engine) => engine.tuning, 'maxAwayMs'),
  'lease-ms': integer((c) => c.engine.tuning, 'leaseMs', LEASE_MS_MIN, LEASE_MS_MAX),
  'group-commit': yesOrNo((c) => c.engine.tuning, 'hasGroupCommit'),
  'on-unknown-outcome': oneOf((c) => c.engine.databases, 'onUnknownOutcome', ['error', 'close']),
  'spread-transactions': oneOf((c) => c.engine.databases, 'spreadTransactions', ['atomic', 'split', 'refuse']),
  'function-variables': oneOf((c) => c.engine.tuning, 'functionVariables', ['one-node', 'per-node']),
  ...flagged('minReplicas', (engine) => engine.tuning, 'minReplicas'),
  requirepass: PASSWORD,
  'acl-pubsub-default': yesOrNo((c) => c.engine.users, 'grantsChannels', ['allchannels', 'resetchannels']),
  'acllog-max-len': integer((c) => c.engine.users.denials, 'lengthMax'),
}

export const LIVE: ReadonlyMap<string, Setting> = new Map(
  Object.entries(ROWS).flatMap(([names, setting]) => names.split(' ').map((name) => [name, setting] as const)),
)

/** Gives a new engine the values of its node's flags. */
export function beginSettings(engine: CommandPort, options: Partial<SettingValues>): void {
  for (const setting of LIVE.values()) setting.begin?.(engine, options)
}
