/**
 * The data that a node loads at startup, from a savefile or a data log. It is loaded before the node joins its cluster,
 * which then decides what is kept.
 */
import type {Spread} from '../../base/spread.ts'
import {bucketsWhere} from '../../base/bucket-ranges.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import type {Founding} from '../../core/cluster/map/bootstrap.ts'
import type {RecordedCatalog, StoredUser} from '../../record/catalog.ts'
import type {StoredSetting} from '../../core/cluster/map/catalog.ts'
import type {ClusterMap} from '../../core/cluster/map/cluster-map.ts'
import type {ContentLoaded} from './load-content.ts'
import type {LoadResult} from '../savefile/saver.ts'

export interface Brought {
  /** False if the loaded data does not cover the bucket. The bucket's content is then unknown, not empty. */
  has(bucket: number): boolean
  /**
   * True if the lost bucket may be restored from this data. A savefile may not restore a state older than the lost one.
   */
  mayRestore(bucket: number, map: ClusterMap): boolean
  /**
   * True if the data came from `--load`. In an existing cluster, `--accept-loss` then only permits the load, and
   * empties no bucket, because another file may have the remaining ones.
   */
  readonly isNamed: boolean
  /**
   * Scripts, functions and settings for a cluster that is created from this data. An existing cluster keeps its own.
   */
  readonly catalog?: RecordedCatalog | undefined
  /** Called when the cluster has accepted the data, and it is in this node's journal. */
  placed(): Promise<void>
}

/**
 * Describes a savefile's content. A bucket's epoch shows whether it has had another master since the save: losing the
 * bucket raises the epoch by one, and so does each new master. `isAlone` is true if the cluster had no other node. The
 * last save is then used whatever its age, as in Redis.
 */
function broughtBySavefile({summary, epochs}: LoadResult, isAlone: boolean, placed: Brought['placed']): Brought {
  const has = (bucket: number): boolean => epochs === null || epochs[bucket] !== 0
  const isLast = (bucket: number, {clusterId, epoch}: ClusterMap): boolean =>
    summary.clusterId === clusterId && epoch[bucket] === epochs![bucket]! + 1
  return {
    has,
    mayRestore: (bucket, map) => has(bucket) && (isAlone || epochs === null || isLast(bucket, map)),
    isNamed: false,
    catalog: summary.catalog,
    placed,
  }
}

/** Describes the content of `--load`. The operator asked for it, so it may restore a bucket however old it is. */
function broughtByLoad({unknown, catalog}: ContentLoaded, placed: Brought['placed']): Brought {
  const isUnknown = new Set(unknown)
  const has = (bucket: number): boolean => !isUnknown.has(bucket)
  return {has, mayRestore: has, isNamed: true, catalog, placed}
}

/** Returns null if the node loaded no data. `others` are the last known addresses of the cluster's other nodes. */
export function broughtBy(
  saved: LoadResult | null,
  loaded: ContentLoaded | null,
  others: readonly unknown[],
  placed: Brought['placed'],
): Brought | null {
  if (saved) return broughtBySavefile(saved, others.length === 0, placed)
  return loaded && broughtByLoad(loaded, placed)
}

/**
 * Returns a new cluster's initial buckets, catalog and settings. `users` are the ones that this node stored or has in
 * its users file. They take precedence over loaded users, which may be older.
 */
export function foundingWith(
  brought: Brought | null,
  users: readonly StoredUser[],
  own: Pick<Founding, 'fsync' | 'settings'> & {readonly spread?: Spread | undefined},
): Founding {
  const buckets = (brought && bucketsOf(brought)) ?? undefined
  const {config, ...content} = brought?.catalog ?? {scripts: [], libraries: []}
  const catalog = {
    ...(own.spread && {spread: own.spread}),
    ...content,
    ...(config && {databaseEvents: config.databaseEvents}),
  }
  const settings = new Map<string, StoredSetting>()
  for (const [name, value] of Object.entries(config?.settings ?? {})) settings.set(name, {name, value, token: 'loaded'})
  for (const setting of own.settings ?? []) settings.set(setting.name, setting)
  const common = {buckets, fsync: own.fsync ?? config?.fsync, settings: [...settings.values()]}
  if (users.length > 0) return {...common, catalog: {...catalog, users}}
  return own.spread || brought?.catalog ? {...common, catalog} : common
}

/** Returns the buckets that the loaded data covers, in ascending order, or null if it covers all. */
export function bucketsOf(brought: Brought): readonly number[] | null {
  const buckets = bucketsWhere((bucket) => brought.has(bucket))
  return buckets.length === BUCKET_COUNT ? null : buckets
}
