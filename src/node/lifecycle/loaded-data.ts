/**
 * The data that a node loads at startup, from a savefile or a data log. It is loaded before the node joins its cluster,
 * which then decides what is kept.
 */
import type {Spread} from '../../base/spread.ts'
import {bucketsWhere} from '../../base/bucket-ranges.ts'
import {FEATURE_LEVEL, LEVEL_FIRST} from '../../base/feature-level.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import type {Founding} from '../../core/cluster/map/bootstrap.ts'
import type {RecordedCatalog, StoredUser} from '../../record/catalog.ts'
import type {StoredSetting} from '../../core/cluster/map/catalog.ts'
import type {ClusterMap} from '../../core/cluster/map/cluster-map.ts'
import type {ContentLoaded} from './load-content.ts'
import type {LoadResult} from '../savefile/saver.ts'

export interface Brought {
  /** False: nothing is known of that bucket. It is not empty because of that. */
  has(bucket: number): boolean
  /** May the bucket, which the cluster has lost, go on with it? Not with an older state than the one that was lost. */
  mayRestore(bucket: number, map: ClusterMap): boolean
  /**
   * `--load` named it: in a cluster that goes on `--accept-loss` allows that, and gives nothing up. Another file may
   * have the rest.
   */
  readonly isNamed: boolean
  /**
   * The feature level that a cluster begins at which is founded with it: it does not rise by itself. Undefined: the
   * newest.
   */
  readonly level: number | undefined
  /** Scripts, functions and settings, for such a cluster: one that goes on has its own. */
  readonly catalog?: RecordedCatalog | undefined
  /** Called when the cluster has it, and this node's log too. */
  placed(): Promise<void>
}

/**
 * A savefile's content. The epoch says whether somebody else was master since it was written: to lose a bucket makes it
 * one higher, and each new master, too. `isAlone`: there was nobody else; what the node saved last is all there is, as
 * with Redis.
 */
function broughtBySavefile({summary, epochs}: LoadResult, isAlone: boolean, placed: Brought['placed']): Brought {
  const has = (bucket: number): boolean => epochs === null || epochs[bucket] !== 0
  const isLast = (bucket: number, {clusterId, epoch}: ClusterMap): boolean =>
    summary.clusterId === clusterId && epoch[bucket] === epochs![bucket]! + 1
  return {
    has,
    mayRestore: (bucket, map) => has(bucket) && (isAlone || epochs === null || isLast(bucket, map)),
    isNamed: false,
    level: Math.min(summary.level ?? LEVEL_FIRST, FEATURE_LEVEL),
    catalog: summary.catalog,
    placed,
  }
}

/** What `--load` named: whoever did so wants it, however old it is. */
function broughtByLoad({unknown, catalog}: ContentLoaded, placed: Brought['placed']): Brought {
  const isUnknown = new Set(unknown)
  const has = (bucket: number): boolean => !isUnknown.has(bucket)
  return {has, mayRestore: has, isNamed: true, level: undefined, catalog, placed}
}

/** Null: it comes with nothing. `others`: where others of its cluster are or were. */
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
 * What a cluster is founded with beside its data. `users`: those that the founder knew last or has in its file; they go
 * before those that were brought, which may be older. Users need the newest feature level.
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
  if (own.spread) return {...common, catalog}
  return {...common, level: brought?.level, catalog: brought?.catalog && catalog}
}

/** The buckets that it has, ascending; null: all. */
export function bucketsOf(brought: Brought): readonly number[] | null {
  const buckets = bucketsWhere((bucket) => brought.has(bucket))
  return buckets.length === BUCKET_COUNT ? null : buckets
}
