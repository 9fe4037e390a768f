/** The eviction policies of Redis: which keys may be evicted, and which of them go first. */
import {expireAt} from '../../storage/keyspace/node.ts'
import type {SettingValues} from '../../../settings/table.ts'
import type {Keyspace} from '../../storage/keyspace/keyspace.ts'

/** The criteria by which keys are ranked for eviction. Nodes send these numbers to each other. */
export const BY_CHANCE = 0
export const BY_IDLE_TIME = 1
export const BY_FREQUENCY = 2
export const BY_EXPIRY = 3

export interface Policy {
  /** True if only keys with an expiry may be evicted. */
  readonly isVolatile: boolean
  /** One of BY_*. */
  readonly order: number
}

export type MaxMemoryPolicy = SettingValues['maxMemoryPolicy']

export const POLICIES: Readonly<Record<MaxMemoryPolicy, Policy | null>> = {
  'volatile-lru': {isVolatile: true, order: BY_IDLE_TIME},
  'volatile-lfu': {isVolatile: true, order: BY_FREQUENCY},
  'volatile-random': {isVolatile: true, order: BY_CHANCE},
  'volatile-ttl': {isVolatile: true, order: BY_EXPIRY},
  'allkeys-lru': {isVolatile: false, order: BY_IDLE_TIME},
  'allkeys-lfu': {isVolatile: false, order: BY_FREQUENCY},
  'allkeys-random': {isVolatile: false, order: BY_CHANCE},
  noeviction: null,
}

/**
 * The key with the highest rank is evicted first. Ranks of different nodes can be compared if their order is the same.
 */
export function rankOf({usage, memory}: Keyspace, order: number, node: number): number {
  // While another database has an LFU policy, idle times are whole minutes, and the frequency decides between equal
  // ones.
  if (order === BY_IDLE_TIME) return usage.idleSeconds(node) - (usage.isCounting ? usage.frequency(node) / 8 : 0)
  if (order === BY_FREQUENCY) return -usage.frequency(node)
  return order === BY_EXPIRY ? -expireAt(memory, node) : 0
}
