/**
 * The settings that have a flag of `kv node start` and that CONFIG SET can change, one row for each. A row's key is its
 * field in the node's options. The cluster stores values under these names and older nodes read them, so a name and its
 * unit never change.
 */
import {AWAY_MS, REPLICAS_MAX, TCP_KEEPALIVE_S} from '../constants.ts'

export const INT32_MAX = 2_147_483_647

/**
 * A setting's type and default. `memory` is in bytes. For a time, the flag takes any unit, CONFIG takes whole seconds,
 * and `kind` is the unit in the node's options. `max` and `words` apply to CONFIG SET, which follows Redis. `flagMax`
 * is the flag's own limit, and `flagWords` is the order of the words in the flag's help.
 */
type Value =
  | {kind: 'memory' | 'seconds' | 'milliseconds'; default: number}
  | {kind: 'count'; default: number; min: number; max: number; flagMax?: number}
  | {kind: 'word'; default: string; words: readonly string[]; flagWords?: readonly string[]}

export interface SettingRow {
  /** For CONFIG, the main name first. */
  readonly names: readonly string[]
  readonly flag: string
  readonly value: Readonly<Value>
  readonly help: string
}

const VOLATILE = ['volatile-lru', 'volatile-lfu', 'volatile-random', 'volatile-ttl'] as const
const ALL_KEYS = ['allkeys-lru', 'allkeys-lfu', 'allkeys-random'] as const

/** `--help` lists this group and the next in different places, each in the order of its rows. */
export const AVAILABILITY = {
  minReplicas: {
    names: ['min-replicas-to-write', 'min-slaves-to-write'],
    flag: 'min-replicas',
    value: {kind: 'count', default: 0, min: 0, max: INT32_MAX, flagMax: REPLICAS_MAX},
    help: 'Refuse writes (NOREPLICAS) to buckets that have fewer in-sync replicas than this.',
  },
  onStop: {
    names: ['on-stop'],
    flag: 'on-stop',
    value: {kind: 'word', default: 'leave', words: ['leave', 'restart']},
    help: 'What SIGTERM and Ctrl-C mean. leave: hand all buckets to other nodes and leave the cluster. restart: stay a member and move no data.',
  },
  maxAwayMs: {
    names: ['max-away-seconds'],
    flag: 'max-away',
    value: {kind: 'milliseconds', default: AWAY_MS},
    help: 'How long the cluster waits for this node when it restarts, before it rebuilds its copies elsewhere.',
  },
} as const satisfies Record<string, SettingRow>

export const LIMITS = {
  maxMemoryBytes: {
    names: ['maxmemory'],
    flag: 'max-memory',
    value: {kind: 'memory', default: 0},
    help: 'The limit for keys and values: a size such as 2gb, or a share such as 60% of the memory of the container or machine. 0 means no limit.',
  },
  maxMemoryPolicy: {
    names: ['maxmemory-policy'],
    flag: 'max-memory-policy',
    value: {
      kind: 'word',
      default: 'noeviction',
      words: [...VOLATILE, ...ALL_KEYS, 'noeviction'],
      flagWords: ['noeviction', ...ALL_KEYS, ...VOLATILE],
    },
    help: 'Which keys are evicted at the limit.',
  },
  maxClients: {
    names: ['maxclients'],
    flag: 'max-clients',
    value: {kind: 'count', default: 10_000, min: 1, max: 4_294_967_295},
    help: 'The most client connections at a time.',
  },
  clientIdleTimeoutS: {
    names: ['timeout'],
    flag: 'idle-timeout',
    value: {kind: 'seconds', default: 0},
    help: 'Close a connection that was idle for this long. 0 means never.',
  },
  tcpKeepAliveS: {
    names: ['tcp-keepalive'],
    flag: 'tcp-keepalive',
    value: {kind: 'seconds', default: TCP_KEEPALIVE_S},
    help: 'Send TCP keepalive probes on a connection that was silent for this long. 0 means never.',
  },
} as const satisfies Record<string, SettingRow>

const ROWS = {...AVAILABILITY, ...LIMITS}

export type SettingKey = keyof typeof ROWS
export type SettingValues = {
  readonly [Key in SettingKey]: (typeof ROWS)[Key]['value'] extends {words: readonly (infer Word)[]} ? Word : number
}

export const SETTINGS: Readonly<Record<SettingKey, SettingRow>> = ROWS
export const DEFAULTS = settingValues(({value}) => value.default)

/** `valueOf` must return a value of the row's kind. */
export function settingValues(valueOf: (row: SettingRow) => number | string): SettingValues {
  return Object.fromEntries(Object.entries(SETTINGS).map(([key, row]) => [key, valueOf(row)])) as SettingValues
}
