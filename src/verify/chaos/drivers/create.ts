/** Chooses the driver for the system under test. */
import {AttachedDriver, type AttachedDriverOptions} from './attached/attached-driver.ts'
import {KvDriver} from './kv/kv-driver.ts'
import {RedisDriver} from './redis/redis-driver.ts'
import type {Driver, DriverOptions} from '../driver.ts'
import type {KvDriverOptions} from './kv/kv-cluster.ts'
import type {RedisDriverOptions} from './redis/redis-cluster.ts'

export type DriverKind = 'kv' | 'redis' | 'attached'

/** The common options, and those that only some drivers take. */
export type CreateDriverOptions = DriverOptions &
  Pick<KvDriverOptions, 'hotBuckets' | 'tls'> &
  Partial<Pick<RedisDriverOptions, 'server' | 'nodeTimeoutMs'>> &
  Partial<Pick<AttachedDriverOptions, 'attach' | 'onFault' | 'access'>>

/**
 * Nothing is started yet. Errors: E_NOT_FOUND (no redis-server), E_USAGE (`attached` without `attach` and `onFault`).
 */
export function createDriver(kind: 'kv', options: CreateDriverOptions): KvDriver
export function createDriver(kind: DriverKind, options: CreateDriverOptions): Driver
export function createDriver(kind: DriverKind, options: CreateDriverOptions): Driver {
  switch (kind) {
    case 'kv':
      return new KvDriver(options)
    case 'redis':
      return new RedisDriver({...options, server: options.server ?? 'redis-server'})
    case 'attached':
      return AttachedDriver.from(options)
  }
}
