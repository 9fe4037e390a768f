/** Applies the cluster map's databases, users and settings to this node. */
import {ownerOf, tagOfDatabase} from '../../../base/spread.ts'
import {DATABASES_MAX} from '../../../constants.ts'
import {EVENTS_OFF} from '../../storage/changes/events.ts'
import {MANY_DATABASES} from '../command/database-indexes.ts'
import {LEVEL_OLDEST, LEVEL_10} from '../../../base/feature-level.ts'
import type {Following} from '../database/following.ts'
import type {Roles} from '../../cluster/replication/roles.ts'
import type {Catalog, StoredSetting} from '../../cluster/map/catalog.ts'
import type {Databases} from '../database/databases.ts'
import type {TagUsage} from '../database/tag-usage.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {PubSub} from '../pubsub/pubsub.ts'
import type {Blocking} from '../waiting/blocking.ts'
import type {Host} from '../host.ts'
import type {Users} from '../acl/users.ts'
import type {ClusterMap} from '../../cluster/map/cluster-map.ts'
import type {MemberInfo} from '../../cluster/map/member.ts'
import type {Search} from '../search/search.ts'

interface Follower {
  readonly databases: Databases
  readonly tagUsage: TagUsage
  readonly effects: Effects
  readonly blocking: Blocking
  readonly commits: {readonly sleepers: {wakeAll(): void}}
  readonly host: Host
  readonly roles: Roles
  readonly following: Following
  readonly search: Search
}

interface MapFollower extends Follower {
  readonly users: Users
  readonly pubsub: PubSub
  readonly settings: {follow(settings: readonly StoredSetting[]): void}
}

/**
 * Puts the catalog into effect. Users and settings are applied only once the cluster map lists this incarnation,
 * because until then the map may be a past state.
 */
export function followMap(engine: MapFollower, map: ClusterMap, self: MemberInfo): void {
  followCatalog(engine, map.catalog)
  engine.databases.hasCommits = map.level >= LEVEL_10
  engine.effects.packsParts = engine.effects.keyspace.receipts.mayLose = map.level >= LEVEL_OLDEST
  if (map.member(self.id)?.incarnation !== self.incarnation) return engine.search.noteStarting()
  engine.users.follow(map.catalog.users, map.clusterId)
  engine.settings.follow(map.catalog.settings)
  // Only administrators can read the cluster's id. Without a secret, `nodeProof` may differ between the nodes.
  const {trustsCertificates, nodeProof} = engine.users
  if (map.level >= LEVEL_10) engine.pubsub.proxied.setKey(`${map.clusterId} ${trustsCertificates ? '' : nodeProof}`)
}

export function followCatalog(engine: Follower, catalog: Catalog): void {
  const {databases} = engine
  const {events} = engine.effects
  events.databaseSetting = (catalog.databaseEvents || events.startSetting) & ~EVENTS_OFF
  engine.following.adopt(engine, catalog)
  engine.tagUsage.follow(catalog.tagUsers)
  engine.search.indexes.follow(catalog.indexes, catalog.spread)
  const before = {databaseTags: databases.tags, spread: databases.spread}
  if (before.databaseTags === catalog.databaseTags && before.spread === catalog.spread) return
  databases.tags = catalog.databaseTags
  databases.adoptSpread(catalog.spread, engine.effects.time)
  events.spread = catalog.spread
  const indexes = Array.from({length: DATABASES_MAX}, (_, index) => index)
  const swapped = indexes.filter((index) => tagOfDatabase(before, index) !== tagOfDatabase(catalog, index))
  if (swapped.length > 0) tellOfSwap(engine, swapped)
}

/**
 * Hands back the blocked requests and breaks the WATCHes of swapped databases, which now have other keys and perhaps
 * other masters.
 */
function tellOfSwap({databases, effects, blocking, commits, host}: Follower, indexes: readonly number[]): void {
  for (const session of blocking.sessions) if (indexes.includes(session.database)) blocking.handBack(session)
  commits.sleepers.wakeAll()
  const tags = indexes.map((index) => databases.of(index).tag)
  effects.watches.touchAll((key) => tags.includes(ownerOf(databases.spread, key)))
  for (const session of host.sessions()) {
    const watched = session.watchedDatabase
    if (watched === MANY_DATABASES || indexes.includes(watched)) session.isDirty = true
  }
}
